import { describe, expect, it } from "vitest";
import { useDirectRedis } from "../../../local/testing/stores/use-test-stores.ts";
import type { Settlement } from "../acknowledge.ts";
import { discardIds, readLetters, redriveAll, redriveIds } from "../dead-letters.ts";
import { decodeCursor } from "../identifiers/cursor.ts";
import { listWaiting } from "../listings.ts";
import { retryNow } from "../skip-wait.ts";
import { nack, payloadsOf, readPages } from "./calls.ts";
import { HOUR_MS, openQueue } from "./manage/queue.ts";

const redis = useDirectRedis();

const GIVE_UP: Settlement = { kind: "nack", delayMs: 0, failure: { permanent: true } };
const idsOf = (messages: readonly { id: string }[]) => messages.map(({ id }) => id);

async function open(group?: Parameters<typeof openQueue>[1]) {
  const queue = await openQueue(redis, group);
  const { calls, fixture, topic, of } = queue;
  return {
    ...queue,
    /** Makes dead letters of all waiting messages, and returns their ids. */
    async bury() {
      const ids: string[] = [];
      for (;;) {
        const messages = await calls.take(topic);
        if (messages.length === 0) return ids;
        await calls.settle(topic, messages, GIVE_UP);
        ids.push(...idsOf(messages));
      }
    },
    async letters(limit = 100, cursor: string | null = null) {
      const after = decodeCursor(cursor ?? "");
      const page = await readLetters(fixture.request(), of, { limit, after });
      expect.assert(page.kind === "letters");
      return page;
    },
    /** Redrives in a later millisecond than that of any earlier entry. */
    async redrive(ids: readonly string[]) {
      const nowMs = Date.now();
      await expect.poll(() => Date.now(), { interval: 1 }).toBeGreaterThan(nowMs + 1);
      return await redriveIds(fixture.request(), of, ids);
    },
  };
}

describe("a redriven message", () => {
  it("has its id in polls, listings and dead letters, where it can be redriven and discarded", async () => {
    const { fixture, of, send, bury, redrive, letters, failFirst, inFlight, passHours } =
      await open();
    await send("a");
    const ids = await bury();
    for (const _round of [1, 2]) {
      expect(await redrive(ids)).toMatchObject({ redriven: 1 });
      const waiting = await readPages(() => listWaiting(fixture.request(), of, { limit: 100 }));
      expect(idsOf(waiting.flat())).toEqual(ids);
      await failFirst();
      expect(idsOf([await inFlight()])).toEqual(ids);
      passHours(2);
      expect(await bury()).toEqual(ids);
      expect(idsOf((await letters()).letters)).toEqual(ids);
    }
    expect(await discardIds(fixture.request(), of, ids)).toMatchObject({ discarded: 1 });
  });

  it.for([false, true])("can be retried now by its id (ordered: %s)", async (ordered) => {
    const { fixture, of, send, bury, redrive, failFirst, inFlight, take } = await open({ ordered });
    await send("a");
    const [id = ""] = await bury();
    await redrive([id]);
    const retry = (seen: Parameters<typeof retryNow>[2]) => retryNow(fixture.request(), of, seen);
    await failFirst();
    expect(await retry({ id: "1-0-0", deliveries: 1 })).toMatchObject({ isApplied: false });
    expect(await retry({ id, deliveries: 1 })).toMatchObject({ isApplied: true });
    await failFirst();
    expect(await retry({ id, deliveries: 1 })).toMatchObject({ isApplied: false });
    expect(await retry(await inFlight())).toMatchObject({ isApplied: true });
    expect(await take()).toEqual(["a 3"]);
  });

  it("can be retried now behind more payloads than one script may read", async () => {
    const { fixture, calls, topic, of, send, bury, redrive, take } = await open();
    await send("a");
    const [id = ""] = await bury();
    for (const _batch of [1, 2]) {
      await send(...Array.from({ length: 40 }, () => "x".repeat(60_000)));
      await calls.settle(topic, await calls.take(topic), nack(HOUR_MS));
    }
    await redrive([id]);
    await calls.settle(topic, await calls.take(topic), nack(2 * HOUR_MS));
    const result = await retryNow(fixture.request(), of, { id, deliveries: 1 });
    expect(result).toMatchObject({ isApplied: true });
    expect(await take()).toEqual(["a 2"]);
  });

  it("goes behind the other dead letters if it fails again, and a cursor skips none", async () => {
    const { send, bury, redrive, letters } = await open();
    await send("a", "b", "c");
    await bury();
    const first = await letters(1);
    await redrive(idsOf(first.letters));
    await bury();
    expect(payloadsOf((await letters(100, first.cursor)).letters)).toEqual(["b", "c", "a"]);
  });

  it("is listed once among others that were redriven with it", async () => {
    const { send, bury, redrive, letters } = await open();
    await send("a", "b", "c");
    await redrive(await bury());
    await bury();
    const first = await letters(2);
    const second = await letters(2, first.cursor);
    expect(payloadsOf([...first.letters, ...second.letters])).toEqual(["a", "b", "c"]);
  });

  it("gets its first id back from a dead letter that 0.17.0 stored under another", async () => {
    const { fixture, topic, of, bury, letters } = await open();
    const keys = fixture.keys(topic).group(of.group);
    const letter = '[3,1798294192330,"ann","k","7","Status 500",0,"1-0-0"]';
    await fixture.inspect().command(["HSET", keys.letters, "2-0-0", letter]);
    await fixture.inspect().command(["ZADD", keys.dead, 2, "2-0-0"]);
    expect((await letters()).letters).toMatchObject([{ id: "2-0-0", producedAtMs: 2 }]);
    expect(await redriveAll(fixture.request(), of)).toMatchObject({ redriven: 1 });
    expect(await bury()).toEqual(["1-0-0"]);
    expect(idsOf((await letters()).letters)).toEqual(["1-0-0"]);
  });
});
