/**
 * @module
 * `node local/build/costs/idle.ts` measures the cost of an idle deployment: one subscription and one polled topic without
 * messages, and a health check each minute. The Worker, Redis and Postgres run on this machine.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { createClient } from "../../../shared/client/index.ts";
import { NEON, OBJECT_TIME, PRICES } from "../../cli/costs/prices.ts";
import { readCommandLine } from "../../command-support/command-line.ts";
import { API_KEY, type MeteredWorker, startMeteredWorker } from "./counted-worker.ts";
import { type ObjectTimes, TIMES_PATH } from "./object-time.ts";

const MINUTE_MS = 60_000;
const MINUTES_A_MONTH = 30 * 24 * 60;
const IDLE_CLIENTS = ["subscription", "poll", "health"];

const { options } = readCommandLine({
  usage: "node local/build/costs/idle.ts",
  summary:
    "Keeps an idle subscription and an idle polled topic open, calls /health/ready every minute, and prints what that costs.",
  options: {
    minutes: { kind: "number", value: "N", default: 10, range: [1, 1_440], help: "how long" },
    only: {
      kind: "text",
      value: "WHAT",
      help: `only one of ${IDLE_CLIENTS.join(", ")}`,
      problem: (value) =>
        IDLE_CLIENTS.includes(value) ? null : `takes ${IDLE_CLIENTS.join(", ")}`,
    },
    port: { kind: "number", value: "N", help: "port of the Worker (default: a free one)" },
    data: { kind: "text", value: "DIR", help: "parent of the temporary folder" },
  },
  more: "Redis and Postgres use free ports. Consumer startup is counted too, so a short run costs more per minute.",
});

const stop = new AbortController();
const { signal } = stop;
for (const name of ["SIGINT", "SIGTERM"]) process.on(name, () => stop.abort());
const worker = await startMeteredWorker(1, {
  port: options.port,
  parentDir: options.data,
  isTimed: true,
});
let workerRequests = 0;
const countedFetch: typeof fetch = (...request) => {
  workerRequests += 1;
  return fetch(...request);
};
const kv = createClient({ url: worker.url, key: API_KEY, fetch: countedFetch });
try {
  await measure();
} finally {
  stop.abort();
  await worker.stop();
}

async function measure(): Promise<void> {
  for (const topic of ["subscribed", "polled"]) {
    await kv.request("PUT /line-streams/topics/{topic}", {
      path: { topic },
      body: { partitions: 4 },
    });
    await kv.request("PUT /line-streams/topics/{topic}/groups/{group}", {
      path: { topic, group: "idle" },
      body: { from: "earliest", visibilityMs: 30_000, maxDeliveries: 5 },
    });
  }
  const before = await readCounts(worker);
  const startedAtMs = performance.now();
  const idleClients = Object.entries({ subscription: subscribe, poll, health: checkHealth })
    .filter(([name]) => options.only === null || options.only === name)
    .map(([, wait]) => wait());
  process.stderr.write(`Waiting for ${options.minutes} minutes. Press Ctrl-C to stop early.\n`);
  const { sleepsAfterMinutes } = NEON;
  let awakeMinutes = 0;
  const watch = async () => {
    let [statements, awakeUntil] = [before.sqlStatements, 0];
    for (let minute = 0; minute < options.minutes && !signal.aborted; minute += 1) {
      await pause(startedAtMs + (minute + 1) * MINUTE_MS - performance.now());
      const { sqlStatements } = await worker.counts();
      if (sqlStatements > statements) awakeUntil = minute + sleepsAfterMinutes;
      if (minute < awakeUntil) awakeMinutes += 1;
      statements = sqlStatements;
    }
  };
  // Stop measuring if a consumer fails, because the result would be misleadingly cheap.
  await Promise.race([watch(), Promise.all(idleClients)]);
  const after = await readCounts(worker);
  const minutes = (performance.now() - startedAtMs) / MINUTE_MS;
  stop.abort();
  await Promise.allSettled(idleClients);

  const usageDelta = (name: keyof typeof after) => after[name] - before[name];
  const { perMillionGbSeconds, gb } = OBJECT_TIME;
  const rows: Row[] = [
    ...PRICES.map(
      ({ name, count, perMillion }): Row => [name, usageDelta(count), perMillion / 1e6],
    ),
    ["Durable Object seconds", usageDelta("objectMs") / 1_000, (gb * perMillionGbSeconds) / 1e6],
    ["Durable Object starts", usageDelta("objectStarts"), 0],
    ["Postgres statements", usageDelta("sqlStatements"), 0],
    ["minutes in which Postgres is awake", awakeMinutes, NEON.perHour / 60],
  ];
  process.stdout.write(formatTable(rows, minutes));
}

type Row = readonly [name: string, count: number, dollarsEach: number];

function formatTable(rows: readonly Row[], minutes: number): string {
  const perMonth = (count: number) => (count / minutes) * MINUTES_A_MONTH;
  const formatCount = (count: number) => count.toLocaleString("en", { maximumFractionDigits: 2 });
  const sum = rows.reduce((all, [, count, dollarsEach]) => all + perMonth(count) * dollarsEach, 0);
  const lines = [
    ["", `in ${formatCount(minutes)} minutes`, "a minute", "a month", "beyond a plan, that costs"],
    Array(5).fill("---"),
    ...rows.map(([name, count, dollarsEach]) => [
      name,
      ...[count, count / minutes, Math.round(perMonth(count))].map(formatCount),
      `$${(perMonth(count) * dollarsEach).toFixed(2)}`,
    ]),
    ["together", "", "", "", `$${sum.toFixed(2)}`],
  ];
  return lines.map((cells) => `| ${cells.join(" | ")} |\n`).join("");
}

async function readCounts({ url, counts }: MeteredWorker) {
  const times = (await (await fetch(`${url}${TIMES_PATH}`)).json()) as ObjectTimes;
  return { ...(await counts()), ...times, workerRequests };
}

/** Subscribes like a browser, reconnecting whenever the stream ends. */
async function subscribe(): Promise<void> {
  while (!signal.aborted) {
    const path = "/line-streams/topics/subscribed/groups/idle/subscribe?consumer=page";
    await get(path);
  }
}

async function poll(): Promise<void> {
  const onError = (error: unknown) => {
    throw error;
  };
  await kv
    .topic("polled")
    .group("idle")
    .consume(async () => {}, { signal, onError });
}

async function checkHealth(): Promise<void> {
  while (!signal.aborted) await Promise.all([get("/health/ready"), pause(MINUTE_MS)]);
}

/** Sends a GET request and reads the whole response. */
async function get(path: string): Promise<void> {
  try {
    const headers = { Authorization: `Bearer ${API_KEY}` };
    const response = await countedFetch(`${worker.url}${path}`, { headers, signal });
    const text = await response.text();
    if (!response.ok) throw new Error(`GET ${path} answered ${response.status}: ${text}`);
  } catch (error) {
    if (!signal.aborted) throw error;
  }
}

async function pause(ms: number): Promise<void> {
  await sleep(ms, null, { signal }).catch(() => {});
}
