/** @module Generates the cost tables in `docs/costs.md`. */
import { LOGGED_ONE_IN } from "../../shared/config/log-sample.ts";
import type { Measured, OperationCounts } from "./measure.ts";
import {
  DAYS_A_MONTH,
  FIXED_PLANS,
  LOG_ENTRIES_USD,
  LOGS,
  NEON,
  PRICES,
  PRICES_OF,
  SOURCES,
} from "./prices.ts";

const HOURS_A_MONTH = DAYS_A_MONTH * 24;

const number = (value: number) => value.toLocaleString("en-US");

export function adviceText(measured: Measured): string {
  const [{ usd, gb, trafficGb, perSecond }] = FIXED_PLANS;
  const perMillion = PRICES.find(({ count }) => count === "redisCommands")?.perMillion ?? 0;
  const messages = (isBatch: boolean) =>
    Object.entries(measured["line-streams"] ?? {})
      .filter(([name]) => !name.includes("consumers()") && name.endsWith("at once") === isBatch)
      .reduce((sum, [, counts]) => sum + dollarsOf(counts), 0)
      .toFixed(2);
  return [
    `1. **Take a fixed plan of Upstash** from ${usd / perMillion} million commands a month on. It does not charge for commands, and they are most of the prices below. $${usd} a month buy ${gb * 1_000} MB, ${trafficGb} GB of bandwidth and ${number(perSecond)} commands a second.`,
    `2. **Send and receive messages in batches.** A million messages cost $${messages(true)} when 100 go at once, and $${messages(false)} one by one.`,
  ].join("\n");
}

export function logsText(): string {
  return `Cloudflare bills logs by size. An entry has ${LOGS.entryKb} KB on average, so a million cost $${LOG_ENTRIES_USD.toFixed(2)} beyond what is included, with ${LOGS.keptDays} days of storage. The service logs each failure (status 500 and above), and one in ${number(LOGGED_ONE_IN)} of the other requests.`;
}

export function costsText(measured: Measured): string {
  const rows = Object.entries(measured).flatMap(([pattern, operations]) =>
    Object.entries(operations).map(([operation, counts]) => rowOf(pattern, operation, counts)),
  );
  const sources = Object.entries(SOURCES).map(([name, url]) => `[${name}](${url})`);
  return [
    "| pattern | operation | a million cost | a day for free | the limit that is met first |",
    "|---|---|---|---|---|",
    ...rows,
    "",
    `Postgres costs time, not statements: it sleeps after ${NEON.sleepsAfterMinutes} minutes without one. Awake all month, the smallest compute of Neon costs $${(NEON.perHour * HOURS_A_MONTH).toFixed(0)}. The free plan is enough for ${Math.floor(NEON.freeHoursPerDay)} hours a day.`,
    "",
    `Prices of ${PRICES_OF}: ${sources.join(", ")}.`,
  ].join("\n");
}

/** What a million of the pattern's cheapest and of its dearest operation cost. */
export function costRange(operations: Measured[string]): string {
  const costs = Object.values(operations)
    .map(dollarsOf)
    .toSorted((a, b) => a - b);
  const texts = new Set([costs[0], costs.at(-1)].map((cost = 0) => `$${cost.toFixed(2)}`));
  return [...texts].join(" to ");
}

/** What a million of one operation cost. */
export function dollarsOf(counts: OperationCounts): number {
  return PRICES.reduce((sum, price) => sum + price.perMillion * counts[price.count], 0);
}

function rowOf(pattern: string, operation: string, counts: OperationCounts): string {
  const free = PRICES.map(({ name, count, freePerDay }) => ({
    name,
    times: freePerDay / counts[count],
  }));
  const first = free.reduce((least, next) => (next.times < least.times ? next : least));
  const times = number(Math.floor(first.times));
  return `| ${pattern} | ${operation} | $${dollarsOf(counts).toFixed(2)} | ${times} | ${first.name} |`;
}
