/** Checks the conclusions and figures of the hand-written advice against the published run. Its wording is free. */
import { join } from "node:path";
import { assert, describe, it } from "vitest";
import { dollarsPerMillion } from "../../local/cli/costs/docs-table.ts";
import { FIXED_PLANS, PRICES } from "../../local/cli/costs/prices.ts";
import { readRecordedCounts } from "../../local/cli/costs/recorded-counts.ts";
import { readRepositoryFile } from "../../local/testing/rules/repository-files.ts";
import type { PatternId } from "../../shared/patterns.ts";
import { TIERS } from "../protocol/tiers.ts";
import { drawConclusions } from "../recommendations/conclusions.ts";
import { KEY_VALUE_PATTERNS } from "../recommendations/use-cases.ts";
import { readRun } from "../run-file/store.ts";
import { withVariants } from "../scenarios/hot-key/results.ts";
import { formatInteger, roughTimeText, twoDigits } from "../statistics/format.ts";
import { sumBy } from "../statistics/load-numbers.ts";
import { defaultPasses, summarizeOutages, summarizePasses } from "../statistics/outage-summary.ts";
import { computeResults } from "../statistics/results.ts";

/** The release that the published run measured. */
const RELEASE = "0.18.0";

const run = readRun(join(import.meta.dirname, "../results/example/run.json.gz"));
const results = computeResults(run);
const { scenarios, patterns } = results;
const conclusions = drawConclusions(results);

function defined<Value>(value: Value | null | undefined): Value {
  assert(value !== null && value !== undefined, "The published run or its page lacks a part.");
  return value;
}

const distance = (id: PatternId) => defined(scenarios.distance.find((one) => one.pattern === id));
const hotKey = (id: PatternId) => defined(scenarios.hotKey.find((one) => one.pattern === id));
const usd = (id: PatternId) => defined(distance(id).usdPerMillion);
const down = (id: PatternId) =>
  defined(summarizePasses(defaultPasses(results, id).filter(({ fault }) => fault !== "wipe")));
const variant = (name: string) =>
  defined(summarizePasses(scenarios.outage.filter((one) => one.variant === name)));
const lowest = (figure: (id: PatternId) => number) =>
  KEY_VALUE_PATTERNS.toSorted((a, b) => figure(a) - figure(b))[0];
const busiest = defined(
  KEY_VALUE_PATTERNS.flatMap((id) => withVariants(hotKey(id)))
    .sort((a, b) => a.perSecond.value - b.perSecond.value)
    .at(-1),
);
const lock = hotKey("distributed-lock");
const overloads = patterns.map(({ overload }) => defined(overload));

describe("the published run supports the advice", () => {
  it("to start with the sorted store, and to count with increment", ({ expect }) => {
    expect(lowest(usd)).toBe("bloom-sstable");
    expect(lowest((id) => distance(id).far.meanMs.value)).toBe("bloom-sstable");
    expect(busiest).toMatchObject({ pattern: "bloom-sstable", method: "increment" });
  });

  it("that the quorum survives an outage better than the ring, and costs most", ({ expect }) => {
    for (const id of ["quorum-consistency", "coordinator-ring"] as const) {
      expect(defaultPasses(results, id).map(({ fault }) => fault)).toContain("wipe");
      const unharmed = { isChecked: true, hasFailedCalls: false, lostWrites: 0 };
      expect(summarizeOutages(results, id)).toMatchObject(unharmed);
    }
    expect(down("quorum-consistency").longestMs).toBeLessThan(
      down("coordinator-ring").longestMs / 2,
    );
    expect(lowest((id) => -usd(id))).toBe("quorum-consistency");
  });

  it("on what stops with its database, and what keeps working", ({ expect }) => {
    expect(down("sharding-replica").lastsUntilRepair).toBe(true);
    expect(down("cache-aside").lastsUntilRepair).toBe(true);
    expect(down("session-store")).toMatchObject({ hasStopped: true, lostWrites: 0 });
    for (const name of ["replica reads", "Durable Objects", "fail-open"])
      expect(variant(name).hasFailedCalls, name).toBe(false);
    expect(variant("Redis cache").lostWrites).toBe(0);
    const errors = defined(run.scenarios?.outage)
      .series.filter((one) => one.variant === "Redis cache")
      .flatMap(({ failed }) => Object.keys(failed));
    expect(new Set(errors)).toEqual(new Set(["invalidation_pending"]));
  });

  it("of the selection guide", ({ expect }) => {
    const { best } = conclusions.standing("capacity");
    expect(best.map(({ pattern }) => pattern)).toEqual(["bloom-sstable", "rate-limiting"]);
    for (const { pattern } of best)
      expect(prose("loadtest/README.md", "Selection guide")).toContain(pattern);
    for (const overload of overloads) {
      expect(overload).toMatchObject({ failedShare: 0, hasRecovered: true });
      expect(overload.retainedThroughput).toBeGreaterThan(0.5);
    }
    expect(conclusions).toMatchObject({ hasReference: true, degradations: [] });
    expect(lock.lostUpdates).toBe(0);
  });
});

/** Returns a section without its generated tables, code blocks, images and link targets. */
const prose = (page: string, heading: string) =>
  defined(
    readRepositoryFile(page)
      .split(/^#+ /m)
      .find((part) => part.startsWith(heading)),
  )
    .replace(/<!-- (\S+) -->.*?<!-- end of \1 -->|```.*?```/gs, "")
    .replace(/^!\[.*|\]\(.*?\)/gm, "");
const figuresIn = (text: string) => new Set(text.match(/\b\d+(?:[.,-]\d+)*/g));

const counts = (id: PatternId, operation: string) => defined(readRecordedCounts()[id]?.[operation]);
const freePerDay = (id: PatternId, operation: string) =>
  twoDigits(Math.min(...PRICES.map((one) => one.freePerDay / counts(id, operation)[one.count])));
const listPrice = (id: PatternId, ...operations: string[]) =>
  sumBy(operations, (operation) => dollarsPerMillion(counts(id, operation))).toFixed(2);
const commonWorkload = defined(
  run.scenarios?.distance?.patterns.find((one) => one.isCommonWorkload),
);
const hang = defined(scenarios.outage.find(({ fault }) => fault === "hang"));
/** The holder's read and write, and the handover to the next holder. */
const LOCKED_ROUND_TRIPS = 3;

describe("the prose has exactly the figures of the published run", () => {
  it("in the README", ({ expect }) => {
    expect(figuresIn(prose("README.md", "Compare the patterns"))).toEqual(figuresIn(""));
  });

  it.for(
    Object.entries({
      "The ten patterns": [RELEASE],
      "Choose a key-value pattern": [
        twoDigits(busiest.perSecond.value),
        `${lock.callers} callers in ${lock.isolates} isolates, ${lock.delayMs} ms away`,
        twoDigits((lock.callers * 1_000) / lock.delayMs),
        freePerDay("bloom-sstable", "write"),
        freePerDay("session-store", "read"),
        sumBy(commonWorkload.operations, ({ kind, share }) => (kind === "read" ? 100 * share : 0)),
        FIXED_PLANS[0].usd /
          defined(PRICES.find(({ count }) => count === "redisCommands")).perMillion,
      ],
      "The other five": [
        listPrice("distributed-lock", "kv.lock"),
        twoDigits(1_000 / (LOCKED_ROUND_TRIPS * lock.delayMs)),
        ...results.limiters.map(({ meanMs }) => roughTimeText(meanMs.value)),
      ],
      "When a database fails": [roughTimeText(hang.faultEndMs - hang.faultStartMs), "status 503"],
      "Selection guide": [
        overloads[0]?.callers,
        formatInteger(defined(TIERS.at(-1)).requests),
        roughTimeText(lock.longestWaitMs),
      ],
      "Current figures": [
        ...TIERS.map(({ requests }) => formatInteger(requests)),
        results.limit.ms,
        ...overloads.flatMap(({ callers, seconds }) => [callers, seconds]),
        run.startedAt.slice(0, 10),
        run.fingerprint.cpuModel,
        run.fingerprint.cpus,
        formatInteger(run.fingerprint.memoryMib / 1_024),
      ],
    }),
  )("under %s", ([heading, figures], { expect }) => {
    expect(figuresIn(prose("loadtest/README.md", heading))).toEqual(figuresIn(figures.join(" ")));
  });
});
