/**
 * Sets, moves and cancels timers in seeded mixes with crashes, compactions, losses of Redis, exports and restores, and
 * compares the topics with a model.
 */
import { join } from "node:path";
import { type ExpectStatic, it } from "vitest";
import { exportAll } from "../../../../local/cli/backup/export-all.ts";
import { replaceStores } from "../../../../local/cli/backup/replace-stores.ts";
import { connect } from "../../../../local/cli/backup/target-client.ts";
import { useStarted, useTestStores } from "../../../../local/testing/stores/use-test-stores.ts";
import { createTempDir } from "../../../../local/testing/temp-dir.ts";
import { type DueTimer, KvError, type StoredTimer } from "../../../../shared/client/index.ts";
import { seededRandom } from "../../../../shared/kernel/seeded-random.ts";
import { numbers, startApp, uniqueName } from "./fixture.ts";

const STEPS = 120;
const MINUTE_MS = 60_000;
const DAY_MS = 24 * 60 * MINUTE_MS;
const KEYS = numbers(8).map((at) => `key-${at}`);
const CRASH_POINTS = ["before-commit", "after-commit", "on-disk"] as const;

const stores = useTestStores("redis");
const app = useStarted(
  () => startApp({ redis: stores.redis }),
  (started) => started.stop(),
);

/** Null for a key that has no timer. */
type Model = Map<string, StoredTimer | null>;

const now = () => app.control<number>("now");
const idOf = (key: string, { topic, at }: StoredTimer) => `${topic} ${key} ${at}`;

class History {
  readonly counts = { canceledEarly: 0, delivered: 0, losses: 0, restores: 0 };
  readonly #expect: ExpectStatic;
  readonly #random: () => number;
  /** A tenant of its own keeps other histories out of its backups. */
  readonly #tenant = uniqueName("tenant");
  readonly #store = app.openStore("store", this.#tenant);
  readonly #topics = [uniqueName(), uniqueName()];
  #model: Model = new Map();
  /** The timers that were still set when their time came. */
  readonly #wasDue = new Set<string>();
  #backup: { readonly file: string; readonly model: Model } | null = null;

  constructor(seed: number, expect: ExpectStatic) {
    this.#random = seededRandom(seed);
    this.#expect = expect;
  }

  async step(): Promise<void> {
    const { kv, path, crash } = this.#store;
    const write = () => this.#write();
    await this.#pick<() => Promise<unknown>>([
      ...numbers(10).map(() => write),
      () => this.#store.crashInBatch(this.#pick(CRASH_POINTS)).then(write),
      crash,
      crash,
      () => kv.request("POST /bloom-sstable/stores/{store}/flush", { path }),
      () => kv.request("POST /bloom-sstable/stores/{store}/compact", { path }),
      () => this.#pass(this.#upToMs(40)),
      () => this.#pass(this.#upToMs(10)),
      () => this.#passWithoutRedis(),
      () => this.#loseRedis(),
      () => this.#export(),
      () => this.#restore(),
    ])();
    await app.settle();
  }

  /** Every timer that is still set must arrive, although Redis has lost all that was sent. */
  async finish(): Promise<void> {
    await this.#loseRedis();
    await this.#pass(DAY_MS + MINUTE_MS);
    const received = await this.#receive();
    const missing = this.#timers().filter(({ id }) => !received.has(id));
    this.#expect(missing).toEqual([]);
    const { items } = await this.#store.db.list();
    this.#expect(new Map(items.map(({ key, timer = null }) => [key, timer]))).toEqual(this.#model);
  }

  #pick<Item>(items: readonly Item[]): Item {
    return items[Math.floor(this.#random() * items.length)] as Item;
  }

  #upToMs(minutes: number): number {
    return Math.round(this.#random() * minutes * MINUTE_MS);
  }

  #timers() {
    return [...this.#model].flatMap(([key, timer]) =>
      timer ? { id: idOf(key, timer), at: timer.at } : [],
    );
  }

  /** Applies a change to the store, and then to the model. */
  async #change(apply: () => Promise<unknown>, next: Model): Promise<void> {
    await apply();
    const [before, nowMs] = [this.#timers(), await this.#noteDue()];
    this.#model = next;
    const kept = new Set(this.#timers().map(({ id }) => id));
    this.counts.canceledEarly += before.filter(({ id, at }) => at > nowMs && !kept.has(id)).length;
  }

  async #noteDue(): Promise<number> {
    const nowMs = await now();
    for (const { id, at } of this.#timers()) if (at <= nowMs) this.#wasDue.add(id);
    return nowMs;
  }

  async #write(): Promise<void> {
    const [{ db }, key, next] = [this.#store, this.#pick(KEYS), new Map(this.#model)];
    const at = (await now()) + this.#upToMs(90) - 5 * MINUTE_MS;
    const given = { topic: this.#pick(this.#topics), at };
    const timer = this.#pick([given, given, given, null, undefined]);
    const isDelete = this.#random() < 0.2;
    if (isDelete) next.delete(key);
    else next.set(key, timer === undefined ? (next.get(key) ?? null) : timer);
    const ways: (() => Promise<unknown>)[] = isDelete
      ? [() => db.delete(key), () => db.batch([{ delete: { key } }])]
      : [
          () => db.set(key, 1, { timer }),
          () => db.batch([{ put: { key, value: 1, timer } }]),
          () => db.transaction((tx) => tx.get(key).then(() => tx.set(key, 1, { timer }))),
          ...(timer === undefined ? [() => db.increment(key)] : []),
        ];
    await this.#change(this.#pick(ways), next);
  }

  /** Rings every alarm on the way. */
  async #ringFor(ms: number): Promise<void> {
    const endMs = (await now()) + ms;
    while ((await this.#store.alarmInMs()) <= endMs - (await now())) await this.#store.ring();
    await app.control("pass", Math.max(0, endMs - (await now())));
  }

  /** A timer whose time comes meanwhile must arrive, unless it waits behind a stuck message. */
  async #pass(ms: number): Promise<void> {
    const startMs = await now();
    await this.#ringFor(ms);
    const received = await this.#receive();
    const isMissing = ({ id, at }: { id: string; at: number }) =>
      at > startMs && at < startMs + ms - 2 * MINUTE_MS && !received.has(id);
    this.#expect(this.#timers().filter(isMissing)).toEqual([]);
  }

  async #passWithoutRedis(): Promise<void> {
    for (const topic of this.#topics) await app.control("failSends", topic, "lost");
    await this.#ringFor(3 * MINUTE_MS);
    for (const topic of this.#topics) await app.control("failSends", topic, null);
  }

  async #loseRedis(): Promise<void> {
    await this.#receive();
    await stores.direct.flushall();
    this.counts.losses += 1;
  }

  /** Returns what the topics have, all of which must have been due. */
  async #receive(): Promise<ReadonlySet<string>> {
    await this.#noteDue();
    const received = new Set<string>();
    for (const topic of this.#topics) {
      const payloads = await this.#store.payloads(topic).catch((error: unknown) => {
        if (error instanceof KvError && error.status === 404) return [];
        throw error;
      });
      for (const { key, at } of payloads as DueTimer[]) received.add(idOf(key, { topic, at }));
    }
    this.#expect([...received.difference(this.#wasDue)]).toEqual([]);
    this.counts.delivered += received.size;
    return received;
  }

  #backupOptions(file: string) {
    const hooks = { log() {}, signal: new AbortController().signal };
    const clientOf = connect({ ...hooks, ...app.target, hasResponded: true });
    return {
      ...hooks,
      file,
      copy: "test",
      clientOf: (tenant = this.#tenant) => clientOf(tenant),
      tenants: [this.#tenant],
      patterns: ["bloom-sstable"] as const,
      onProgress() {},
    };
  }

  async #export(): Promise<void> {
    if (this.#model.size === 0) return;
    const file = join(createTempDir(), "backup");
    this.#expect(await exportAll(this.#backupOptions(file))).toMatchObject({ isComplete: true });
    this.#backup = { file, model: this.#model };
  }

  async #restore(): Promise<void> {
    if (this.#backup === null) return await this.#export();
    const { file, model } = this.#backup;
    await this.#change(async () => {
      const result = await replaceStores(this.#backupOptions(file), async () => true);
      this.#expect(result).toMatchObject({ isComplete: true });
    }, model);
    this.counts.restores += 1;
  }
}

it.for([1, 2, 3])(
  "delivers every timer that is due, and none that was canceled in time (seed %i)",
  { timeout: 300_000 },
  async (seed, { expect }) => {
    const history = new History(seed, expect);
    for (const _ of numbers(STEPS)) await history.step();
    await history.finish();
    for (const [name, count] of Object.entries(history.counts))
      expect(count, name).toBeGreaterThan(1);
  },
);
