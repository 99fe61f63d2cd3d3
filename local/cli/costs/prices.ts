/**
 * @module
 * The providers' prices in US dollars, and the limits of their free plans. The `costs` command, the load lab and the
 * tables in the docs all read them from here.
 */
import { LOG_SAMPLE_INTERVAL } from "../../../shared/config/log-sample.ts";
import type { OperationCounts } from "./recorded-counts.ts";

/** When the prices were last checked against `SOURCES`. */
export const PRICES_AS_OF = "January 2027";

export const SOURCES = {
  Workers: "https://developers.cloudflare.com/workers/platform/pricing/",
  "Durable Objects": "https://developers.cloudflare.com/durable-objects/platform/pricing/",
  logs: "https://developers.cloudflare.com/observability/pricing/",
  "size of a log entry": "https://developers.cloudflare.com/observability/logs/datasets/",
  Upstash: "https://upstash.com/docs/redis/overall/billing",
  Neon: "https://neon.com/docs/introduction/plans",
} as const;

export const DAYS_PER_MONTH = 30;
export const MILLION = 1_000_000;

/** The billed quantities: monthly totals, or levels that are held all month. Prices are quoted for `per` units. */
export const METERS = {
  workerRequests: { name: "Worker requests", per: MILLION },
  cpuMs: { name: "ms of CPU", per: MILLION },
  logGb: { name: "GB of logs written", per: 1 },
  logKeptGb: { name: "GB of logs kept", per: 1 },
  objectRequests: { name: "Durable Object requests", per: MILLION },
  objectGbSeconds: { name: "Durable Object GB-seconds", per: MILLION },
  rowsRead: { name: "rows read", per: MILLION },
  rowsWritten: { name: "rows written", per: MILLION },
  objectGb: { name: "GB in Durable Objects", per: 1 },
  queueOperations: { name: "Queues operations", per: MILLION },
  kvReads: { name: "KV reads", per: MILLION },
  kvWrites: { name: "KV writes", per: MILLION },
  kvGb: { name: "GB in KV", per: 1 },
  d1RowsRead: { name: "rows read in D1", per: MILLION },
  d1RowsWritten: { name: "rows written in D1", per: MILLION },
  d1Gb: { name: "GB in D1", per: 1 },
  redisCommands: { name: "Redis commands", per: MILLION },
  redisPerSecond: { name: "commands a second", per: 1 },
  redisGb: { name: "GB in Redis", per: 1 },
  redisTrafficGb: { name: "GB of bandwidth", per: 1 },
  computeHours: { name: "CU-hours", per: 1 },
  postgresGb: { name: "GB in Postgres", per: 1 },
} as const;

export type Meter = keyof typeof METERS;

/** A plan's allowance and price for one meter. */
export interface MeterPricing {
  readonly included: number;
  /** The price of usage beyond `included`. Without a price, `included` is a hard limit. */
  readonly usd?: number;
  /** The most that can be bought. */
  readonly max?: number;
  /** Usage is rounded up to whole millions. */
  readonly isRoundedUp?: true;
}

export interface Plan {
  readonly name: string;
  readonly baseUsd: number;
  readonly terms: Readonly<Partial<Record<Meter, MeterPricing>>>;
}

const UNLIMITED = { included: Number.POSITIVE_INFINITY };
const daily = (amount: number): MeterPricing => ({ included: amount * DAYS_PER_MONTH });

const WORKERS_FREE = {
  workerRequests: daily(100_000),
  // CPU time has no monthly limit, only a limit of 10 ms per request.
  cpuMs: UNLIMITED,
  logGb: daily(0.5),
  logKeptGb: UNLIMITED,
  objectRequests: daily(100_000),
  objectGbSeconds: daily(13_000),
  rowsRead: daily(5 * MILLION),
  rowsWritten: daily(100_000),
  objectGb: { included: 5 },
  queueOperations: daily(10_000),
  kvReads: daily(100_000),
  kvWrites: daily(1_000),
  kvGb: { included: 1 },
  d1RowsRead: daily(5 * MILLION),
  d1RowsWritten: daily(100_000),
  d1Gb: { included: 5 },
} as const satisfies Plan["terms"];

const WORKERS_PAID = {
  workerRequests: { included: 10 * MILLION, usd: 0.3 },
  cpuMs: { included: 30 * MILLION, usd: 0.02 },
  logGb: { included: 50, usd: 0.25 },
  logKeptGb: { included: 10, usd: 0.1 },
  objectRequests: { included: MILLION, usd: 0.15, isRoundedUp: true },
  objectGbSeconds: { included: 400_000, usd: 12.5, isRoundedUp: true },
  rowsRead: { included: 25_000 * MILLION, usd: 0.001 },
  rowsWritten: { included: 50 * MILLION, usd: 1 },
  objectGb: { included: 5, usd: 0.2 },
  queueOperations: { included: MILLION, usd: 0.4 },
  kvReads: { included: 10 * MILLION, usd: 0.5 },
  kvWrites: { included: MILLION, usd: 5 },
  kvGb: { included: 1, usd: 0.5 },
  d1RowsRead: { included: 25_000 * MILLION, usd: 0.001 },
  d1RowsWritten: { included: 50 * MILLION, usd: 1 },
  d1Gb: { included: 5, usd: 0.75 },
} as const satisfies Record<keyof typeof WORKERS_FREE, MeterPricing>;

const UPSTASH_FREE = {
  redisCommands: { included: 500_000 },
  redisPerSecond: { included: 10_000 },
  redisGb: { included: 0.25 },
  redisTrafficGb: { included: 10 },
} as const satisfies Plan["terms"];

const PAY_AS_YOU_GO = {
  redisCommands: { included: 0, usd: 2 },
  redisPerSecond: { included: 20_000 },
  // Storage costs $0.25 on each replica, and a database has at least two.
  redisGb: { included: 0, usd: 0.5, max: 100 },
  redisTrafficGb: { included: 200, usd: 0.03 },
} as const satisfies Plan["terms"];

export const FIXED_PLANS = [
  { name: "Fixed 250MB", usd: 10, gb: 0.25, trafficGb: 50, perSecond: 10_000 },
  { name: "Fixed 1GB", usd: 20, gb: 1, trafficGb: 100, perSecond: 15_000 },
  { name: "Fixed 5GB", usd: 100, gb: 5, trafficGb: 500, perSecond: 20_000 },
  { name: "Fixed 10GB", usd: 200, gb: 10, trafficGb: 1_000, perSecond: 25_000 },
  { name: "Fixed 50GB", usd: 400, gb: 50, trafficGb: 5_000, perSecond: 30_000 },
  { name: "Fixed 100GB", usd: 800, gb: 100, trafficGb: 10_000, perSecond: 40_000 },
  { name: "Fixed 500GB", usd: 1_500, gb: 500, trafficGb: 20_000, perSecond: 50_000 },
] as const;

const NEON_FREE = { computeHours: { included: 100 }, postgresGb: { included: 1 } } as const;

const NEON_LAUNCH = {
  computeHours: { included: 0, usd: 0.106 },
  postgresGb: { included: 0, usd: 0.35 },
} as const satisfies Plan["terms"];

export type Provider = "Cloudflare" | "Upstash" | "Neon";

/** Each provider's plans, from the free plan to the largest. */
export const PLANS: Readonly<Record<Provider, readonly [Plan, ...Plan[]]>> = {
  Cloudflare: [
    { name: "Workers Free", baseUsd: 0, terms: WORKERS_FREE },
    { name: "Workers Paid", baseUsd: 5, terms: WORKERS_PAID },
  ],
  Upstash: [
    { name: "Free", baseUsd: 0, terms: UPSTASH_FREE },
    { name: "Pay as you go", baseUsd: 0, terms: PAY_AS_YOU_GO },
    ...FIXED_PLANS.map(({ name, usd, gb, trafficGb, perSecond }) => ({
      name,
      baseUsd: usd,
      terms: {
        redisCommands: UNLIMITED,
        redisPerSecond: { included: perSecond },
        redisGb: { included: gb },
        redisTrafficGb: { included: trafficGb },
      },
    })),
  ],
  Neon: [
    { name: "Free", baseUsd: 0, terms: NEON_FREE },
    { name: "Launch", baseUsd: 0, terms: NEON_LAUNCH },
  ],
};

/**
 * `entryKb` is the average size that Cloudflare publishes for Workers logs, including the fields that the platform
 * adds.
 */
export const LOGS = { entryKb: 4.84, keptDays: 7 } as const;

/** The cost of writing and retaining a million log entries. */
export const LOG_ENTRIES_USD: number =
  LOGS.entryKb *
  (WORKERS_PAID.logGb.usd + (WORKERS_PAID.logKeptGb.usd * LOGS.keptDays) / DAYS_PER_MONTH);

/** The pay-as-you-go price of one of an operation's counts, beyond the plan's allowance. */
export interface Price {
  readonly count: keyof OperationCounts;
  /** The label in the cost table. */
  readonly name: string;
  readonly perMillion: number;
  readonly freePerDay: number;
}

/** A count can have several prices. For example, a Worker request also bears its share of the logs. */
export const PRICES: readonly Price[] = [
  ...(["workerRequests", "objectRequests", "rowsRead", "rowsWritten"] as const).map((count) => ({
    count,
    name: METERS[count].name,
    perMillion: WORKERS_PAID[count].usd,
    freePerDay: WORKERS_FREE[count].included / DAYS_PER_MONTH,
  })),
  {
    count: "redisCommands",
    name: METERS.redisCommands.name,
    perMillion: PAY_AS_YOU_GO.redisCommands.usd,
    freePerDay: UPSTASH_FREE.redisCommands.included / DAYS_PER_MONTH,
  },
  {
    count: "workerRequests",
    name: "logs",
    perMillion: LOG_ENTRIES_USD / LOG_SAMPLE_INTERVAL,
    freePerDay:
      (WORKERS_FREE.logGb.included / DAYS_PER_MONTH / LOGS.entryKb) * MILLION * LOG_SAMPLE_INTERVAL,
  },
];

/** Durable Objects are also billed for active time, at a fixed memory size regardless of actual use. */
export const OBJECT_TIME = {
  perMillionGbSeconds: WORKERS_PAID.objectGbSeconds.usd,
  gb: 0.128,
} as const;

/** Neon bills for the time that the compute is awake, busy or not. This is the smallest size, in compute units. */
const SMALLEST_CU = 0.25;
export const NEON = {
  cu: SMALLEST_CU,
  perHour: NEON_LAUNCH.computeHours.usd * SMALLEST_CU,
  freeHoursPerDay: NEON_FREE.computeHours.included / SMALLEST_CU / DAYS_PER_MONTH,
  sleepsAfterMinutes: 5,
} as const;
