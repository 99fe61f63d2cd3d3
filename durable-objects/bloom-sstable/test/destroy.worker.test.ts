import { runInDurableObject } from "cloudflare:test";
import { env } from "cloudflare:workers";
import { afterEach, describe, expect, it, vi } from "vitest";
import { claimLinesAbout, spyOnLog } from "../../../local/testing/spy-on-log.ts";
import { seededRandom } from "../../../shared/kernel/seeded-random.ts";
import { objectSql } from "../rows/sql.ts";
import { SstableStore } from "../sstable-store.ts";
import { TestStore } from "./store.ts";

const { TEST_TABLES } = env as unknown as { readonly TEST_TABLES: R2Bucket };
const QUARANTINE_MS = 120_000;
const ALL = { prefix: "", start: "", end: null, limit: 100 };
const REJECTED = { answer: { kind: "destroyed" } };
const WRITTEN = { answer: { kind: "written" } };
const NOTHING = { tables: [], files: 0, isListed: false };

afterEach(() => void vi.restoreAllMocks());

/** Runs instances of the object on real storage, R2 and registry, and lets a test interrupt their calls to those. */
class Fixture {
  readonly storage: DurableObjectStorage;
  /** An hour ahead, so that alarms fire only when the test runs them. */
  nowMs = Date.now() + 3_600_000;
  object: SstableStore;
  /** Called before and after each operation. It may throw or wait. */
  onStep: (step: string) => unknown = () => {};
  readonly #state: DurableObjectState;
  readonly #name: string;

  constructor(state: DurableObjectState, name: string) {
    this.#state = state;
    this.#name = name;
    claimLinesAbout(name);
    this.storage = state.storage;
    vi.spyOn(Date, "now").mockImplementation(() => this.nowMs);
    const deleteAll = this.storage.deleteAll.bind(this.storage);
    // There is no step after it, because it is committed together with the writes that follow.
    vi.spyOn(this.storage, "deleteAll").mockImplementation(async () => {
      await this.onStep("before deleteAll");
      await deleteAll();
    });
    this.object = this.restart();
  }

  restart(): SstableStore {
    this.onStep = () => {};
    const SSTABLE_STORE = {
      getByName: (name: string) => this.#watch("registry", env.SSTABLE_STORE.getByName(name)),
    };
    const bindings = {
      INSTANCE: "destroy",
      SSTABLE_STORE,
      SSTABLES: this.#watch("R2", TEST_TABLES),
    };
    this.object = new SstableStore(this.#state, bindings);
    return this.object;
  }

  #watch(label: string, target: object): object {
    const call = async (method: string, args: unknown[]) => {
      await this.onStep(`before ${label}.${method}`);
      const result: unknown = await Reflect.apply(Reflect.get(target, method), target, args);
      await this.onStep(`after ${label}.${method}`);
      return result;
    };
    return new Proxy(
      {},
      {
        get:
          (_, method: string) =>
          (...args: unknown[]) =>
            call(method, args),
      },
    );
  }

  /** Resolves when the object reaches the step, with a function that lets it continue. */
  pauseAt(wanted: string): Promise<() => void> {
    return new Promise((reached) => {
      this.onStep = (step) => {
        if (step !== wanted) return undefined;
        this.onStep = () => {};
        return new Promise<void>((resume) => reached(resume));
      };
    });
  }

  /** Starts `work`, and replaces the object at the step, so that the rest never runs. */
  async crashAt(step: string, work: () => Promise<unknown>): Promise<void> {
    const paused = this.pauseAt(step);
    const timers = vi.spyOn(globalThis, "setTimeout");
    expect(await Promise.race([paused, work()])).toBeTypeOf("function");
    // Otherwise, the timeout of an R2 call would revive the crashed instance during a later test.
    if (step.includes("R2")) for (const { value } of timers.mock.results) clearTimeout(value);
    timers.mockRestore();
    this.restart();
  }

  put(key: string) {
    const id = crypto.randomUUID();
    return this.object.write({
      key,
      content: { type: "text/plain", value: new Uint8Array(100) },
      op: { id, body: "", nonce: id },
      condition: { kind: "none" },
      expiresAtMs: this.nowMs + 10_000,
    });
  }

  async fill(seed = 1): Promise<void> {
    const random = seededRandom(seed);
    for (let at = 0; at < 6; at += 1) {
      await this.put(`key-${Math.floor(random() * 5)}`);
      if (random() < 0.3) await this.object.flush();
    }
    await this.put("flushed");
    await this.object.flush();
    await this.put("logged");
    const { tables, files, isListed } = await this.remains();
    expect([tables.includes("wal"), files > 0, isListed]).toEqual([true, true, true]);
  }

  destroy = () => this.object.erase(this.#name, { dropsMessages: false });

  runAlarm = async () => {
    const atMs = await this.storage.getAlarm();
    expect(atMs).not.toBeNull();
    this.nowMs = Math.max(this.nowMs, atMs ?? 0);
    await this.storage.deleteAlarm();
    await this.object.alarm();
  };

  get prefix(): string {
    return `destroy/${this.#state.id}/`;
  }

  async keys() {
    const reply = await this.object.scan(ALL);
    return reply.kind === "answered" ? reply.answer?.items.map(({ key }) => key) : reply;
  }

  async remains() {
    const query =
      "SELECT name FROM sqlite_master WHERE type = 'table' AND substr(name, 1, 1) <> '_'";
    const entry = await env.SSTABLE_STORE.getByName("destroy").get(
      this.#name.replace("destroy/", ""),
    );
    return {
      tables: [...this.storage.sql.exec(query).raw()].flat(),
      files: (await TEST_TABLES.list({ prefix: this.prefix })).objects.length,
      isListed: entry.kind !== "answered" || entry.answer !== null,
    };
  }

  async expectFinished(): Promise<void> {
    expect(await this.remains()).toEqual(NOTHING);
    expect([[...this.storage.kv.list()], await this.storage.getAlarm()]).toEqual([[], null]);
  }
}

function withStore(use: (store: Fixture) => Promise<void>): Promise<void> {
  const name = `destroy/app/${crypto.randomUUID()}`;
  return runInDurableObject(env.SSTABLE_STORE.getByName(name), (_, state) =>
    use(new Fixture(state, name)),
  );
}

it("sets the alarm of an unfinished destroy again once it is over a minute late", () =>
  withStore(async (store) => {
    await store.fill();
    await store.crashAt("before R2.list", store.destroy);
    const setForMs = store.nowMs + 2_000;
    store.nowMs = setForMs + 60_000;
    await store.keys();
    expect(await store.storage.getAlarm()).toBe(setForMs);
    store.nowMs += 1;
    await store.keys();
    expect(await store.storage.getAlarm()).toBe(store.nowMs + 1);
    await store.runAlarm();
    await store.runAlarm();
    await store.expectFinished();
  }));

const STEPS = [
  "before R2.list",
  "after R2.list",
  "after R2.delete",
  "before registry.write",
  "after registry.write",
  "before deleteAll",
];

describe.for(STEPS.map((step, seed) => ({ step, seed })))("a crash $step", ({ step, seed }) => {
  it("leaves the rest of destroy to the alarm, also during the final sweep", () =>
    withStore(async (store) => {
      await store.fill(seed);
      await store.storage.deleteAlarm();
      await store.crashAt(step, store.destroy);
      expect(await store.storage.getAlarm()).toBe(store.nowMs + 2_000);
      expect(await store.keys()).toEqual([]);
      expect(await store.put("late")).toMatchObject(REJECTED);
      await store.runAlarm();
      expect(await store.remains()).toEqual(NOTHING);

      store.restart();
      expect(await store.put("late")).toMatchObject(REJECTED);
      await TEST_TABLES.put(`${store.prefix}late-upload`, "x");
      await store.crashAt(step, store.runAlarm);
      await store.runAlarm();
      await store.expectFinished();
    }));

  it("spares the store that an earlier release creates after a rollback", () =>
    withStore(async (store) => {
      await store.fill(seed);
      await store.crashAt(step, store.destroy);
      // The bare engine ignores the marker, as earlier releases do.
      await new TestStore({ sql: objectSql(store.storage) }).put("new", "1");
      store.nowMs += QUARANTINE_MS;
      store.restart();
      await store.runAlarm();
      // Otherwise, the memtable would hide the loss of the log.
      store.restart();
      expect(await store.keys()).toEqual(["new"]);
      expect(await store.remains()).toMatchObject({ files: 0, isListed: true });
    }));
});

describe("destroy", () => {
  it("rejects writes until two minutes after the latest call, even if the alarm is late", () =>
    withStore(async (store) => {
      await store.fill();
      await store.destroy();
      expect(await store.remains()).toEqual(NOTHING);
      store.nowMs += 60_000;
      await store.destroy();
      store.nowMs += QUARANTINE_MS - 1;
      expect(await store.put("early")).toMatchObject(REJECTED);
      store.nowMs += 1;
      expect(await store.put("new")).toMatchObject(WRITTEN);
      await store.object.flush();
      await store.object.alarm();
      expect(await store.keys()).toEqual(["new"]);
      expect(await store.remains()).toMatchObject({ files: 1, isListed: true });
    }));

  it("starts another quarantine during the final sweep", () =>
    withStore(async (store) => {
      await store.destroy();
      const [paused, sweep] = [store.pauseAt("after R2.list"), store.runAlarm()];
      const resume = await paused;
      await Promise.all([store.destroy(), resume(), sweep]);
      store.restart();
      expect(await store.put("late")).toMatchObject(REJECTED);
    }));

  it("keeps retrying through an outage, and after its alarm was lost", () =>
    withStore(async (store) => {
      const warn = spyOnLog("warn");
      claimLinesAbout("R2 is down");
      await store.fill();
      store.onStep = () => {
        throw new Error("R2 is down");
      };
      await expect(store.destroy()).rejects.toThrow("R2 is down");
      for (let alarms = 0; alarms < 10; alarms += 1) await store.runAlarm();
      expect(String(warn.mock.calls).match(/Could not finish/g)).toHaveLength(10);
      expect(warn).toHaveBeenCalledWith(expect.stringContaining("R2 bucket SSTABLES"));
      expect(await store.put("late")).toMatchObject(REJECTED);
      await store.storage.deleteAlarm();
      await store.restart().get("logged");
      await store.runAlarm();
      await store.expectFinished();
    }));

  it("fails its alarm if it cannot set the next one, so that Cloudflare retries it", () =>
    withStore(async (store) => {
      spyOnLog("warn");
      await store.fill();
      await store.destroy();
      const setAlarm = vi.spyOn(store.storage, "setAlarm").mockRejectedValue(new Error("limit"));
      await expect(store.runAlarm()).rejects.toThrow("limit");
      setAlarm.mockRestore();
      await store.object.alarm();
      await store.expectFinished();
    }));

  it("erases a store that damage has closed", () =>
    withStore(async (store) => {
      await store.fill();
      store.storage.sql.exec("UPDATE facts SET facts = 'damaged'");
      expect(await store.restart().get("logged")).toMatchObject({ isClosed: true });
      await store.destroy();
      expect([await store.keys(), await store.remains()]).toEqual([[], NOTHING]);
    }));

  it("ends snapshots, and releases the store's memory", () =>
    withStore(async (store) => {
      await store.fill();
      const first = await store.object.scan({ ...ALL, limit: 1, snapshot: "new" });
      const snapshot = first.kind === "answered" ? first.answer?.snapshot : undefined;
      expect(snapshot).toBeDefined();
      const memoryBytes = async () => {
        const stats = await store.object.stats();
        return stats.kind === "answered" ? stats.answer.ledgerBytes : Number.NaN;
      };
      const before = await memoryBytes();
      // Measured before the registry's write, which takes memory in the same isolate.
      const [paused, destroying] = [store.pauseAt("before R2.list"), store.destroy()];
      const resume = await paused;
      expect(await memoryBytes()).toBeLessThan(before);
      await Promise.all([resume(), destroying]);
      expect(await store.object.scan({ ...ALL, snapshot })).toMatchObject({ answer: null });
    }));

  it("sweeps the upload of a compaction that it has interrupted", () =>
    withStore(async (store) => {
      await store.fill();
      await store.object.compact({ dropsDamage: false });
      const [paused, compaction] = [store.pauseAt("before R2.put"), store.runAlarm()];
      const resume = await paused;
      await store.destroy();
      await Promise.all([resume(), compaction]);
      expect(await store.remains()).toEqual({ ...NOTHING, files: 1 });
      await store.runAlarm();
      await store.expectFinished();
    }));

  it("keeps an interrupted flush out of the store's successor", () =>
    withStore(async (store) => {
      await store.put("old");
      const [paused, flush] = [store.pauseAt("before R2.put"), store.object.flush()];
      const resume = await paused;
      await store.destroy();
      await store.runAlarm();
      await store.put("new");
      await Promise.all([resume(), flush]);
      store.restart();
      expect(await store.keys()).toEqual(["new"]);
    }));

  it.for(["before registry.write", "before R2.get"])("rejects a write that is waiting %s", (step) =>
    withStore(async (store) => {
      if (step.includes("R2")) await store.fill();
      store.restart();
      const [paused, write] = [store.pauseAt(step), store.put("flushed")];
      const resume = await paused;
      await Promise.all([store.destroy(), resume()]);
      expect(await write).toMatchObject(REJECTED);
      expect(await store.remains()).toEqual(NOTHING);
    }),
  );
});
