/** @module Formats the monthly bill for `costs`, with every number needed to check it by hand. */
import { LOG_SAMPLE_INTERVAL } from "../../../shared/config/log-sample.ts";
import type { PatternId } from "../../../shared/patterns.ts";
import { pagePath } from "../../command-support/install-location.ts";
import { ALTERNATIVES } from "./alternatives.ts";
import {
  type Account,
  type Bill,
  cheapest,
  computeBill,
  findFreeCapacity,
  type Line,
} from "./bill.ts";
import {
  DAYS_PER_MONTH,
  LOG_ENTRIES_USD,
  LOGS,
  METERS,
  NEON,
  OBJECT_TIME,
  PRICES_AS_OF,
} from "./prices.ts";
import type { CountsByPattern } from "./recorded-counts.ts";
import { type App, ASSUMPTIONS, type OperationUsage } from "./usage.ts";

/** @param replaced the patterns to price as their alternatives */
export function billText(
  app: App,
  measured: CountsByPattern,
  replaced: readonly PatternId[],
): string {
  const bill = computeBill(app, measured, replaced);
  const parts = [
    ["Assumptions", ...assumptions(app, bill).map((text) => `  - ${text}`)],
    operationLines(bill),
    accountLines(bill),
    [sumText(bill)],
    ["What the free plans allow with this mix of patterns", ...freePlanLines(app, bill, measured)],
    alternativeLines(app, bill, measured),
    [
      `Prices as of ${PRICES_AS_OF}, before tax. Sources and idle costs: ${pagePath("docs/costs.md")}`,
    ],
  ];
  const texts = parts.filter((lines) => lines.length > 0).map((lines) => lines.join("\n"));
  return `${texts.join("\n\n")}\n`;
}

function alternativeLines(app: App, bill: Bill, measured: CountsByPattern): string[] {
  const { replaced } = bill.setup;
  const remaining = app.uses.map(({ pattern }) => pattern).filter((one) => !replaced.includes(one));
  if (remaining.length === 0) return [];
  const monthlyCostText = (patterns: readonly PatternId[]) => {
    const other = computeBill(app, measured, [...replaced, ...patterns]);
    return `${totalText(other)}${differenceText(bill, other)}`;
  };
  return [
    "Monthly cost with a common alternative (--instead NAME prints its bill)",
    ...remaining.flatMap((pattern) => {
      const { name, lacks } = ALTERNATIVES[pattern];
      return [`  ${name} for ${pattern}: ${monthlyCostText([pattern])}`, `    ${lacks}`];
    }),
    ...(remaining.length > 1 ? [`  All of them: ${monthlyCostText(remaining)}`] : []),
  ];
}

const NUMBER = new Intl.NumberFormat("en-US");
const USD = new Intl.NumberFormat("en-US", {
  style: "currency",
  currency: "USD",
  maximumFractionDigits: 3,
});
const number = (value: number) => NUMBER.format(value);
const dollars = (cents: number) => USD.format(cents / 100);

function totalText({ accounts, cents }: Bill): string {
  const oversized = accounts.find(({ chosen }) => !chosen.fits);
  return `${dollars(cents)}${oversized ? ` without ${oversized.name}, whose plans are too small` : ""}`;
}

function sumText(bill: Bill): string {
  const parts = bill.accounts
    .filter(({ chosen }) => chosen.fits)
    .map(({ name, chosen }) => `${name} ${dollars(chosen.cents)}`);
  return `A MONTH COSTS ${totalText(bill)}: ${parts.join(" + ")}`;
}

function differenceText(own: Bill, other: Bill): string {
  if (!own.fits || !other.fits) return "";
  const extraCents = other.cents - own.cents;
  return extraCents === 0
    ? ", the same"
    : `, ${dollars(Math.abs(extraCents))} ${extraCents > 0 ? "more" : "less"}`;
}

function operationLines({ operations, setup }: Bill): string[] {
  const rows = operations
    .filter(({ perDay }) => perDay >= 0.001)
    .map(({ pattern, name, perDay, calls, takes }) => {
      const label = setup.replaced.includes(pattern)
        ? `${ALTERNATIVES[pattern].name}: ${name.replace(", without Redis", "")}`
        : `${pattern}: ${name}`;
      return [`  ${label}`, number(perDay), number(calls), operationUsageText(takes)];
    });
  return columns([["Operations", "a day", "calls", "each takes"], ...rows], [1, 2]);
}

const USAGE_LABELS = {
  ...METERS,
  redisRequests: { name: "requests to Redis" },
  sqlStatements: { name: "SQL statements" },
};

function operationUsageText(takes: OperationUsage): string {
  const counts = (Object.entries(takes) as [keyof OperationUsage, number][]).filter(
    ([, count]) => count,
  );
  const texts = counts.map(([what, count]) => `${USAGE_LABELS[what].name}: ${count}`);
  return texts.join(", ") || "nothing billable";
}

function accountLines({ accounts }: Bill): string[] {
  const rows = accounts.flatMap((account) => {
    const { plan, lines } = account.chosen;
    return [
      [""],
      [`${account.name}, ${plan.name}`, "amount", "included", "beyond that", "cost"],
      ...(plan.baseUsd > 0 ? [["  base price", "", "", "", dollars(plan.baseUsd * 100)]] : []),
      ...lines.map(formatLineCells),
      ...planChoiceText(account).map((text) => [`  ${text}`]),
    ];
  });
  return columns(rows.slice(1), [1, 2, 4]);
}

function formatLineCells({ meter, term, amount, cents, fits }: Line): string[] {
  const { name, per } = METERS[meter];
  const unit = per === 1 ? "each" : `a million${term.isRoundedUp ? ", rounded up" : ""}`;
  const price = term.usd === undefined ? "" : `${USD.format(term.usd)} ${unit}`;
  const included = Number.isFinite(term.included) ? number(term.included) : "all";
  return [`  ${name}`, number(amount), included, fits ? price : "TOO MUCH", dollars(cents)];
}

/** Explains why this plan was chosen. */
function planChoiceText({ chosen, offers }: Account): string[] {
  if (!chosen.fits) {
    return [
      "No listed plan is large enough. Spread the load over several databases, or ask for an Enterprise plan.",
    ];
  }
  if (chosen.cents === 0) return [];
  const next = cheapest(offers.filter((offer) => offer !== chosen));
  const smaller = offers.findLast(({ fits, cents }) => !fits && cents < chosen.cents);
  const exceeded = smaller?.lines.find(({ fits }) => !fits);
  const texts = [];
  if (smaller && exceeded) {
    const limit = number(exceeded.term.max ?? exceeded.term.included);
    texts.push(`${smaller.plan.name} allows only ${limit} ${METERS[exceeded.meter].name}.`);
  }
  if (next) texts.push(`${next.plan.name} would cost ${dollars(next.cents)}.`);
  return [texts.join(" ")];
}

function freePlanLines(app: App, { accounts, setup }: Bill, measured: CountsByPattern): string[] {
  return [...new Set(accounts.map(({ provider }) => provider))].map((provider) => {
    const capacity = findFreeCapacity(provider, app, setup, measured);
    if (capacity === null) return `  ${provider}: any number of requests`;
    const idleLimitText =
      capacity.meter === "redisCommands"
        ? "not a consumer that waits all month"
        : `not the data of ${number(app.customers)} customers`;
    const capacityText =
      capacity.requestsPerDay === null
        ? idleLimitText
        : `${number(capacity.requestsPerDay)} requests a day`;
    return `  ${provider}: ${capacityText} (the limit: ${METERS[capacity.meter].name})`;
  });
}

function assumptions(app: App, { amounts, operations, setup, lockNodes }: Bill): string[] {
  const uses = (...patterns: string[]) =>
    app.uses.some(({ pattern }) => patterns.includes(pattern) && !setup.replaced.includes(pattern));
  const hasRedis = operations.some(({ takes }) => takes.redisCommands);
  const texts = [
    `${DAYS_PER_MONTH} identical days, and accounts that are used for nothing else.`,
    `${app.writesPercent}% of data operations are writes (--writes).`,
    `${number(app.customers)} customers have ${number(app.storedKb)} KB each in every pattern that stores data (--kb).`,
    app.isService
      ? `Each call is a request to the service. It sends metrics ${number(ASSUMPTIONS.hubCallsPerDayMax)} times a day at most: one Durable Object request and one row each.`
      : `The patterns run in your Worker, which gets ${number(app.requestsPerDay)} requests a day. With --service each call is a request.`,
    `A call, or a message of a batch, takes ${ASSUMPTIONS.cpuMs} ms of CPU, more than the load lab measured for any pattern. Your own code is extra.`,
    "An alternative needs as many Worker requests and as much CPU as its pattern.",
    `One request in ${number(LOG_SAMPLE_INTERVAL)} is logged, with ${LOGS.entryKb} KB, for ${LOGS.keptDays} days. Invocation logs are off: a million cost $${LOG_ENTRIES_USD.toFixed(2)}.`,
    Boolean(amounts.objectRequests) &&
      `A Durable Object runs for ${ASSUMPTIONS.objectMs} ms per request, and is billed for ${OBJECT_TIME.gb} GB.`,
    hasRedis &&
      `After ${ASSUMPTIONS.coldAfterSeconds} s without a call to its pattern, a call takes the commands of a cold isolate.`,
    hasRedis && `Peak traffic is ${app.peak} times the average (--peak).`,
    hasRedis && `A request to Redis, or a message of a batch, transfers ${ASSUMPTIONS.redisKb} KB.`,
    hasRedis &&
      uses("rate-limiting") &&
      app.stores?.["rate-limiting"] === undefined &&
      setup.withoutRedis.includes("rate-limiting") &&
      "The limiter is cheaper in Durable Objects: set RATE_LIMIT_STORE to durable-objects.",
    hasRedis &&
      uses("distributed-lock") &&
      app.stores?.["distributed-lock"] === undefined &&
      lockNodes.length === 0 &&
      setup.withoutRedis.includes("distributed-lock") &&
      "Locks are cheaper in Durable Objects alone: set LOCK_STORE to durable-objects.",
    ...Object.entries(app.stores ?? {}).map(
      ([id, store]) =>
        uses(id) &&
        `${id} runs in ${store === "redis" ? "Redis" : "Durable Objects"}, as in this project.`,
    ),
    lockNodes.length > 0
      ? "Locks use three Redis databases, each with its own plan. Everything else uses the first."
      : hasRedis &&
        uses(
          "coordinator-ring",
          "quorum-consistency",
          "sharding-replica",
          ...(app.stores?.["distributed-lock"] === "durable-objects" ? [] : ["distributed-lock"]),
        ) &&
        "There is one Redis database. To survive its loss you need more, each with its own plan (for locks: --lock-nodes).",
    uses("coordinator-ring", "quorum-consistency") &&
      "coordinator-ring and quorum-consistency keep 3 copies.",
    uses("bloom-sstable") &&
      `A value in bloom-sstable has ${number(app.valueKb ?? 0)} KB (--value-kb). Compaction writes ${ASSUMPTIONS.storeRowsPerKb} rows for each KB, and more in stores above 60 MB.`,
    uses("bloom-sstable") &&
      `Calls reach one sorted store at random times. After ${ASSUMPTIONS.objectIdleSeconds} idle seconds, a call wakes it and reads ${ASSUMPTIONS.storeWakeRows} rows.`,
    uses("cache-aside") && `${ASSUMPTIONS.cachedPercent}% of cache-aside reads are cache hits.`,
    uses("cache-aside") &&
      !app.hasItems &&
      "kv.cached needs no Postgres, and your own database is extra. With --items, cache-aside stores the data in Postgres.",
    Boolean(amounts.computeHours) &&
      `Each SQL operation keeps Postgres awake for ${NEON.sleepsAfterMinutes} minutes, up to the whole day, with ${NEON.cu} CU.`,
    uses("line-streams") &&
      app.hasStoreSends === true &&
      `Each message is sent in its own batch of one sorted store, whose write is included. The batches within ${ASSUMPTIONS.storeAlarmSeconds} s share an alarm.`,
    uses("line-streams") &&
      (app.isPolling
        ? `One consumer polls all day for messages, ${app.hasBatches ? "100 at once" : "one at a time (--batches: 100 at once)"}.`
        : `Messages arrive at random times, and consumers() delivers them to one group. It goes idle after ${ASSUMPTIONS.consumerIdleMinutes} minutes without one. With --polling, a program polls instead.`),
  ];
  return texts.filter((text) => text !== false);
}

/** Aligns rows in columns. A row with a single cell is free text and does not affect the column widths. */
function columns(rows: readonly (readonly string[])[], rightAligned: readonly number[]): string[] {
  const columnWidth = (column: number) =>
    Math.max(...rows.map((row) => (row.length > 1 ? (row[column]?.length ?? 0) : 0)));
  const padded = (cell: string, column: number) =>
    rightAligned.includes(column)
      ? cell.padStart(columnWidth(column))
      : cell.padEnd(columnWidth(column));
  return rows.map((row) => row.map(padded).join("  ").trimEnd());
}
