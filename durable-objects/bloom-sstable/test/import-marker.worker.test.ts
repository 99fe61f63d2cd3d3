import { runInDurableObject } from "cloudflare:test";
import { env } from "cloudflare:workers";
import { afterEach, expect, it, vi } from "vitest";
import { claimLinesAbout, spyOnLog } from "../../../local/testing/spy-on-log.ts";
import { RETRY_MS_MAX, registeredSender } from "../../../shared/protocols/outbox/topic-sender.ts";
import { SstableStore } from "../sstable-store.ts";

const START = {
  run: "1",
  source: "a",
  mode: "restore",
  lines: 0,
  keptKeys: [],
  ifNew: true,
} as const;
const YEAR_MS = 366 * 86_400_000;

afterEach(() => void vi.restoreAllMocks());

function createFixture(state: DurableObjectState, name: string) {
  // An hour ahead, so that alarms fire only when the test runs them.
  const time = { nowMs: Date.now() + 3_600_000 };
  vi.spyOn(Date, "now").mockImplementation(() => time.nowMs);
  claimLinesAbout(`${name.split("/").at(-1)}`);
  /** Each call meets a new instance. */
  const object = () => new SstableStore(state, { SSTABLE_STORE: env.SSTABLE_STORE });
  return {
    name,
    time,
    state,
    object,
    begin: (fields: object = {}) => object().beginImport(name, { ...START, ...fields }),
    async runAlarm() {
      time.nowMs = Math.max(time.nowMs, (await state.storage.getAlarm()) ?? 0);
      await state.storage.deleteAlarm();
      await object().alarm();
    },
    write() {
      const id = crypto.randomUUID();
      return object().write({
        key: "a",
        content: { type: "text/plain", value: new Uint8Array(1) },
        op: { id, body: "", nonce: id },
        condition: { kind: "none" },
        expiresAtMs: time.nowMs + 10_000,
      });
    },
  };
}

function withStore(use: (store: ReturnType<typeof createFixture>) => Promise<void>) {
  const name = `${crypto.randomUUID()}/acme/${crypto.randomUUID()}`;
  return runInDurableObject(env.SSTABLE_STORE.getByName(name), (_, state) =>
    use(createFixture(state, name)),
  );
}

it("remembers an erased store for good, by neither its name nor its own database", () =>
  withStore(async ({ name, time, state, object, begin, write, runAlarm }) => {
    await begin();
    await write();
    await object().erase(name, { dropsMessages: false });
    expect(await begin({ ifNew: false })).toMatchObject({ answer: { kind: "erased" } });
    await runAlarm();
    time.nowMs += 2 * YEAR_MS;
    expect(await begin()).toMatchObject({ answer: { kind: "erased" } });
    expect([[...state.storage.kv.list()], await state.storage.getAlarm()]).toEqual([[], null]);

    const [instance] = name.split("/");
    const all = { prefix: "", start: "", end: null, limit: 10 };
    const list = (of: string) => env.SSTABLE_STORE.getByName(of).scan(all);
    expect(await list(`${instance}`)).toMatchObject({ answer: { items: [] } });
    expect(await list(`${instance}/erased`)).toMatchObject({
      answer: { items: [{ key: `${state.id}`, value: new Uint8Array() }] },
    });
    expect(await begin({ ifNew: false })).toMatchObject({ answer: { kind: "begun" } });
  }));

it("takes a store of 0.17.0, which has no marker, for used, and stores nothing in it", () =>
  withStore(async ({ state, begin, write }) => {
    await write();
    const before = [...state.storage.kv.list()];
    expect(before.map(([key]) => key)).not.toContain("import");
    expect(await begin()).toMatchObject({ answer: { kind: "used", earlier: null } });
    expect([...state.storage.kv.list()]).toEqual(before);
  }));

it("lets only the latest run complete, and ignores a late copy of its start", () =>
  withStore(async ({ object, begin }) => {
    await begin();
    expect(await begin({ run: "2" })).toMatchObject({ answer: { earlier: { run: "1" } } });
    await begin({ run: "2", ifNew: false });
    expect(await object().endImport("1")).toMatchObject({ answer: false });
    expect(await object().endImport("2")).toMatchObject({ answer: true });
    await begin({ run: "2", ifNew: false });
    expect(await object().stats()).toMatchObject({ answer: { import: null } });
  }));

it("raises the alert for as long as an import is unfinished, and then sets no alarm", () =>
  withStore(async ({ time, state, object, begin, runAlarm }) => {
    const [warn, reportFailure] = [spyOnLog("warn"), vi.fn()];
    const original = { ...registeredSender };
    registeredSender.sender = { findFault: () => null, send: vi.fn(), reportFailure };
    try {
      await begin();
      await object().alarm();
      expect(warn).not.toHaveBeenCalled();
      for (const alarms of [1, 2]) {
        expect(await state.storage.getAlarm()).toBe(time.nowMs + RETRY_MS_MAX);
        await runAlarm();
        expect(reportFailure.mock.lastCall?.[1]).toMatchObject({ ageMs: alarms * RETRY_MS_MAX });
      }
      expect(warn.mock.lastCall?.[0]).toMatch(/tenant "acme".* unfinished import.*outbox_stalled/);
      await object().endImport(undefined);
      await runAlarm();
      expect([reportFailure.mock.calls.length, await state.storage.getAlarm()]).toEqual([2, null]);
    } finally {
      delete registeredSender.sender;
      Object.assign(registeredSender, original);
    }
  }));
