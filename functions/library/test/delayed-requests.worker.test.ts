/**
 * @module
 * The HTTP client's writes expire in transit, by the service's clock.
 */
import { describe, expect, inject, it } from "vitest";
import { createClient } from "../../../shared/client/index.ts";
import type { Fetch } from "../../../shared/client/platform/abortable.ts";
import { BOARD, clientOf, newName } from "./transports.ts";

const HOUR_MS = 3_600_000;

let deliver: Fetch;
const direct = clientOf(undefined, (toService) => {
  deliver = toService;
  return toService;
});

/** A client that knows nothing about the service's clock yet. */
const connect = (fetch: Fetch) =>
  createClient({ url: `http://${newName()}`, key: inject("apiKey"), fetch, deadlineMs: 30_000 });

/** Both sides share this isolate's clock, so the link shifts the times that pass between them. */
function withClockAhead(aheadMs: number, { hidesHeader = false } = {}): Fetch {
  return async (url, init) => {
    const headers = new Headers(init.headers);
    const sentAt = headers.get("Kv-Sent-At");
    if (sentAt) headers.set("Kv-Sent-At", `${Number(sentAt) + aheadMs}`);
    const response = await deliver(url, { ...init, headers });
    const shift = (time: string | null) => `${Number(time) - aheadMs}`;
    const text = (await response.text()).replace(/(?<="checkedAt":)\d+/, shift);
    const shifted = new Response(text || null, response);
    if (hidesHeader) shifted.headers.delete("Kv-Time");
    else shifted.headers.set("Kv-Time", shift(response.headers.get("Kv-Time")));
    return shifted;
  };
}

/** Records each response's status. A stalled machine can make an attempt time out, which is left out. */
function recording(link: Fetch) {
  const statuses: number[] = [];
  const kv = connect(async (url, init) => {
    const response = await link(url, init);
    if (!init.signal?.aborted) statuses.push(response.status);
    return response;
  });
  return { kv, statuses };
}

describe.for([0, HOUR_MS, -HOUR_MS])("with a clock that is %i ms ahead", (aheadMs) => {
  const link = withClockAhead(aheadMs);

  it("no request takes effect once its call has ended", async () => {
    const name = newName();
    const board = direct.leaderboard(name, BOARD);
    const keyspaces = (kv: typeof direct) => [
      kv.store(name),
      kv.ring,
      kv.quorum,
      kv.shards,
      kv.items,
    ];
    const held: (() => Promise<Response>)[] = [];
    // Like a gateway that gives up at once, but still forwards the request.
    const kv = connect(async (url, init) => {
      held.push(() => link(url, { ...init, signal: null }));
      return new Response("Bad gateway", { status: 502 });
    });
    await Promise.all([
      ...keyspaces(direct).map((keys) => keys.set(name, "new")),
      board.submit("ann", 1),
    ]);

    const options = { deadlineMs: 1_000 };
    await Promise.allSettled([
      ...keyspaces(kv).flatMap((keys) => [
        keys.set(name, "old", options),
        keys.delete(name, options),
      ]),
      kv.store(name).increment("count", options),
      kv.request("DELETE /leaderboard/boards/{board}/members/{member}", {
        path: { board: name, member: "ann" },
        ...options,
      }),
    ]);
    await Promise.all(held.map((arrive) => arrive()));

    expect(held.length).toBeGreaterThanOrEqual(12);
    for (const keys of keyspaces(direct)) expect(await keys.get(name)).toBe("new");
    expect(await direct.store(name).get("count")).toBeNull();
    expect(await board.rank("ann")).not.toBeNull();
  });

  it("a read does not correct the clock, because a cache may have served it", async () => {
    const { kv, statuses } = recording(link);
    const store = kv.store(newName());
    await store.get("n");
    expect(await store.increment("n")).toBe(1);
    expect(statuses).toEqual(aheadMs === 0 ? [404, 200] : [404, 409, 200]);
  });
});

it.for([
  [0, false, [200, 200]],
  [HOUR_MS, false, [409, 200, 200]],
  [-HOUR_MS, false, [409, 200, 200]],
  [-HOUR_MS, true, [409, 200, 200]],
] as const)(
  "only a wrong clock costs a request, once (%i ms ahead, Kv-Time hidden: %s)",
  async ([aheadMs, hidesHeader, expected]) => {
    const { kv, statuses } = recording(withClockAhead(aheadMs, { hidesHeader }));
    const store = kv.store(newName());
    expect([await store.increment("n"), await store.increment("n")]).toEqual([1, 2]);
    expect(statuses).toEqual(expected);
  },
);

it("a time that is not a number is rejected", async () => {
  const headers = { "Kv-Sent-At": "yesterday" };
  const response = await deliver("http://x/sharding-replica/keys/a", { method: "DELETE", headers });
  expect(await response.json()).toMatchObject({ errors: [{ at: "header.Kv-Sent-At" }] });
});
