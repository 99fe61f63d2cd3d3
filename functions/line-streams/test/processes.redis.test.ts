import { type ChildProcess, fork } from "node:child_process";
import { createHash } from "node:crypto";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, describe, it } from "vitest";
import {
  startWorkerProcesses,
  type WorkerProcesses,
} from "../../../local/testing/processes/worker-processes.ts";
import { useTestStores } from "../../../local/testing/stores/use-test-stores.ts";
import { seededRandom } from "../../../shared/kernel/seeded-random.ts";
import { topicKeys } from "../../../shared/protocols/line-streams/keys.ts";
import { type HistoryEvent, violations } from "./history.ts";

/** `STREAM_MESSAGES=100000 npx vitest run functions/line-streams/test/processes` for the long run. */
const MESSAGES = Number(process.env["STREAM_MESSAGES"] ?? 2_000);
/** This only detects a hang, so it leaves room for the other long runs on the same machine. */
const RUN_MS_MAX = 120_000 + MESSAGES * 30;
const KEY = "key";
const TOPIC = "work";
const PARTITIONS = 4;
const KEYS = Math.ceil(MESSAGES / 50);
const MAX_DELIVERIES = 4;
const CONSUMERS = 3;
/**
 * A consumer is killed each time its group has received and settled this many messages, regardless of the machine's
 * speed.
 */
const EVENTS_A_KILL = 500;
const BATCH = 100;
const CONSUMER = join(import.meta.dirname, "../../../local/testing/processes/stream-consumer.ts");

const { redis, direct } = useTestStores("redis");
let workers: WorkerProcesses;

beforeAll(async () => {
  const sha256 = createHash("sha256").update(KEY).digest("hex");
  const apiKeys = [
    { id: "k", sha256, tenant: "t", scopes: ["read", "write", "admin", "operator"] },
  ];
  const bindings = {
    INSTANCE: "i",
    UPSTASH_REDIS_REST_URL: redis.url,
    UPSTASH_REDIS_REST_TOKEN: redis.token,
    API_KEYS: JSON.stringify(apiKeys),
  };
  workers = await startWorkerProcesses(bindings, [{}]);
});

afterAll(() => workers.stop());

async function call(method: string, path: string, body?: object, idempotencyKey?: string) {
  const reply = await fetch(`${workers.urls[0]}/line-streams/topics/${TOPIC}${path}`, {
    method,
    headers: {
      Authorization: `Bearer ${KEY}`,
      "Content-Type": "application/json",
      "Kv-Deadline-Ms": "10000",
      ...(idempotencyKey === undefined ? {} : { "Idempotency-Key": idempotencyKey }),
    },
    ...(body === undefined ? {} : { body: JSON.stringify(body) }),
  });
  const text = await reply.text();
  return { status: reply.status, body: text === "" ? null : JSON.parse(text) };
}

/** Consumers of one group; one of them is killed now and then, and another takes its place. */
function startConsumers(group: string, random: () => number) {
  const events: HistoryEvent[] = [];
  const running: ChildProcess[] = [];
  let started = 0;
  let isOver = false;
  let killed = 0;
  const kill = () => {
    const [victim] = running.splice(Math.floor(random() * running.length), 1);
    victim?.kill("SIGKILL");
    killed += 1;
    start();
  };
  const start = () => {
    started += 1;
    const url = `${workers.urls[0]}/line-streams/topics/${TOPIC}/groups/${group}`;
    const config = { url, key: KEY, consumer: `c${started}` };
    const child = fork(CONSUMER, {
      env: { ...process.env, STREAM_CONSUMER: JSON.stringify(config) },
      stdio: ["ignore", "pipe", "inherit", "ipc"],
    });
    running.push(child);
    if (child.stdout === null) throw new Error("a consumer speaks");
    createInterface({ input: child.stdout }).on("line", (line) => {
      // Ignore a line that a kill has cut off.
      if (!line.endsWith("}")) return;
      events.push(JSON.parse(line));
      if (!isOver && events.length % EVENTS_A_KILL === 0) kill();
    });
  };
  for (let i = 0; i < CONSUMERS; i += 1) start();
  return {
    events,
    killed: () => killed,
    stop() {
      isOver = true;
      for (const child of running) child.kill("SIGKILL");
    },
  };
}

async function produceAll(): Promise<HistoryEvent[]> {
  const random = seededRandom(3);
  const events: HistoryEvent[] = [];
  for (let from = 0; from < MESSAGES; from += BATCH) {
    const messages = Array.from({ length: BATCH }, (_, at) => ({
      key: `k${Math.floor(random() * KEYS)}`,
      payload: `m${from + at}${(from + at) % 250 === 7 ? "!" : ""}`,
    }));
    const startMs = Date.now();
    for (let status = 0; status !== 201;) {
      ({ status } = await call("POST", "/messages", { messages }, `batch-${from}`));
    }
    const span = { startMs, endMs: Date.now() + 1, isAnswered: true };
    for (const message of messages) events.push({ kind: "produced", ...message, ...span });
    await sleep(1);
  }
  return events;
}

interface Standing {
  readonly group: string;
  readonly lag: number;
  readonly pending: number;
}

async function isQuiet(): Promise<boolean> {
  const { status, body } = await call("GET", "/stats");
  if (status !== 200) return false;
  return body.groups.every(({ lag, pending }: Standing) => lag === 0 && pending === 0);
}

async function lettersOf(group: string) {
  const found: { payload: string; deliveries: number }[] = [];
  for (let cursor = ""; ;) {
    const { body } = await call("GET", `/groups/${group}/dead-letters${cursor}`);
    found.push(...body.deadLetters);
    if (body.cursor === null) return found;
    cursor = `?cursor=${body.cursor}`;
  }
}

async function storedPayloads(): Promise<string[]> {
  const keys = topicKeys({ instance: "i", tenant: "t" }, TOPIC);
  const payloads: string[] = [];
  for (let partition = 0; partition < PARTITIONS; partition += 1) {
    const entries = await direct.xrange(keys.stream(partition), "-", "+");
    for (const [, fields] of entries) payloads.push(JSON.parse(fields[1] ?? "null"));
  }
  return payloads;
}

/** Drops the entry logged before a request if its response was logged too. */
function answered(events: readonly HistoryEvent[]): HistoryEvent[] {
  const settlings = events.filter((event) => event.kind === "settled");
  const known = new Set(
    settlings
      .filter(({ status }) => status !== null)
      .map(({ what, receipt }) => `${what} ${receipt}`),
  );
  return events.filter(
    (event) =>
      event.kind !== "settled" ||
      event.status !== null ||
      !known.has(`${event.what} ${event.receipt}`),
  );
}

describe("consumer processes that are killed at random, over a network that loses responses", {
  tags: "race",
}, () => {
  it(
    `receive each of ${MESSAGES} messages, in order in an ordered group`,
    async ({ expect }) => {
      await call("PUT", "", { partitions: PARTITIONS });
      const definition = { from: "earliest", visibilityMs: 1_000, maxDeliveries: MAX_DELIVERIES };
      const groups = { loose: false, strict: true };
      for (const [group, ordered] of Object.entries(groups)) {
        await call("PUT", `/groups/${group}`, { ...definition, ordered });
      }
      const lost = { target: "main", kind: "drop-response" } as const;
      redis.faults.add({ ...lost, command: "EVALSHA", probability: 0.02, seed: 5 });
      const random = seededRandom(11);
      const consumers = Object.keys(groups).map((group) => {
        return { group, ...startConsumers(group, random) };
      });
      const endsAtMs = Date.now() + RUN_MS_MAX;
      try {
        let isProduced = false;
        const producing = produceAll().finally(() => {
          isProduced = true;
        });
        while (Date.now() < endsAtMs && !(isProduced && (await isQuiet()))) {
          await sleep(250);
        }
        redis.faults.clear();
        for (const { stop } of consumers) stop();
        const stored = await storedPayloads();
        const end = { maxDeliveries: MAX_DELIVERIES, stored, isQuiet: await isQuiet() };
        for (const { group, events: seen, killed } of consumers) {
          const letters = await lettersOf(group);
          const isOrdered = group === "strict";
          const events = [...(await producing), ...answered(seen)];
          const history = { events, isOrdered, letters, ...end };
          expect(violations(history).slice(0, 10), group).toEqual([]);
          expect(end.isQuiet, group).toBe(true);
          expect(letters.filter(({ payload }) => payload.endsWith("!")).length).toBe(
            MESSAGES / 250,
          );
          expect(killed()).toBeGreaterThan(3);
        }
        expect(stored.length).toBe(MESSAGES);
      } finally {
        for (const { stop } of consumers) stop();
      }
    },
    RUN_MS_MAX + 60_000,
  );
});
