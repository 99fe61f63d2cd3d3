/**
 * @module
 * Concurrent transactions through both doors, while requests and responses are lost and the store restarts.
 *
 * Each attempt that writes also puts a marker, whose version is its place in the store's order of commits. The history is
 * serializable if replaying the commits in that order explains every read, also those of attempts that did not commit.
 */
import { evictDurableObject } from "cloudflare:test";
import { env } from "cloudflare:workers";
import { expect, inject, it } from "vitest";
import type { Fetch } from "../../../../shared/client/platform/abortable.ts";
import { seededRandom } from "../../../../shared/kernel/seeded-random.ts";
import { KvError, type Store, type Transaction } from "../../index.ts";
import { all, clientOf, intercepted, newName, TRANSPORTS } from "../transports.ts";

const CALLERS = 6;
const TRANSACTIONS_PER_CALLER = 20;
const LOSS_RATE = 0.05;
const COMMIT_LOSS_RATE = 0.25;
/** At most one key of a pair may exist. Two claims of an empty pair write different keys, which is write skew. */
const PAIRS = [
  ["a", "b"],
  ["c", "d"],
] as const;
const KEYS = PAIRS.flat();
const KINDS = ["claim", "claim", "claim", "release", "release", "move", "audit", "throw"] as const;

type State = Readonly<Record<string, string | null>>;
type Outcome = "returned" | "not_applied" | "unknown";

interface Attempt {
  readonly id: string;
  readonly reads: Record<string, string | null>;
  readonly writes: Record<string, string | null>;
  /** The commits that had been acknowledged when it began. */
  readonly after: readonly string[];
}

interface Call {
  readonly attempts: readonly Attempt[];
  readonly outcome: Outcome;
}

const pick = <Item>(items: readonly Item[], random: () => number) =>
  items[Math.floor(random() * items.length)] as Item;

/** Returns a transaction's function. It reads one key at a time, so that commits can come in between. */
function plan(random: () => number) {
  const kind = pick(KINDS, random);
  const [first, second] = pick(PAIRS, random);
  const [mine, other] = random() < 0.5 ? [first, second] : [second, first];
  return async (tx: Transaction, { id, reads, writes }: Attempt) => {
    for (const key of kind === "audit" ? KEYS : [mine, other]) {
      // A function that hides the restart must gain nothing from it.
      const value = await tx.get<string>(key).catch(() => undefined);
      if (value === undefined) return;
      reads[key] = value;
    }
    const isTaken = (reads[mine] ?? reads[other]) !== null;
    if (kind === "claim" || kind === "throw") Object.assign(writes, !isTaken && { [mine]: id });
    if (kind === "release" && isTaken) Object.assign(writes, { [mine]: null, [other]: null });
    if (kind === "move" && isTaken) Object.assign(writes, { [mine]: id, [other]: null });
    for (const [key, value] of Object.entries(writes)) {
      if (value === null) tx.delete(key);
      else tx.set(key, value);
    }
    if (Object.keys(writes).length > 0) {
      tx.set(`marker:${id}`, true);
      tx.increment("commits");
    }
    if (kind === "throw") throw new RangeError("Rolled back");
  };
}

async function play(seed: number) {
  const name = newName();
  const chance = seededRandom(seed);
  const faults = { lostCommits: 0, restarts: 0 };
  const lossyStore = intercepted(async (method, send) => {
    const result = await send(method);
    const isCommit = method === "applyBatch";
    if (chance() >= (isCommit ? COMMIT_LOSS_RATE : LOSS_RATE)) return result;
    if (isCommit) faults.lostCommits += 1;
    throw Object.assign(new Error("Network connection lost."), { retryable: true });
  });
  const lossyLink =
    (deliver: Fetch): Fetch =>
    async (url, init) => {
      const draw = chance();
      if (draw >= LOSS_RATE) return await deliver(url, init);
      if (draw < LOSS_RATE / 2) await deliver(url, init);
      throw new TypeError("fetch failed");
    };
  const doors = [TRANSPORTS["in a Worker"](lossyStore), clientOf(lossyStore, lossyLink)];
  const calls: Call[] = [];
  const acknowledged: string[] = [];
  const runCaller = async (caller: number) => {
    const random = seededRandom(seed * 100 + caller);
    const store = doors[caller % doors.length]?.store(name) as Store;
    for (let count = 0; count < TRANSACTIONS_PER_CALLER; count += 1) {
      const [work, attempts] = [plan(random), [] as Attempt[]];
      const outcome = await store
        .transaction(async (tx) => {
          const id = `${caller}.${count}.${attempts.length}`;
          const attempt = { id, reads: {}, writes: {}, after: [...acknowledged] };
          attempts.push(attempt);
          await work(tx, attempt);
          return attempt;
        })
        .then((attempt): Outcome => {
          if (Object.keys(attempt.writes).length > 0) acknowledged.push(attempt.id);
          return "returned";
        }, outcomeOf);
      calls.push({ attempts, outcome });
      if (count % 10 !== caller) continue;
      const stub = env.SSTABLE_STORE.getByName(`${env.INSTANCE}/test/${name}`);
      // It rejects if the object is not running, as just after another restart.
      faults.restarts += await evictDurableObject(stub).then(
        () => 1,
        () => 0,
      );
    }
  };
  await Promise.all(Array.from({ length: CALLERS }, (_, caller) => runCaller(caller)));
  return { calls, faults, store: TRANSPORTS["in a Worker"]().store(name) };
}

function outcomeOf(error: unknown): Outcome {
  if (error instanceof RangeError) return "not_applied";
  if (!(error instanceof KvError) || error.status === 400 || error.status === 500) throw error;
  return error.outcome === "unknown" ? "unknown" : "not_applied";
}

const agrees = (reads: State, state: State) =>
  Object.entries(reads).every(([key, value]) => (state[key] ?? null) === value);

/** Returns what no serial order explains. */
async function findAnomalies(calls: readonly Call[], store: Store): Promise<string[]> {
  const order = (await all(store.list({ prefix: "marker:" })))
    .toSorted((a, b) => Number(BigInt(a.version) - BigInt(b.version)))
    .map(({ key }) => key.slice("marker:".length));
  const attempts = new Map(calls.flatMap((call) => call.attempts).map((one) => [one.id, one]));
  const anomalies: string[] = [];
  const states: State[] = [{}];
  let state: State = {};
  for (const id of order) {
    const { reads, writes } = attempts.get(id) as Attempt;
    if (!agrees(reads, state)) anomalies.push(`${id} committed after a stale read`);
    state = { ...state, ...writes };
    states.push(state);
    if (PAIRS.some((pair) => pair.every((key) => state[key])))
      anomalies.push(`write skew by ${id}`);
  }
  for (const { id, reads, after } of attempts.values()) {
    const earliest = Math.max(-1, ...after.map((earlier) => order.indexOf(earlier))) + 1;
    if (!states.slice(earliest).some((one) => agrees(reads, one)))
      anomalies.push(`${id} saw a torn or outdated state`);
  }
  for (const call of calls) {
    for (const attempt of call.attempts) {
      const mayCommit = attempt === call.attempts.at(-1) && Object.keys(attempt.writes).length > 0;
      if (mayCommit && call.outcome === "unknown") continue;
      if (order.includes(attempt.id) !== (mayCommit && call.outcome === "returned"))
        anomalies.push(`${attempt.id} has the wrong outcome`);
    }
  }
  const [commits, ...values] = await store.getMany(["commits", ...KEYS]);
  if (commits !== order.length) anomalies.push(`${order.length} commits counted as ${commits}`);
  if (KEYS.some((key, index) => (state[key] ?? null) !== values[index]))
    anomalies.push("the final state differs");
  return anomalies;
}

const OPTIONS = { timeout: 120_000, tags: ["race"] };

it("the history of transactions is serializable", OPTIONS, async () => {
  const { calls, faults, store } = await play(inject("propertySeed"));
  expect(await findAnomalies(calls, store)).toEqual([]);
  expect(await store.get("commits")).toBeGreaterThan(15);
  expect(calls.filter(({ attempts }) => attempts.length > 1).length).toBeGreaterThan(0);
  expect(Math.min(faults.lostCommits, faults.restarts)).toBeGreaterThan(0);
});
