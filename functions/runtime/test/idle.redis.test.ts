import { createHash } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, describe, it } from "vitest";
import {
  type ObservedStack,
  startObservedStack,
} from "../../../local/testing/processes/observed-stack.ts";
import type { Observation } from "./observed-worker.ts";

const KEY = "key";
const MINUTE_MS = 60_000;
const DAY_MS = 24 * 60 * MINUTE_MS;

/** Four hours with one operation of each pattern every ten minutes; writes and reads take turns. */
const TURNS = 24;

/** The daily budget for such use: Redis commands, SQL statements, and the written rows and calls of Durable Objects. */
const DAY_MAX = { commands: 12_000, statements: 288, rows: 1_000, calls: 1_300 };

let stack: ObservedStack;

beforeAll(async () => {
  const sha256 = createHash("sha256").update(KEY).digest("hex");
  const key = {
    id: "test",
    sha256,
    tenant: "test",
    scopes: ["read", "write", "admin", "operator"],
  };
  stack = await startObservedStack({
    entry: new URL("./observed-worker.ts", import.meta.url),
    bindings: {
      INSTANCE: "rest",
      API_KEYS: JSON.stringify([key]),
      SESSION_SECRETS: JSON.stringify({ one: "s".repeat(32) }),
    },
    objects: {
      LOCK_SERVER: "LockServer",
      METRICS_HUB: "MetricsHub",
      QUORUM_KEEPER: "QuorumKeeper",
      RING_COORDINATOR: "RingCoordinator",
      SHARD_DIRECTORY: "ShardDirectory",
      SSTABLE_STORE: "SstableStore",
      STREAM_MONITOR: "StreamMonitor",
    },
  });
  await prepare();
});

afterAll(() => stack?.stop());

interface Sent {
  /** A string is sent as it is, and anything else as JSON. */
  readonly body?: unknown;
  readonly headers?: Readonly<Record<string, string>>;
}

async function call(method: string, path: string, { body, headers = {} }: Sent = {}) {
  const isText = typeof body === "string";
  const reply = await fetch(`${stack.url}/${path}`, {
    method,
    headers: {
      Authorization: `Bearer ${KEY}`,
      "Kv-Deadline-Ms": "10000",
      ...(body === undefined ? {} : { "Content-Type": isText ? "text/plain" : "application/json" }),
      ...headers,
    },
    ...(body === undefined ? {} : { body: isText ? body : JSON.stringify(body) }),
  });
  const text = await reply.text();
  if (!reply.ok && reply.status !== 404)
    throw new Error(`${method} ${path}: ${reply.status} ${text}`);
  return { text, headers: reply.headers, json: () => JSON.parse(text) };
}

let cookie = "";

/** One write of each pattern. */
const WRITES: Uses = {
  "bloom-sstable": () => call("PUT", "bloom-sstable/stores/plants/keys/oak", { body: "tall" }),
  "cache-aside": () => call("PUT", "cache-aside/items/book", { body: { title: "Dune" } }),
  "coordinator-ring": () => call("PUT", "coordinator-ring/keys/color", { body: "red" }),
  async "distributed-lock"() {
    const lock = "distributed-lock/garden/locks/hose";
    const held = await call("POST", `${lock}/acquire`, { body: { owner: "ann", ttlMs: 60_000 } });
    await call("POST", `${lock}/release`, { body: { lease: held.json().lease } });
  },
  leaderboard: () =>
    call("POST", "leaderboard/boards/demo/scores", { body: { member: "ann", score: 1_200 } }),
  "line-streams": () => call("POST", "line-streams/topics/demo/messages", { body: { payload: 1 } }),
  "quorum-consistency": () => call("PUT", "quorum-consistency/keys/greeting", { body: "hello" }),
  "rate-limiting": () =>
    call("POST", "rate-limiting/policies/demo/check", { body: { key: "ann" } }),
  async "session-store"() {
    const begun = await call("POST", "session-store/sessions", { body: { userId: "ann" } });
    cookie = begun.headers.get("Set-Cookie")?.split(";")[0] ?? "";
  },
  "sharding-replica": () => call("PUT", "sharding-replica/keys/greeting", { body: "hello" }),
};

/** One read of each pattern. */
const READS: Uses = {
  "bloom-sstable": () => call("GET", "bloom-sstable/stores/plants/keys/oak"),
  "cache-aside": () => call("GET", "cache-aside/items/book"),
  "coordinator-ring": () => call("GET", "coordinator-ring/keys/color"),
  "distributed-lock": () => call("GET", "distributed-lock/garden/locks/hose"),
  leaderboard: () => call("GET", "leaderboard/boards/demo/top"),
  async "line-streams"() {
    const group = "line-streams/topics/demo/groups/mails";
    const { messages } = (
      await call("POST", `${group}/poll`, { body: { consumer: "ann", max: 10, waitMs: 0 } })
    ).json();
    const receipts = messages.map(({ receipt }: { receipt: string }) => receipt);
    if (receipts.length > 0) await call("POST", `${group}/ack`, { body: { receipts } });
  },
  "quorum-consistency": () => call("GET", "quorum-consistency/keys/greeting"),
  "rate-limiting": () => call("GET", "rate-limiting/policies/demo/keys/ann"),
  "session-store": () => call("GET", "session-store/session", { headers: { Cookie: cookie } }),
  "sharding-replica": () => call("GET", "sharding-replica/keys/greeting"),
};

type Uses = Readonly<Record<string, () => Promise<unknown>>>;

async function prepare(): Promise<void> {
  const board = { order: "desc", mode: "best", tie: "earliest", windows: ["daily"] };
  await call("PUT", "leaderboard/boards/demo", { body: board });
  const policy = { algorithm: "gcra", limit: 1_000, windowMs: 3_600_000, onError: "closed" };
  await call("PUT", "rate-limiting/policies/demo", { body: policy });
  const group = { from: "earliest", visibilityMs: 30_000, maxDeliveries: 3 };
  await call("PUT", "line-streams/topics/demo/groups/mails", { body: group });
}

/** Leaves work that outlasts its caller: an expiring value, a lease, and unacknowledged, old and delayed messages. */
async function leaveWork(): Promise<void> {
  for (const path of [
    "bloom-sstable/stores/plants/keys/oak",
    "cache-aside/items/book",
    "coordinator-ring/keys/color",
    "quorum-consistency/keys/greeting",
    "sharding-replica/keys/greeting",
  ]) {
    await call("DELETE", path);
  }
  await call("PUT", "quorum-consistency/keys/code?ttlMs=3600000", { body: "1" });
  await call("PUT", "sharding-replica/keys/code?ttlMs=60000", { body: "4711" });
  const lease = { owner: "ann", ttlMs: 60_000 };
  await call("POST", "distributed-lock/garden/locks/spade/acquire", { body: lease });
  await WRITES["line-streams"]?.();
  const poll = { consumer: "bob", max: 1, waitMs: 0 };
  await call("POST", "line-streams/topics/demo/groups/mails/poll", { body: poll });
  const old = { partitions: 2, retentionMs: 3_600_000 };
  await call("PUT", "line-streams/topics/old", { body: old });
  await call("POST", "line-streams/topics/old/messages", { body: { payload: 1 } });
  const later = { payload: 1, delayMs: 3_600_000 };
  for (const topic of ["demo", "old"]) {
    await call("POST", `line-streams/topics/${topic}/messages`, { body: later });
  }
}

const observe = async (work = ""): Promise<Observation> =>
  (await call("POST", `observed${work}`)).json();

/** Waits until due alarms have run and all background work has finished. */
async function quiet(): Promise<Observation> {
  for (;;) {
    const seen = await observe();
    if (seen.running === 0 && seen.alarms.every(({ inMs }) => inMs > 0)) return seen;
    await sleep(10);
  }
}

async function pass(ms: number): Promise<Observation> {
  await stack.pass(ms);
  await observe(`/pass/${ms}`);
  return await quiet();
}

/** Lets time pass until no object has an alarm. Returns those that still have one after `untilMs`. */
async function settle(untilMs: number): Promise<Observation["alarms"]> {
  let { alarms } = await quiet();
  for (let passedMs = 0; alarms.length > 0 && passedMs < untilMs;) {
    const nextMs = Math.max(1_000, Math.ceil(Math.min(...alarms.map(({ inMs }) => inMs))));
    passedMs += nextMs;
    alarms = (await pass(nextMs)).alarms;
  }
  return alarms;
}

/** What was added to each count since an earlier reading. */
function since(
  counts: Readonly<Record<string, number>>,
  earlier: Readonly<Record<string, number>>,
): Record<string, number> {
  const added = Object.entries(counts).map(
    ([name, count]) => [name, count - (earlier[name] ?? 0)] as const,
  );
  return Object.fromEntries(added.filter(([, count]) => count > 0));
}

function add(total: Record<string, number>, more: Readonly<Record<string, number>>): void {
  for (const [name, count] of Object.entries(more)) total[name] = (total[name] ?? 0) + count;
}

/** The total counts of these rounds, scaled to a whole day. */
function aDay(counts: Readonly<Record<string, number>>): number {
  const sum = Object.values(counts).reduce((total, count) => total + count, 0);
  return (sum * DAY_MS) / (TURNS * 10 * MINUTE_MS);
}

describe("a deployment with data in every pattern", () => {
  it("does nothing while idle", async ({ expect }) => {
    for (const use of [...Object.values(WRITES), ...Object.values(READS)]) await use();
    await leaveWork();
    expect(await settle(7 * DAY_MS)).toEqual([]);
    const [costs, { rows, calls }] = [await stack.costs(), await quiet()];
    for (let minutes = 0; minutes < 3; minutes += 1) {
      await observe("/tick");
      await pass(MINUTE_MS);
    }
    expect(await pass(DAY_MS)).toEqual({ alarms: [], running: 0, rows, calls });
    expect(await stack.costs()).toEqual(costs);
  });

  it("costs no more than its operations for a day of light use", async ({ expect }) => {
    const used: Record<string, number> = {};
    const between: Record<string, number> = {};
    let first: Observation | null = null;
    for (let turn = 0; turn < TURNS + 2; turn += 1) {
      // The first two turns fill caches and load scripts.
      if (turn === 2) first = await quiet();
      const before = await stack.costs();
      await Promise.all(Object.values(turn % 2 === 0 ? WRITES : READS).map((use) => use()));
      await quiet();
      const after = await stack.costs();
      await observe("/evict");
      await pass(10 * MINUTE_MS);
      if (turn < 2) continue;
      add(used, since(after, before));
      add(between, since(await stack.costs(), after));
    }
    const { rows, calls } = await quiet();
    const { statements = 0, ...commands } = used;
    const day = {
      commands: aDay(commands),
      statements: aDay({ statements }),
      rows: aDay(since(rows, first?.rows ?? {})),
      calls: aDay(since(calls, first?.calls ?? {})),
    };
    // After each poll, the topic's monitor checks once whether its consumer has died. It trims once an hour.
    const { xinfo, xlen, xtrim, ...others } = between;
    expect(others).toEqual({ hgetall: TURNS + 4, evalsha: 4, time: 4, xrange: 16 });
    // These depend on the partitions that the messages happened to go to.
    expect(Math.max(xinfo ?? 0, xlen ?? 0, xtrim ?? 0)).toBeLessThanOrEqual(TURNS / 2);
    for (const [name, most] of Object.entries(DAY_MAX)) {
      expect(day[name as keyof typeof day], name).toBeLessThanOrEqual(most);
    }
  });
});
