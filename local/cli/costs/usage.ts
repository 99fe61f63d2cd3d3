/**
 * @module
 * Estimates an app's monthly usage of each billed meter from its traffic, the measured counts and the assumptions.
 */
import { LOG_SAMPLE_INTERVAL } from "../../../shared/config/log-sample.ts";
import type { PatternId } from "../../../shared/patterns.ts";
import { ALTERNATIVES, type Alternative } from "./alternatives.ts";
import { DAYS_PER_MONTH, LOGS, METERS, type Meter, MILLION, NEON, OBJECT_TIME } from "./prices.ts";
import {
  type CountsByPattern,
  type OperationCounts,
  type RecordedCounts,
  STORE_SEND,
} from "./recorded-counts.ts";

export interface App {
  readonly customers: number;
  readonly requestsPerDay: number;
  readonly uses: readonly { readonly pattern: PatternId; readonly perDay: number }[];
  readonly writesPercent: number;
  /** Traffic in the busiest second, as a multiple of the average. */
  readonly peak: number;
  /** Data per customer, in each pattern that stores data. */
  readonly storedKb: number;
  /** The size of a value in a sorted store. Default: 0. */
  readonly valueKb?: number;
  /** If true, each call is a request to the deployed service. Otherwise the patterns run in the app's own Worker. */
  readonly isService: boolean;
  readonly hasBatches: boolean;
  /** Each message is sent in its own batch of a sorted store. Default: false. */
  readonly hasStoreSends?: boolean;
  /** A program polls for messages. Otherwise `consumers()` delivers them. */
  readonly isPolling: boolean;
  /** cache-aside stores items in Postgres. Otherwise `kv.cached` caches the app's own data. */
  readonly hasItems: boolean;
  /** Locks use a majority of three Redis databases. */
  readonly hasLockNodes: boolean;
  /**
   * The stores that the project has chosen for rate limits and locks. A pattern that is not listed is priced in the
   * cheaper store.
   */
  readonly stores?: Readonly<Partial<Record<PatternId, "redis" | "durable-objects">>>;
}

/** The variant of the app that is being priced. */
export interface Setup {
  readonly withoutRedis: readonly PatternId[];
  /** Patterns that are priced as their alternatives. */
  readonly replaced: readonly PatternId[];
}

export const ASSUMPTIONS = {
  /** An upper bound: no pattern in `loadtest/results/example` takes more CPU time per request. */
  cpuMs: 3,
  objectMs: 10,
  /**
   * Bandwidth of one Redis request and its reply, or of one message in a batch. Measured at 0.4 to 1.1 KB with tiny
   * values.
   */
  redisKb: 1,
  cachedPercent: 90,
  /** `consumers()` goes idle after this long without a message. */
  consumerIdleMinutes: 2,
  /** A call is priced as in a cold isolate if its pattern has not been used for this long. */
  coldAfterSeconds: 60,
  /** A Durable Object leaves memory after this long without a call. */
  objectIdleSeconds: 10,
  /** An upper bound on the rows that a sorted store of up to 100 MiB reads when it wakes. */
  storeWakeRows: 100,
  /** A sorted store keeps its tables in rows of this size. */
  storeRowKb: 64,
  /** The rows that flushes and compactions write and later delete for each KB, in a sorted store of 60 MB. */
  storeRowsPerKb: 0.12,
  /** Writes share a row of a sorted store's log up to this size. Each adds `storeWriteKb` to that of its value. */
  storeLogRowKb: 6,
  storeWriteKb: 0.33,
  /** A batch that sends sets an alarm this far ahead, unless one is pending. */
  storeAlarmSeconds: 5,
  /** An isolate sends its counters to the metrics hub at most once every 5 s. */
  hubCallsPerDayMax: 17_280,
} as const;

/** The per-minute usage of one consumer that polls all day: the highest that `idle.ts --only poll` has measured. */
const IDLE_POLLING: UsedOperation = {
  pattern: "line-streams",
  name: "wait for a minute",
  perDay: 1_440,
  calls: 3,
  takes: { redisCommands: 14, redisRequests: 3, objectRequests: 18, rowsWritten: 4 },
};

/**
 * The number of copies of a customer's data, by storage meter. Locks, rate-limit counters and messages are transient,
 * so they are not listed.
 */
const STORED_COPIES: Readonly<
  Partial<Record<PatternId, Readonly<Partial<Record<Meter, number>>>>>
> = {
  "coordinator-ring": { redisGb: 3 },
  "quorum-consistency": { redisGb: 3 },
  "sharding-replica": { redisGb: 1 },
  "session-store": { redisGb: 1 },
  leaderboard: { redisGb: 1 },
  "cache-aside": { redisGb: 1, postgresGb: 1 },
  "bloom-sstable": { objectGb: 1 },
};

/** The store usage of one operation. */
export type OperationUsage = Readonly<
  Partial<Record<Meter | "sqlStatements" | "redisRequests", number>>
>;

export interface UsedOperation {
  readonly pattern: PatternId;
  readonly name: string;
  readonly perDay: number;
  /** Calls to the pattern per operation. Fractional when operations are batched. */
  readonly calls: number;
  readonly takes: OperationUsage;
}

export type Amounts = Readonly<Partial<Record<Meter, number>>>;

export interface Usage {
  readonly operations: readonly UsedOperation[];
  readonly amounts: Amounts;
  /** The usage of each lock node other than the main database. */
  readonly lockNodes: readonly Amounts[];
}

export function estimateUsage(app: App, setup: Setup, measured: CountsByPattern): Usage {
  const operations = app.uses.flatMap(({ pattern, perDay }) =>
    listOperationShares({ pattern, perDay }, app, setup).map(
      ([name, share], index): UsedOperation => {
        const counts = measured[pattern]?.[name];
        if (counts === undefined)
          throw new Error(
            `counts.json has no "${name}" for ${pattern}. Update it: node local/build/costs/costs.ts --update`,
          );
        const { workerRequests: calls, ...own } = withColdCalls(counts, perDay);
        const isInStore = pattern === "bloom-sstable" || name === STORE_SEND;
        const withRows = isInStore ? withStoreRows(own, { ...app, perDay }) : own;
        const takes =
          findAlternative(pattern, setup)?.takes[index] ??
          (name === STORE_SEND ? withStoreAlarms(withRows, perDay) : withRows);
        return {
          pattern,
          name,
          perDay: perDay * share,
          calls,
          takes: app.hasItems ? takes : { ...takes, sqlStatements: 0 },
        };
      },
    ),
  );
  const hasPollingConsumer =
    app.isPolling && app.uses.some(({ pattern }) => pattern === IDLE_POLLING.pattern);
  if (hasPollingConsumer && findAlternative(IDLE_POLLING.pattern, setup) === null)
    operations.push(IDLE_POLLING);

  // The main database is one of the lock nodes, and all three run the same commands.
  const lockNodeOperations = operations
    .filter(({ name }) => name.endsWith(THREE_NODES_SUFFIX))
    .map(perLockNode);
  const mainOperations = operations.map((one) =>
    one.name.endsWith(THREE_NODES_SUFFIX) ? perLockNode(one) : one,
  );
  const lockNodeAmounts = estimateWork(app, lockNodeOperations);
  return {
    operations,
    amounts: { ...estimateWork(app, mainOperations), ...estimateStorage(app, setup) },
    lockNodes: lockNodeOperations.length === 0 ? [] : [lockNodeAmounts, lockNodeAmounts],
  };
}

/** The share of randomly arriving calls that follow a pause of at least `seconds`. */
function shareAfterPause({ perDay, seconds }: { perDay: number; seconds: number }): number {
  return Math.exp((-perDay * seconds) / 86_400);
}

/** Averages the commands of warm and cold isolates. */
function withColdCalls(
  { redisCommands: warm, coldRedisCommands: cold = warm, ...counts }: RecordedCounts,
  perDay: number,
): OperationCounts {
  const coldShare = shareAfterPause({ perDay, seconds: ASSUMPTIONS.coldAfterSeconds });
  return { ...counts, redisCommands: Number((warm + coldShare * (cold - warm)).toFixed(2)) };
}

/** Adds what a sorted store's measured counts leave out, because they are for a store that is awake and small values. */
function withStoreRows(
  { rowsRead = 0, rowsWritten = 0, ...takes }: OperationUsage,
  { perDay, valueKb = 0 }: { readonly perDay: number; readonly valueKb?: number },
): OperationUsage {
  const { objectIdleSeconds, storeWakeRows, storeRowKb, storeRowsPerKb } = ASSUMPTIONS;
  const wakeShare = shareAfterPause({ perDay, seconds: objectIdleSeconds });
  const tableRows = rowsWritten > 0 ? storeRowsPerKb * valueKb : 0;
  const { storeLogRowKb, storeWriteKb } = ASSUMPTIONS;
  const writesPerLogRow = Math.max(1, Math.floor(storeLogRowKb / (valueKb + storeWriteKb)));
  // Each write changes a row of the log, and pays its share of deleting that row.
  const logRows = rowsWritten > 0 ? Math.max(rowsWritten, 1 + 1 / writesPerLogRow) : 0;
  const round = (rows: number) => Math.round(rows * 10) / 10;
  return {
    ...takes,
    // Each call reads its key's value, and a compaction reads the rows that it replaces.
    rowsRead: round(
      rowsRead + wakeShare * storeWakeRows + Math.ceil(valueKb / storeRowKb) + tableRows,
    ),
    rowsWritten: round(logRows + tableRows),
  };
}

/** Adds the alarms of a store that sends. The measured counts are for a busy store, whose batches share one. */
function withStoreAlarms(takes: OperationUsage, perDay: number): OperationUsage {
  const alarms = 1 / (1 + (perDay * ASSUMPTIONS.storeAlarmSeconds) / 86_400);
  const plus = (count = 0) => Number((count + alarms).toFixed(1));
  return {
    ...takes,
    objectRequests: plus(takes.objectRequests),
    rowsWritten: plus(takes.rowsWritten),
  };
}

const THREE_NODES_SUFFIX = ", three nodes";

function perLockNode(operation: UsedOperation): UsedOperation {
  const { redisCommands = 0, redisRequests = 0 } = operation.takes;
  const takes = {
    ...operation.takes,
    redisCommands: redisCommands / 3,
    redisRequests: redisRequests / 3,
  };
  return { ...operation, takes };
}

const findAlternative = (pattern: PatternId, { replaced }: Setup): Alternative | null =>
  replaced.includes(pattern) ? ALTERNATIVES[pattern] : null;

/** Breaks one use of a pattern down into measured operations, each with its frequency per use. */
function listOperationShares(
  { pattern, perDay }: App["uses"][number],
  { writesPercent, hasBatches, hasStoreSends, isPolling, hasItems, hasLockNodes }: App,
  { withoutRedis, replaced }: Setup,
): readonly (readonly [name: string, share: number])[] {
  const writes = writesPercent / 100;
  const reads = 1 - writes;
  const mix = (read: string, write: string) =>
    [
      [read, reads],
      [write, writes],
    ] as const;
  const store = withoutRedis.includes(pattern) ? ", without Redis" : "";
  const isReplaced = replaced.includes(pattern);
  const batch = hasBatches ? ", 100 at once" : "";
  const cached = ASSUMPTIONS.cachedPercent / 100;
  switch (pattern) {
    case "coordinator-ring":
    case "quorum-consistency":
    case "sharding-replica":
    case "bloom-sstable":
      return mix("read", "write");
    case "session-store":
      return mix("read", "change the cart");
    case "leaderboard":
      return mix("read the top 10", "submit a score");
    case "distributed-lock":
      return [[`kv.lock${hasLockNodes && !isReplaced ? THREE_NODES_SUFFIX : store}`, 1]];
    case "rate-limiting":
      return [[`check${store}`, 1]];
    case "cache-aside":
      return [
        [hasItems ? "read, cached" : "kv.cached, hit", reads * cached],
        [hasItems ? "read, not cached" : "kv.cached, miss", reads * (1 - cached)],
        [hasItems ? "write" : "kv.forget", writes],
      ];
    case "line-streams": {
      const send = [
        hasStoreSends && !isReplaced ? STORE_SEND : `send a message${batch}`,
        1,
      ] as const;
      if (isPolling || isReplaced) return [send, [`receive and acknowledge one${batch}`, 1]];
      const idleShare = shareAfterPause({ perDay, seconds: ASSUMPTIONS.consumerIdleMinutes * 60 });
      return [
        send,
        ["deliver to consumers(), after a pause", idleShare],
        ["deliver to consumers(), one at a time", 1 - idleShare],
      ];
    }
  }
}

const SECONDS_PER_MONTH = DAYS_PER_MONTH * 86_400;

function estimateWork(app: App, operations: readonly UsedOperation[]): Amounts {
  const monthly = (perOperation: (operation: UsedOperation) => number) =>
    DAYS_PER_MONTH * operations.reduce((sum, one) => sum + one.perDay * perOperation(one), 0);
  const monthlyUsage = (meter: Meter) => monthly(({ takes }) => takes[meter] ?? 0);
  const workerRequests = app.isService
    ? monthly(({ calls }) => calls)
    : app.requestsPerDay * DAYS_PER_MONTH;
  const hubCalls = app.isService
    ? Math.min(workerRequests, ASSUMPTIONS.hubCallsPerDayMax * DAYS_PER_MONTH)
    : 0;
  const objectRequests = monthlyUsage("objectRequests") + hubCalls;
  const logGb = (workerRequests / LOG_SAMPLE_INTERVAL) * (LOGS.entryKb / MILLION);
  const redisRequests = monthly(({ takes }) => Math.ceil(takes.redisRequests ?? 0));
  const awakeHours =
    (monthly(({ takes }) => Math.sign(takes.sqlStatements ?? 0)) * NEON.sleepsAfterMinutes) / 60;
  return {
    ...Object.fromEntries(
      (Object.keys(METERS) as Meter[]).map((meter) => [meter, monthlyUsage(meter)]),
    ),
    workerRequests,
    cpuMs: monthly(({ calls }) => Math.ceil(calls)) * ASSUMPTIONS.cpuMs,
    logGb,
    logKeptGb: (logGb * LOGS.keptDays) / DAYS_PER_MONTH,
    objectRequests,
    objectGbSeconds: objectRequests * (ASSUMPTIONS.objectMs / 1_000) * OBJECT_TIME.gb,
    rowsWritten: monthlyUsage("rowsWritten") + hubCalls,
    redisPerSecond: Math.ceil((monthlyUsage("redisCommands") / SECONDS_PER_MONTH) * app.peak),
    redisTrafficGb: (redisRequests * ASSUMPTIONS.redisKb) / MILLION,
    computeHours: Math.min(awakeHours, DAYS_PER_MONTH * 24) * NEON.cu,
  };
}

function estimateStorage({ uses, customers, storedKb, hasItems }: App, setup: Setup): Amounts {
  const stored: Partial<Record<Meter, number>> = {};
  for (const { pattern } of uses) {
    const copies = findAlternative(pattern, setup)?.stored ?? STORED_COPIES[pattern] ?? {};
    for (const [meter, times] of Object.entries(copies) as [Meter, number][]) {
      stored[meter] = (stored[meter] ?? 0) + (times * customers * storedKb) / MILLION;
    }
  }
  return hasItems ? stored : { ...stored, postgresGb: 0 };
}
