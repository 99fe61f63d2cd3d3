/**
 * @module
 * A growing sorted store under load. The heavy tier inserts about 20 MiB, ten times the memtable, so the store flushes
 * and compacts while it serves reads. The journey never requests either. Inserted and missing keys are scattered over
 * the same range, so only the bloom filters can rule a table out.
 */
import { storeCalls, storeKeyCalls } from "../../local/command-support/plain-requests.ts";
import type { JourneyMeta } from "../protocol/journey-meta.ts";
import type { Counts } from "../protocol/k6-output.ts";
import { hash32, pickWeighted, uniformRandom } from "../protocol/random.ts";
import type { Client } from "./lib/client.ts";
import { bodyFields, finding, findStatusError, isObject, readListField } from "./lib/expect.ts";
import { defineJourney, type FinishedRun, type Outcome, type Run } from "./lib/journey.ts";
import { chooseWorkload, KEY_VALUE_WORKLOAD, keyValueJourney } from "./lib/key-value-journey.ts";

export const meta = {
  pattern: "bloom-sstable",
  ...KEY_VALUE_WORKLOAD,
  workload:
    "40% inserts of new keys with values of 1,000 bytes, 20% reads of earlier inserts, 20% reads of missing keys; 15% reads and 5% writes of 500 keys chosen by Zipf 0.99",
  workloadVersion: 2,
  verifies: `${KEY_VALUE_WORKLOAD.verifies}; the store lists every inserted key and no other`,
  operations: [
    { id: "read", label: "Read a hot key", kind: "read", share: 0.15, storeCommands: 0 },
    { id: "write", label: "Overwrite a hot key", kind: "write", share: 0.05, storeCommands: 0 },
    { id: "insert", label: "Insert a key", kind: "write", share: 0.4, storeCommands: 0 },
    { id: "reread", label: "Read an inserted key", kind: "read", share: 0.2, storeCommands: 0 },
    { id: "miss", label: "Read a missing key", kind: "read", share: 0.2, storeCommands: 0 },
  ],
  evidence: [
    { id: "inserted", label: "new keys", required: "always", isGrowth: true },
    { id: "missing", label: "reads of missing keys", required: "always" },
    { id: "tables", label: "tables at the end", required: "heavy" },
    { id: "compactions", label: "compactions", required: "heavy" },
    { id: "filtered", label: "block reads saved by bloom filters", required: "heavy" },
  ],
  overheadRequests: 4_100,
  overheadCommands: 0,
} as const satisfies JourneyMeta;

const SHARES = chooseWorkload(meta).shares;
const [READ, WRITE, INSERT, REREAD, MISS] = [0, 1, 2, 3, 4] as const;
/** These salts differ from those in `key-value-journey.ts`, so that the random choices are independent. */
const SALT = { operation: 11, name: 12, reread: 13 } as const;
const NEW_KEY_PREFIX = "new-";
/** Maximum number of keys per listed page and per batch delete. */
const PAGE_SIZE = 1_000;
const REPEATED_MISSES = 60;

/** Each session has its own store, so that the statistics cover only its requests. */
const storeName = (run: Run) => `lab-${run.id}`;
const hotKeys = keyValueJourney(meta, {
  calls: (name, run) => storeKeyCalls(storeName(run), name),
});

const drawOperation = (run: Run, index: number) =>
  pickWeighted(SHARES, uniformRandom(run.seed, index, SALT.operation));
const hashIndex = (run: Run, index: number) =>
  hash32(run.seed, index, SALT.name).toString(16).padStart(8, "0");
/** The key of request `index`. It exists only if that request is an insert. */
const newKey = (run: Run, index: number) => `${NEW_KEY_PREFIX}${hashIndex(run, index)}-${index}`;
const newValue = (run: Run, index: number) => hashIndex(run, index).repeat(125);

/** The inserts of this virtual user that were acknowledged. */
const insertedIndexes: number[] = [];

export const { options, setup, run, teardown } = defineJourney({
  ...hotKeys,
  request,
  verify,
  cleanUp,
});

function request(service: Client, run: Run, index: number): Outcome {
  const operation = drawOperation(run, index);
  if (operation === READ) return hotKeys.send(service, run, index, "read");
  if (operation === WRITE) return hotKeys.send(service, run, index, "write");
  const calls = (at: number) => storeKeyCalls(storeName(run), newKey(run, at));
  if (operation === INSERT) {
    const put = calls(index).put(newValue(run, index));
    const reply = service.send({ ...put, idempotencyKey: `lab-${run.id}-insert-${index}` });
    const violation = findStatusError(reply, [201]);
    if (violation === null) insertedIndexes.push(index);
    return { operation, reply, violation, event: "inserted" };
  }
  const earlierIndex =
    insertedIndexes[
      Math.floor(uniformRandom(run.seed, index, SALT.reread) * insertedIndexes.length)
    ];
  if (operation === MISS || earlierIndex === undefined) {
    const reply = service.send(calls(index).get());
    return { operation: MISS, reply, violation: findStatusError(reply, [404]), event: "missing" };
  }
  const reply = service.send(calls(earlierIndex).get());
  const isIntact = reply.json() === newValue(run, earlierIndex);
  const violation =
    findStatusError(reply, [200]) ??
    (isIntact ? null : `wrong_value: insert ${earlierIndex} has changed`);
  return { operation: REREAD, reply, violation };
}

function verify(service: Client, run: FinishedRun) {
  // Read the statistics first, because any other read would add to them.
  let counts = readStatistics(service, run);
  if (run.isRemote && counts["filtered"] === 0 && counts["tables"] !== 0) {
    // This counter is lost if the store leaves memory while slower patterns finish. Repeat the load's last misses.
    const misses = run.indexes
      .filter((index) => drawOperation(run, index) === MISS)
      .slice(-REPEATED_MISSES);
    service.sendAll(misses.map((index) => storeKeyCalls(storeName(run), newKey(run, index)).get()));
    counts = readStatistics(service, run);
  }
  const { findings, final } = hotKeys.verify(service, run);
  const expected = new Set(
    run.indexes
      .filter((index) => drawOperation(run, index) === INSERT)
      .map((index) => newKey(run, index)),
  );
  const optional = new Set([...run.unknown].map((index) => newKey(run, index)));
  const listed = new Set(listPages(service, run, NEW_KEY_PREFIX).flat());
  const listingFinding = finding("the store lists every inserted key and no other", expected.size, [
    ...[...expected]
      .filter((key) => !listed.has(key) && !optional.has(key))
      .map((key) => `${key} is missing`),
    ...[...listed].filter((key) => !expected.has(key)).map((key) => `${key} was never inserted`),
  ]);
  return { findings: [...findings, listingFinding], final, counts };
}

function readStatistics(service: Client, run: Run): Counts {
  const [reply] = service.sendAll([storeCalls(storeName(run)).stats()]);
  const { compactions = 0, bloom } = bodyFields(reply);
  return {
    tables: readListField(reply, "levels").reduce((sum, { tables }) => sum + Number(tables), 0),
    compactions: Number(compactions),
    filtered: isObject(bloom) ? Number(bloom["negatives"]) : 0,
  };
}

function listPages(service: Client, run: Run, prefix: string): string[][] {
  const pages: string[][] = [];
  let cursor: unknown;
  do {
    const after = typeof cursor === "string" ? { cursor } : {};
    const [reply] = service.sendAll([
      storeCalls(storeName(run)).list({ prefix, limit: PAGE_SIZE, values: "false", ...after }),
    ]);
    pages.push(readListField(reply, "items").map(({ key }) => String(key)));
    cursor = bodyFields(reply)["cursor"];
  } while (typeof cursor === "string");
  return pages;
}

function cleanUp(service: Client, run: Run): void {
  for (const keys of listPages(service, run, "").filter((page) => page.length > 0)) {
    const operations = keys.map((key) => ({ delete: { key } }));
    service.sendAll([storeCalls(storeName(run)).batch({ operations })]);
  }
}
