/**
 * Checks the hand-written advice against the published run. Each claim is a phrase built from the run, which its page
 * must contain. Outside these phrases and the generated tables, the advice may name no figure and no pattern.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { assert, describe, it } from "vitest";
import { dollarsPerMillion } from "../../local/cli/costs/docs-table.ts";
import { FIXED_PLANS, PRICES } from "../../local/cli/costs/prices.ts";
import { readRecordedCounts } from "../../local/cli/costs/recorded-counts.ts";
import { ROOT } from "../../local/command-support/install-location.ts";
import { PATTERNS, type PatternId } from "../../shared/patterns.ts";
import { TIERS } from "../protocol/tiers.ts";
import { LIST } from "../recommendations/conclusion-texts.ts";
import { drawConclusions } from "../recommendations/conclusions.ts";
import { JOBS, KEY_VALUE_PATTERNS } from "../recommendations/use-cases.ts";
import { readRun } from "../run-file/store.ts";
import { withVariants } from "../scenarios/hot-key/results.ts";
import type { OutageVariant } from "../scenarios/outage/record.ts";
import {
  formatInteger,
  generatorText,
  limitText,
  percentText,
  roughTimeText,
  twoDigits,
} from "../statistics/format.ts";
import { sumBy } from "../statistics/load-numbers.ts";
import { defaultPasses, summarizeOutages, summarizePasses } from "../statistics/outage-summary.ts";
import { computeResults } from "../statistics/results.ts";
import { REFERENCE_ERRORS } from "./reference-figures.ts";

const results = computeResults(readRun(join(ROOT, "loadtest/results/example/run.json.gz")));
const { run, scenarios, patterns } = results;
const conclusions = drawConclusions(results);

function defined<Value>(value: Value | null | undefined): Value {
  assert(value !== null && value !== undefined, "The published run lacks a figure.");
  return value;
}

const distance = (id: PatternId) =>
  defined(scenarios.distance.find(({ pattern }) => pattern === id));
const hotKey = (id: PatternId) => defined(scenarios.hotKey.find(({ pattern }) => pattern === id));
const down = (id: PatternId) =>
  defined(summarizePasses(defaultPasses(results, id).filter(({ fault }) => fault !== "wipe")));
const busyRate = (id: PatternId, variant: { method?: "increment"; isSpread?: true }) =>
  defined(
    withVariants(hotKey(id)).find(
      ({ method, isSpread }) => method === variant.method && isSpread === variant.isSpread,
    ),
  ).perSecond.value;
const variantPasses = (name: OutageVariant) =>
  defined(summarizePasses(scenarios.outage.filter(({ variant }) => variant === name)));
const usd = (id: PatternId) => defined(distance(id).usdPerMillion);
const price = (id: PatternId) => `$${twoDigits(usd(id))}`;
const range = (values: number[]) =>
  `${twoDigits(Math.min(...values))} to ${twoDigits(Math.max(...values))}`;
const lowest = (ids: PatternId[], figure: (id: PatternId) => number) =>
  defined(ids.toSorted((a, b) => figure(a) - figure(b))[0]);
const madeFor = (job: string) => defined(JOBS.find(({ id }) => id === job)?.patterns[0])[0];
const onlyIf = (holds: boolean, phrase: string) => (holds ? phrase : `NO LONGER TRUE: ${phrase}`);

function freePerDay(id: PatternId, operation: string) {
  const counts = defined(readRecordedCounts()[id]?.[operation]);
  return twoDigits(Math.min(...PRICES.map((one) => one.freePerDay / counts[one.count])));
}

function listPrice(id: PatternId, ...operations: string[]) {
  const counts = operations.map((operation) => defined(readRecordedCounts()[id]?.[operation]));
  return `$${sumBy(counts, dollarsPerMillion).toFixed(2)}`;
}

const survivors = KEY_VALUE_PATTERNS.filter((id) => {
  const worst = summarizeOutages(results, id);
  const wasWiped = defaultPasses(results, id).some(({ fault }) => fault === "wipe");
  return wasWiped && worst?.isChecked && !worst.hasFailedCalls && worst.lostWrites === 0;
});
const steadiest = lowest(survivors, (id) => down(id).longestMs);
const cheaperSurvivor = lowest(survivors, usd);
const cheapest = lowest(KEY_VALUE_PATTERNS, usd);
const fastest = lowest(KEY_VALUE_PATTERNS, (id) => distance(id).far.meanMs.value);
const incrementRate = busyRate(madeFor("counters"), { method: "increment" });
const updateRates = (id: PatternId) => [busyRate(id, {}), busyRate(id, { isSpread: true })];
const sustained = (id: PatternId) =>
  defined(patterns.find(({ pattern }) => pattern.id === id)?.sustained).perSecond;
const readShare = sumBy(
  defined(run.scenarios?.distance?.patterns.find((one) => one.isCommonWorkload)).operations,
  ({ kind, share }) => (kind === "read" ? share : 0),
);
const lock = hotKey(madeFor("one-at-a-time"));
const { best, entries } = conclusions.standing("capacity");
const beaten = entries.filter((one) => !best.some(({ pattern }) => pattern === one.pattern));
/** A low peak can be unbeaten only because its repeats varied widely, which does not make it one of the highest. */
const peaks = best.filter((one) =>
  beaten.every(({ estimate }) => estimate.value < one.estimate.value),
);
const overloads = patterns.map(({ overload }) => defined(overload));
const [ourLimiter, sdk] = results.limiters.map(({ meanMs }) => roughTimeText(meanMs.value));
const hang = defined(scenarios.outage.find(({ fault }) => fault === "hang"));
const cacheErrors = new Set(
  defined(run.scenarios?.outage)
    .series.filter(({ variant }) => variant === "Redis cache")
    .flatMap(({ failed }) => Object.keys(failed)),
);
const commandUsd = defined(PRICES.find(({ count }) => count === "redisCommands")).perMillion;
/** The holder's read and write, and the handover to the next holder. */
const LOCKED_ROUND_TRIPS = 3;

/** The release that the published run measured. */
const RELEASE = "0.10.0";

const FINDINGS = [
  `measured with version ${RELEASE}`,
  onlyIf(
    down("sharding-replica").lastsUntilRepair && down("cache-aside").lastsUntilRepair,
    "The shards and the cache have no automatic failover",
  ),
  `Start with ${cheapest} (\`kv.store\`)`,
  onlyIf(cheapest === fastest, "the fastest and cheapest key-value pattern"),
  `${price(cheapest)} per million calls`,
  onlyIf(
    incrementRate > Math.max(...KEY_VALUE_PATTERNS.flatMap(updateRates)),
    `flash sale, use \`kv.store().increment\`. It handled ${twoDigits(incrementRate)} writes a second on one key`,
  ),
  `must stay available, use ${steadiest}`,
  `With ${defaultPasses(results, steadiest)[0]?.database} down, it lost nothing, returned no errors, and took at most ${roughTimeText(down(steadiest).longestMs)}`,
];

const DETAILS = [
  `${roughTimeText(distance(fastest).far.meanMs.value)} per call, including ${distance(fastest).delayMs} ms of network delay`,
  `from ${lock.callers} callers ${lock.delayMs} ms away, who could send at most about ${twoDigits((lock.callers * 1_000) / lock.delayMs)}`,
  `the same store managed only ${range(updateRates(madeFor("counters")))}`,
  `It costs ${price(steadiest)} per million`,
  `${cheaperSurvivor} also survived, and costs ${price(cheaperSurvivor)}, but paused for up to ${roughTimeText(down(cheaperSurvivor).longestMs)}`,
  `Choose ${madeFor("database-reads")} if the data belongs in Postgres, and ${madeFor("beyond-one-redis")} if it outgrows`,
  `covers ${freePerDay(cheapest, "write")} ${cheapest} writes a day`,
  `about ${freePerDay("session-store", "read")} session reads a day`,
  `stores are ${lock.delayMs} ms away. The busy key has ${lock.callers} callers`,
  `the higher with ${lock.isolates} isolates`,
  `for ${percentText(readShare)} reads`,
  `On a single Redis, the lock costs ${listPrice("distributed-lock", "kv.lock")}`,
  `costs ${listPrice("line-streams", "send a message", "deliver to a webhook, in a backlog")} in a backlog, ${listPrice("line-streams", "send a message", "deliver to a webhook, in a backlog, 500 ms handler")} if each call takes half a second, and ${listPrice("line-streams", "send a message", "deliver to consumers(), after a pause")} after a pause`,
  `Above ${FIXED_PLANS[0].usd / commandUsd} million Redis commands a month`,
  `two round trips of the holder's own work. With the handover, that allows at most ${twoDigits(1_000 / (LOCKED_ROUND_TRIPS * lock.delayMs))} turns a second`,
  `took ${ourLimiter} per check, and \`@upstash/ratelimit\` ${sdk}`,
  `dead or hanging for ${roughTimeText(hang.faultEndMs - hang.faultStartMs)}`,
  onlyIf(
    down("session-store").hasStopped && down("session-store").lostWrites === 0,
    "Sessions stop while Redis is down. Requests with a session cookie get a 503, but nobody is signed out",
  ),
  onlyIf(!variantPasses("replica reads").hasFailedCalls, "keep working: the shards' replica reads"),
  onlyIf(
    !variantPasses("Durable Objects").hasFailedCalls,
    "limiters that use only Durable Objects",
  ),
  onlyIf(!variantPasses("fail-open").hasFailedCalls, "fails open allows every request"),
  onlyIf(
    variantPasses("Redis cache").lostWrites === 0 && cacheErrors.size === 1,
    `Without Redis, ${madeFor("database-reads")} reads from Postgres. Only its writes fail: they are stored, but throw \`${[...cacheErrors]}\``,
  ),
  `Throughput: ${LIST.format(peaks.map(({ pattern }) => pattern))} peaked highest, at ${range(peaks.map(({ estimate }) => estimate.value))} requests a second`,
  `they sustained ${range(peaks.map(({ pattern }) => sustained(pattern)))}`,
  onlyIf(
    overloads.every(({ failedShare, hasRecovered }) => failedShare === 0 && hasRecovered),
    `with ${overloads[0]?.callers} callers at once, no request failed, and every pattern kept at least ${percentText(Math.min(...overloads.map((one) => one.retainedThroughput)))} of its throughput and recovered`,
  ),
  `Strong consistency: with ${survivors.join(" or ")},`,
  onlyIf(
    conclusions.hasReference && conclusions.degradations.length === 0,
    `No pattern slowed down over ${formatInteger(defined(TIERS.at(-1)).requests)} requests`,
  ),
  `P99 was ${range(patterns.map(({ response }) => defined(response.at(-1)?.p99Ms).value))} ms`,
  `Coordination: ${cheaperSurvivor} holds shared state that clients can watch, and ${madeFor("messages")} hands out work`,
  onlyIf(
    lock.lostUpdates === 0,
    `Mutual exclusion: ${lock.pattern} lost no update, and no caller waited over ${roughTimeText(lock.longestWaitMs)}`,
  ),
  `tiers of ${TIERS.map(({ requests }) => formatInteger(requests)).join(" → ")} requests`,
  `chosen for a ${limitText(results.limit)}`,
  `${overloads[0]?.callers} callers sent requests for ${overloads[0]?.seconds} seconds`,
  `on ${run.startedAt.slice(0, 10)} with ${generatorText(run)}`,
  `(${run.fingerprint.cpuModel}, ${run.fingerprint.cpus} CPUs, ${formatInteger(run.fingerprint.memoryMib / 1_024)} GiB)`,
  `Its ${REFERENCE_ERRORS.pattern} collapsed in the ${REFERENCE_ERRORS.tier} tier`,
];

const FIGURE_OR_PATTERN = new RegExp(
  `\\b(?:\\d+|two|three|twice|half|kv\\.\\w+|${PATTERNS.map(({ id }) => id).join("|")})\\b.{0,30}`,
  "g",
);

/** Leaves out generated tables, images, link targets and emphasis. */
const readProse = (page: string, part: RegExp) =>
  defined(part.exec(readFileSync(join(ROOT, page), "utf8")))[0]
    .replace(/<!-- (\S+) -->.*?<!-- end of \1 -->/gs, "")
    .replace(/^!\[.*|\]\(.*?\)|\[|\*\*/gm, "");

describe.for([
  ["README.md", /## Compare the patterns.*?```/s, FINDINGS],
  ["loadtest/README.md", /.*/s, [...FINDINGS, ...DETAILS]],
] as const)("the advice in %s", ([page, part, claims]) => {
  const prose = readProse(page, part);

  it("says what the published run shows", ({ expect }) => {
    expect(claims.filter((claim) => !prose.includes(claim))).toEqual([]);
  });

  it("names no other figure or pattern", ({ expect }) => {
    const unchecked = claims.reduce((text: string, claim) => text.replace(claim, " "), prose);
    expect(unchecked.match(FIGURE_OR_PATTERN)).toBeNull();
  });
});
