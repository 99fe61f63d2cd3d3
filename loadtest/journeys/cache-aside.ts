/**
 * @module
 * Cache-aside under load: reads and some writes on 400 items. A few items are hot, so hits, misses, fills and
 * invalidations happen at the same time. Every value identifies the write that produced it. A value that is older than
 * an acknowledged write, or that no request wrote, makes the run invalid.
 */
import { batchCalls, itemCalls } from "../../local/command-support/plain-requests.ts";
import type { JourneyMeta } from "../protocol/journey-meta.ts";
import { finding, findStatusError, range } from "./lib/expect.ts";
import { defineJourney } from "./lib/journey.ts";
import { chooseWorkload, keyName, keyValueJourney } from "./lib/key-value-journey.ts";

export const meta = {
  pattern: "cache-aside",
  workload:
    "90% reads, 10% writes; 400 items of about 250 bytes chosen by Zipf 0.99, all written once before the load",
  verifies:
    "no read is older than the last acknowledged write of its item, each version has one value, and after the load cache and database hold the last write",
  consistency: "fresh",
  operations: [
    { id: "read", label: "Read an item", kind: "read", share: 0.9, storeCommands: 5 },
    { id: "write", label: "Write an item", kind: "write", share: 0.1, storeCommands: 6 },
  ],
  evidence: [
    { id: "hit", label: "cache hits", required: "always" },
    { id: "miss", label: "misses loaded from Postgres", required: "always" },
    { id: "invalidation", label: "writes that invalidated an item", required: "always" },
  ],
  overheadRequests: 4_200,
  overheadCommands: 26_000,
} as const satisfies JourneyMeta;

const ITEM_COUNT = chooseWorkload(meta, 400).keys;
const BATCH_SIZE = 100;

const items = keyValueJourney(meta, {
  calls: itemCalls,
  keys: ITEM_COUNT,
  event(kind, reply) {
    if (kind === "write") return "invalidation";
    return /; (?:fwd=)?(hit|miss)\b/.exec(reply.header("Cache-Status") ?? "")?.[1];
  },
});

export const { options, setup, run, teardown } = defineJourney({
  ...items,
  // Reads every item twice: from the cache, and then from the database after invalidating it.
  verify(service, run) {
    const cached = items.verify(service, run);
    const invalidations = range(ITEM_COUNT / BATCH_SIZE).map((batch) =>
      batchCalls.invalidate({
        ids: range(BATCH_SIZE).map((offset) => keyName(run, batch * BATCH_SIZE + offset)),
      }),
    );
    const rejected = service
      .sendAll(invalidations)
      .flatMap((reply) => findStatusError(reply, [200]) ?? []);
    const stored = items.readAll(service, run);
    const differing = cached.final
      .filter((observation, index) => observation.version !== stored.final[index]?.version)
      .map((observation) => `item ${observation.key} differs`);
    const consistencyFinding = finding(
      "cache and database hold the same version of every item",
      ITEM_COUNT,
      [...rejected, ...stored.violations, ...differing],
    );
    return {
      findings: [...cached.findings, consistencyFinding],
      final: [...cached.final, ...stored.final],
    };
  },
});
