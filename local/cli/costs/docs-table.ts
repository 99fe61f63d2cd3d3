/** @module Generates the cost tables in `docs/costs.md`. */
import { LOG_SAMPLE_INTERVAL } from "../../../shared/config/log-sample.ts";
import {
  DAYS_PER_MONTH,
  FIXED_PLANS,
  LOG_ENTRIES_USD,
  LOGS,
  NEON,
  PRICES,
  PRICES_AS_OF,
  SOURCES,
} from "./prices.ts";
import {
  type CountsByPattern,
  type OperationCounts,
  type RecordedCounts,
  STORE_SEND,
} from "./recorded-counts.ts";

const HOURS_A_MONTH = DAYS_PER_MONTH * 24;

const number = (value: number) => value.toLocaleString("en-US");

export function adviceText(measured: CountsByPattern): string {
  const [{ usd, gb, trafficGb, perSecond }] = FIXED_PLANS;
  const perMillion = PRICES.find(({ count }) => count === "redisCommands")?.perMillion ?? 0;
  const messages = (isBatch: boolean) =>
    Object.entries(measured["line-streams"] ?? {})
      .filter(([name]) => !name.includes("deliver") && name !== STORE_SEND)
      .filter(([name]) => name.endsWith("at once") === isBatch)
      .reduce((sum, [, counts]) => sum + dollarsPerMillion(counts), 0)
      .toFixed(2);
  return [
    `1. **Choose a fixed Upstash plan,** which is cheaper above ${usd / perMillion} million commands a month. Fixed plans do not charge per command, and commands account for most of the prices below. The smallest costs $${usd} a month and includes ${gb * 1_000} MB of storage, ${trafficGb} GB of bandwidth and ${number(perSecond)} commands per second.`,
    `2. **Send and receive messages in batches.** A million messages cost $${messages(true)} in batches of 100, and $${messages(false)} one at a time.`,
  ].join("\n");
}

export function logsText(): string {
  return `Cloudflare bills logs by size. The average entry is ${LOGS.entryKb} KB, so a million entries retained for ${LOGS.keptDays} days cost $${LOG_ENTRIES_USD.toFixed(2)} beyond the plan's allowance. The HTTP service logs every failure (status 500 and above) and one in ${number(LOG_SAMPLE_INTERVAL)} other requests.`;
}

export function costsText(measured: CountsByPattern): string {
  const rows = Object.entries(measured).flatMap(([pattern, operations]) =>
    Object.entries(operations).map(([operation, counts]) => formatRow(pattern, operation, counts)),
  );
  const sources = Object.entries(SOURCES).map(([name, url]) => `[${name}](${url})`);
  return [
    "| Pattern | Operation | Redis commands | In a cold isolate | Per million | Free per day | Limited by |",
    "|---|---|--:|--:|--:|--:|---|",
    ...rows,
    "",
    `Neon bills Postgres by compute time rather than by query, and suspends it after ${NEON.sleepsAfterMinutes} idle minutes. The smallest compute costs $${(NEON.perHour * HOURS_A_MONTH).toFixed(0)} if it runs all month. The free plan covers ${Math.floor(NEON.freeHoursPerDay)} hours a day.`,
    "",
    `Prices are as of ${PRICES_AS_OF}. Sources: ${sources.join(", ")}.`,
  ].join("\n");
}

/** The price per million of the pattern's cheapest and most expensive operations. */
export function costRange(operations: CountsByPattern[string]): string {
  const costs = Object.values(operations)
    .map(dollarsPerMillion)
    .toSorted((a, b) => a - b);
  const texts = new Set([costs[0], costs.at(-1)].map((cost = 0) => `$${cost.toFixed(2)}`));
  return [...texts].join(" to ");
}

/** Returns the price of a million operations, in dollars. */
export function dollarsPerMillion(counts: OperationCounts): number {
  return PRICES.reduce((sum, price) => sum + price.perMillion * counts[price.count], 0);
}

function formatRow(pattern: string, operation: string, counts: RecordedCounts): string {
  const free = PRICES.map(({ name, count, freePerDay }) => ({
    name,
    times: freePerDay / counts[count],
  }));
  const first = free.reduce((least, next) => (next.times < least.times ? next : least));
  const times = number(Math.floor(first.times));
  const cold = counts.coldRedisCommands === undefined ? "" : number(counts.coldRedisCommands);
  return `| ${pattern} | ${operation} | ${number(counts.redisCommands)} | ${cold} | $${dollarsPerMillion(counts).toFixed(2)} | ${times} | ${first.name} |`;
}
