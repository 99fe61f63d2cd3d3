/** Runs seeded mixes of batches and faults, and compares the topics with the batches that were applied. */
import { describe, inject, it } from "vitest";
import { useStarted } from "../../../../local/testing/stores/use-test-stores.ts";
import { KvError } from "../../../../shared/client/index.ts";
import { seededRandom } from "../../../../shared/kernel/seeded-random.ts";
import { numbers, startApp, uniqueName } from "./fixture.ts";

const STEPS = 100;
const TENANTS = ["main", "acme"];
const KEYS = ["a", "b"];
const CRASH_POINTS = ["before-commit", "after-commit", "on-disk"] as const;
const FULL_LENGTH = 6;
/** With their plain and delayed messages, these are more sends than one alarm can make. */
const TOPIC_COUNT = 6;
/** Every delayed message is overdue when it leaves, which gives it the best chance to overtake. */
const OVERDUE_AT_MS = Date.now();
const POLL = "POST /line-streams/topics/{topic}/groups/{group}/poll";
const ACK = "POST /line-streams/topics/{topic}/groups/{group}/ack";

const app = useStarted(
  () => startApp({ redis: inject("redis") }),
  (started) => started.stop(),
);

interface Payload {
  /** The tenant, topic, store and key, within which the order is guaranteed. */
  readonly line: string;
  readonly number: number;
  readonly isDelayed: boolean;
}

type Lines = Record<string, Payload[]>;

type Store = { readonly tenant: string } & ReturnType<typeof app.openStore>;

/** Opens the store with a client that loses its first response, and therefore retries. */
function losingFirstResponse({ tenant, path }: Store): Store["db"] {
  let responses = 0;
  const lossyFetch = async (...args: Parameters<typeof fetch>) => {
    const response = await fetch(...args);
    responses += 1;
    if (responses > 1) return response;
    await response.text();
    throw new TypeError("fetch failed");
  };
  return app.client({ tenant, fetch: lossyFetch }).store(path.store);
}

class History {
  readonly expected: Lines = {};
  readonly received: Lines = {};
  readonly #random: () => number;
  readonly #fullTopic = uniqueName("full");
  readonly #topics = [...numbers(TOPIC_COUNT - 1).map(() => uniqueName()), this.#fullTopic];
  readonly #stores = [...TENANTS, "main"].map((tenant) => ({
    tenant,
    ...app.openStore("store", tenant),
  }));
  readonly #retries: (() => Promise<unknown>)[] = [];
  #number = 0;

  constructor(seed: number) {
    this.#random = seededRandom(seed);
  }

  #pick<Item>(items: readonly Item[]): Item {
    return items[Math.floor(this.#random() * items.length)] as Item;
  }

  async createTopics(): Promise<void> {
    for (const tenant of TENANTS) {
      for (const topic of this.#topics) {
        const definition = topic === this.#fullTopic ? { maxLength: FULL_LENGTH } : {};
        await app
          .client({ tenant })
          .topic(topic, { partitions: 1, ...definition })
          .group("g", {})
          .waiting();
      }
    }
  }

  async step(): Promise<void> {
    const store = this.#pick(this.#stores);
    const topic = this.#pick(this.#topics);
    const batch = () => this.#batch(store);
    const together = () => this.batchTogether(store);
    await this.#pick([
      ...numbers(4).map(() => batch),
      together,
      () => this.#batch(store, losingFirstResponse(store)),
      () => store.crashInBatch(this.#pick(CRASH_POINTS)).then(batch),
      () => store.crashInBatch(this.#pick(CRASH_POINTS)).then(together),
      () => this.#pick([batch, ...this.#retries])(),
      () => app.control("failSends", topic, this.#pick(["lost", "hold-before", "hold-after"])),
      () => app.control("failSends", topic, null),
      () => app.control("failRedis", this.#pick([{ loses: 1 }, { rejects: 1 }])).then(batch),
      async () => {
        for (const each of this.#topics) await app.control("failSends", each, "lost");
        await batch();
        await app.settle();
        for (const each of this.#topics) await app.control("failSends", each, null);
      },
      () => this.#outage(store),
      store.crash,
      store.ring,
      () => this.#consume(store.tenant, topic),
      async () => {
        await store.kv.request("POST /bloom-sstable/stores/{store}/compact", {
          path: store.path,
          body: {},
        });
        await store.ring();
      },
    ])();
    await app.settle();
    await app.control("failRedis", {});
  }

  /** Every topic gets a backlog while Redis is down. Time passes, and the store is evicted. */
  async #outage(store: Store): Promise<void> {
    await app.control("failRedis", { rejects: 1e9 });
    await this.#batch(store, store.db, this.#newBatch(store, uniqueName(), 8 * TOPIC_COUNT));
    await app.settle();
    await app.control("pass", this.#pick([10_000, 1_800_000]));
    await store.ring();
    await store.crash();
    await app.control("failRedis", {});
  }

  /** After a last outage, only alarms and consumers run. Returns how many messages each store still has. */
  async finish(): Promise<unknown[]> {
    for (const topic of this.#topics) await app.control("failSends", topic, null);
    for (const store of this.#stores) await this.#outage(store);
    for (let rounds = 0, isBusy = true; isBusy && rounds < 200; rounds += 1) {
      isBusy = false;
      for (const store of this.#stores) isBusy = (await store.ring()) || isBusy;
      for (const tenant of TENANTS) await this.#consume(tenant, this.#fullTopic);
    }
    for (const tenant of TENANTS)
      for (const topic of this.#topics) await this.#consume(tenant, topic);
    const counts = this.#stores.map((store) => store.sql("SELECT count(*) FROM outbox"));
    return (await Promise.all(counts)).flat(2);
  }

  /** Batches that share a commit. They compete for two keys, so that some are rejected. */
  async batchTogether(store = this.#pick(this.#stores)): Promise<void> {
    const keys = [uniqueName(), uniqueName()];
    const batches = [0, 0, 1, 1, 0].map((at) => this.#newBatch(store, keys[at]));
    const outcomes = await store.batchTogether(batches);
    const applied = batches.flatMap((batch, at) => {
      const outcome = outcomes[at];
      if (outcome && "version" in outcome) return [{ batch, version: Number(outcome.version) }];
      if (outcome?.code !== "precondition_failed") throw new Error(outcome?.code);
      return [];
    });
    for (const { batch } of applied.sort((a, b) => a.version - b.version)) this.#expect(batch);
  }

  #newBatch(
    { tenant, path }: Store,
    rowKey = `key-${this.#pick(numbers(12))}`,
    count = this.#pick([1, 3, 6]),
  ) {
    const send = numbers(count).map(() => {
      const [topic, key] = [this.#pick(this.#topics), this.#pick(KEYS)];
      this.#number += 1;
      const [line, isDelayed] = [`${tenant} ${topic} ${path.store} ${key}`, this.#random() < 0.3];
      const payload = { line, number: this.#number, isDelayed };
      return { topic, key, payload, ...(isDelayed && { deliverAt: OVERDUE_AT_MS }) };
    });
    const ttlMs = this.#pick([undefined, 1_000, 600_000]);
    const operations = [{ put: { key: rowKey, value: 1, ttlMs, ifAbsent: true } }];
    return { operations, send, idempotencyKey: `batch-${this.#number}` };
  }

  #expect({ send }: { readonly send: readonly { readonly payload: Payload }[] }): void {
    for (const { payload } of send) add(this.expected, payload.line, payload);
  }

  async #batch(store: Store, db = store.db, batch = this.#newBatch(store)): Promise<void> {
    const { operations, ...options } = batch;
    const run = () => db.batch(operations, options);
    try {
      await run();
    } catch (error) {
      if (error instanceof KvError && error.code === "precondition_failed") return;
      throw error;
    }
    this.#retries.push(run);
    this.#expect(options);
  }

  async #consume(tenant: string, topic: string): Promise<void> {
    const kv = app.client({ tenant });
    const path = { topic, group: "g" };
    for (;;) {
      const { data, error } = await kv.request(POLL, {
        path,
        body: { consumer: "c", max: 100, waitMs: 0 },
      });
      if (error) throw new Error(error.code);
      if (data.messages.length === 0) return;
      for (const message of data.messages) {
        const payload = message.payload as Payload;
        add(
          this.received,
          `${tenant} ${topic} ${payload.line.split(" ")[2]} ${message.key}`,
          payload,
        );
      }
      await kv.request(ACK, {
        path,
        body: { receipts: data.messages.map(({ receipt }) => receipt) },
      });
    }
  }
}

function add(lines: Lines, line: string, payload: Payload): void {
  lines[line] = [...(lines[line] ?? []), payload];
}

/** A plain message may overtake a delayed one, so each kind has its own order. */
function byKind(lines: Lines) {
  const numbersOf = (payloads: Payload[], isDelayed: boolean) =>
    payloads.filter((payload) => payload.isDelayed === isDelayed).map(({ number }) => number);
  return Object.fromEntries(
    Object.entries(lines).map(([line, payloads]) => [
      line,
      { plain: numbersOf(payloads, false), delayed: numbersOf(payloads, true) },
    ]),
  );
}

/** Lists the messages that were committed before a delayed one, but received after it. */
function findOvertaken({ expected, received }: History) {
  return Object.entries(expected).flatMap(([line, committed]) => {
    const placeOf = (payload: Payload) =>
      received[line]?.findIndex(({ number }) => number === payload.number) ?? -1;
    return committed.flatMap((later, at) =>
      committed
        .slice(0, at)
        .filter((earlier) => later.isDelayed && placeOf(earlier) > placeOf(later))
        .map((earlier) => `${later.number} overtook ${earlier.number}`),
    );
  });
}

describe("a history of sending batches and faults", () => {
  it.for([0, 1])(
    "delivers the applied batches' messages once and in order, and no others (%i)",
    async (run, { expect }) => {
      const history = new History(inject("propertySeed") + run);
      await history.createTopics();
      const mixedCommits = await app.control<number>("mixedCommits");
      await history.batchTogether();
      expect(await app.control("mixedCommits")).toBeGreaterThan(mixedCommits);
      for (const _ of numbers(STEPS)) await history.step();
      expect(await history.finish(), "unsent messages").toEqual([0, 0, 0]);
      const committed = Object.values(history.expected).flat();
      expect(committed.filter(({ isDelayed }) => isDelayed).length).toBeGreaterThan(20);
      expect(byKind(history.received)).toEqual(byKind(history.expected));
      expect(findOvertaken(history)).toEqual([]);
    },
  );
});
