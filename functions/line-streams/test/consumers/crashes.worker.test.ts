import { runDurableObjectAlarm, runInDurableObject } from "cloudflare:test";
import { afterEach, beforeEach, describe, it, vi } from "vitest";
import { spyOnLog } from "../../../../local/testing/spy-on-log.ts";
import { partitionOfKey } from "../../../../shared/protocols/line-streams/topic-config.ts";
import { CrashIsolation } from "../../consumers/crash-isolation.ts";
import { messageId } from "../../identifiers/message-id.ts";
import type { Delivery } from "../../poll.ts";
import { createConsumedTopic, until } from "./fixture.ts";

beforeEach(() => void spyOnLog("warn"));
afterEach(() => void vi.restoreAllMocks());

const PARTITIONS = [0, 1, 2, 3];
/** One key per partition, so that an ordered group runs their messages together. */
const KEYS = PARTITIONS.map((partition) =>
  [..."abcdefghijklmnop"].find((key) => partitionOfKey(key, PARTITIONS.length) === partition),
);
const hang = () => new Promise(() => {});

describe("messages that crash the object", () => {
  it.for([{}, { perKey: 1 }, { ordered: true }])(
    "are the only dead letters: %j",
    async (settings, { expect }) => {
      const { expireDeliveries, topic, seen, object, stats } = createConsumedTopic({
        ...settings,
        maxDeliveries: 3,
        handle: ({ payload, deliveries }) => (payload === "poison" || deliveries < 3) && hang(),
      });
      async function crashAndSkipTimeouts() {
        await runInDurableObject(object(), (_, state) => state.abort()).catch(() => {});
        await expireDeliveries();
        await runDurableObjectAlarm(object());
      }
      const payloads = ["poison", "healthy", "poison", "healthy"];
      await topic.sendAll(payloads.map((payload, at) => ({ payload, key: `${KEYS[at]}` })));
      for (const calls of [4, 8]) {
        await until(() => seen.length === calls);
        await crashAndSkipTimeouts();
      }
      for (const poisoned of [1, 2]) {
        const lastCalls = () => seen.slice(8).filter(({ payload }) => payload === "poison");
        await until(() => lastCalls().length >= poisoned);
        expect([lastCalls().length, seen.at(-1)?.payload]).toEqual([poisoned, "poison"]);
        await crashAndSkipTimeouts();
      }
      await until(async () => (await stats()).pending === 0);
      const { deadLetters } = await topic.group("g").deadLetters();
      expect(deadLetters.map(({ payload }) => payload)).toEqual(["poison", "poison"]);
      expect(seen).toHaveLength(12);
      await until(() =>
        runInDurableObject(object(), (_, { storage }) => !storage.kv.get("redeliveries")),
      );
    },
  );
});

describe("crash isolation", () => {
  const delivery = (id: number, deliveries: number): Delivery => {
    const position = { id: `${id}-0-0`, partition: 0, streamId: `${id}-0` };
    return { ...position, deliveries, key: null, payload: "1", nonce: "n" };
  };
  const withStorage = (test: (storage: DurableObjectStorage) => Promise<void>) =>
    runInDurableObject(createConsumedTopic().object(), (_, { storage }) => test(storage));

  /** Starts a new instance of the object. */
  function start(storage: DurableObjectStorage, clock = () => 0) {
    const isolation = new CrashIsolation(storage, clock);
    const returned: Delivery[] = [];
    const admit = (...fetched: Delivery[]) =>
      isolation.admit(fetched, 30_000, async (others) => returned.push(...others));
    return { isolation, admit, returned };
  }

  it("does not touch the storage for a first delivery", ({ expect }) =>
    withStorage(async (storage) => {
      const get = vi.fn(Reflect.get);
      const { isolation, admit } = start(new Proxy<DurableObjectStorage>(storage, { get }));
      const first = delivery(1, 1);
      expect(await admit(first)).toEqual([first]);
      isolation.release(first);
      expect(get).not.toHaveBeenCalled();
    }));

  it("commits the IDs of redeliveries before they start, also on the state of 0.5.0 (format 12)", ({
    expect,
  }) =>
    withStorage(async (storage) => {
      const of = { tenant: "test", topic: "t", group: "g" };
      const consumed = { of, expectedUntilMs: 0, failures: 0 };
      storage.kv.put("consumed", consumed);
      let committed: unknown;
      const sync = async () => {
        const written = Object.fromEntries(storage.kv.list());
        await storage.sync();
        committed = written;
      };
      const fetched = [delivery(1, 2), delivery(2, 3)];
      expect(await start(Object({ kv: storage.kv, sync })).admit(...fetched)).toEqual(fetched);
      expect(committed).toEqual({ consumed, redeliveries: fetched.map(messageId) });
    }));

  it("does not suspect redeliveries that have ended", ({ expect }) =>
    withStorage(async (storage) => {
      const { isolation, admit } = start(storage);
      for (const failed of await admit(delivery(1, 2), delivery(2, 2))) isolation.release(failed);
      expect(await start(storage).admit(delivery(1, 3), delivery(2, 3))).toHaveLength(2);
    }));

  it("lets running handlers finish before a suspect starts", ({ expect }) =>
    withStorage(async (storage) => {
      await start(storage).admit(delivery(1, 2));
      const { isolation, admit, returned } = start(storage);
      const running = await admit(delivery(2, 1), delivery(3, 1));
      const [next, suspect] = [delivery(4, 1), delivery(1, 3)];
      expect([await admit(next, suspect), returned]).toEqual([[], [next, suspect]]);
      const allowsFetch = running.map((finished) => {
        isolation.release(finished);
        return isolation.allowsFetch;
      });
      expect(allowsFetch).toEqual([false, true]);
      expect(await admit(next, suspect)).toEqual([suspect]);
    }));

  it("ends when a handler has held up the group for a minute", ({ expect }) =>
    withStorage(async (storage) => {
      await start(storage).admit(delivery(1, 2), delivery(2, 2));
      let nowMs = 0;
      const { isolation, admit } = start(storage, () => nowMs);
      await admit(delivery(1, 3));
      nowMs = 59_999;
      expect(isolation.allowsFetch).toBe(false);
      nowMs = 60_000;
      expect(isolation.allowsFetch).toBe(true);
      expect(await admit(delivery(2, 3), delivery(3, 1))).toHaveLength(2);
    }));
});
