import { describe, it, vi } from "vitest";
import { useTestStores } from "../../../local/testing/stores/use-test-stores.ts";
import { createWholeWorker } from "./whole-worker.ts";

const stores = useTestStores("redis", "postgres");

const asked = () => ({
  redis: stores.redis.http.counters()["main"]?.requests,
  postgres: stores.postgres.http.counters().requests,
});

describe("after the last request", () => {
  it("no command and no statement is sent for ten minutes", async ({ expect }) => {
    vi.useFakeTimers({ shouldAdvanceTime: true, toFake: ["setTimeout", "setInterval", "Date"] });
    try {
      const { call, put, get } = createWholeWorker(stores);
      for (const id of ["rest-1", "rest-2"]) {
        await put(id, "1");
        await get(id);
        await get(id);
      }
      await call("DELETE", "items/rest-1");
      const before = asked();
      await vi.advanceTimersByTimeAsync(600_000);
      expect(asked()).toEqual(before);
    } finally {
      vi.useRealTimers();
    }
  });
});

describe("a write whose client disconnects", () => {
  it("is registered with the platform before it starts, so that it still completes", async ({
    expect,
  }) => {
    const seen: unknown[] = [];
    const { call, put } = createWholeWorker(stores, () => seen.push(asked()));
    await put("gone", '"v"');
    seen.length = 0;
    const before = asked();
    await call("DELETE", "items/gone");
    expect(seen[0]).toEqual(before);
  });
});
