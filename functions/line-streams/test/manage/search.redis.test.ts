import { expect, it } from "vitest";
import { useDirectRedis } from "../../../../local/testing/stores/use-test-stores.ts";
import { decodeCursor } from "../../identifiers/cursor.ts";
import {
  type ListedMessage,
  type ListingQuery,
  listDelayed,
  listInFlight,
  listRetained,
  listWaiting,
} from "../../listings.ts";
import { cancel, produce } from "../../produce.ts";
import { ACK, payloadsOf, readPages } from "../calls.ts";
import { HOUR_MS, openQueue } from "./queue.ts";

const redis = useDirectRedis();
const LISTS = ["delayed", "waiting", "inFlight", "retained"] as const;

/** Puts a message for each of these keys into the list. Its payload is its index. */
async function fill(list: (typeof LISTS)[number], keys: readonly string[], partitions: number) {
  const { fixture, calls, topic, of } = await openQueue(redis, {}, { partitions });
  const delay = list === "delayed" && { delayMs: HOUR_MS };
  const messages = keys.map((key, n) => ({ key, payload: `${n}`, ...delay }));
  while (messages.length > 0) {
    await produce(fixture.request(), topic, messages.splice(0, 100), null);
    if (list === "inFlight") await calls.take(topic);
  }
  const lists = {
    delayed: (query: ListingQuery) => listDelayed(fixture.request(), topic, query),
    retained: (query: ListingQuery) => listRetained(fixture.request(), topic, query),
    waiting: (query: ListingQuery) => listWaiting(fixture.request(), of, query),
    inFlight: (query: ListingQuery) => listInFlight(fixture.request(), of, query),
  };
  const search = async (key: string) =>
    (await readPages<ListedMessage>((after) => lists[list]({ key, limit: 2, after }))).map(
      payloadsOf,
    );
  return { lists, search };
}

it.for(LISTS)(
  "%s finds each key's messages, with cursors that fit no other search",
  async (list) => {
    const keys = [..."abcdefgh"];
    const { lists, search } = await fill(list, [...keys, ...keys, ...keys], 4);
    for (const [n, key] of keys.entries())
      expect(await search(key)).toEqual([[`${n}`, `${n + 8}`], [`${n + 16}`]]);
    const first = await lists[list]({ key: "a", limit: 1 });
    expect.assert(first.kind === "page");
    const after = decodeCursor(first.cursor ?? "") ?? expect.unreachable();
    for (const other of LISTS) {
      for (const key of ["a", "b", undefined]) {
        const { kind } = await lists[other]({ key, limit: 1, after });
        expect(kind).toBe(other === list && key === "a" ? "page" : "bad_cursor");
      }
    }
  },
);

it.for(LISTS)("%s searches a bounded number of messages per page", async (list) => {
  const bound = list === "inFlight" ? 100 : 1_000;
  const { search } = await fill(list, [...Array(bound).fill("other"), "ann"], 1);
  expect(await search("ann")).toEqual([[], [`${bound}`]]);
});

it("retained messages include handled ones from the given time on, but no canceled ones", async () => {
  const { fixture, calls, topic, send, delay } = await openQueue(redis);
  await delay("canceled");
  await cancel(fixture.request(), topic, "canceled");
  await send("handled");
  await calls.settle(topic, await calls.take(topic), ACK);
  const since = async (sinceMs: number) =>
    (await readPages(() => listRetained(fixture.request(), topic, { limit: 9, sinceMs }))).flat();
  const all = await since(0);
  expect(payloadsOf(all)).toEqual(["handled"]);
  const producedAt = all[0]?.producedAt ?? 0;
  expect([await since(producedAt), await since(producedAt + 1)]).toEqual([all, []]);
});
