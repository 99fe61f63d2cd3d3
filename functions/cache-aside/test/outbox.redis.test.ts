import { describe, it } from "vitest";
import { spyOnLog } from "../../../local/testing/spy-on-log.ts";
import { useTestStores } from "../../../local/testing/stores/use-test-stores.ts";
import { buildOp } from "../../http/request/idempotency-key.ts";
import { countPending } from "../outbox.ts";
import { writeItem } from "../postgres/items.ts";
import type { ItemRef } from "../redis/keys.ts";
import { drainOutbox } from "./drain-outbox.ts";
import { createFixture, formatRead } from "./fixture.ts";
import type { Service } from "./service.ts";

const stores = useTestStores("redis", "postgres");

const { named, isolate, cached } = createFixture("outbox", () => stores);

const pending = (service: Service, { instance }: { readonly instance: string }) =>
  countPending(service.stores().postgres, instance);

describe("a write whose invalidation Redis does not confirm", () => {
  it("is reported as applied, and invalidated as soon as Redis is back", async ({ expect }) => {
    const { item, service } = await cached("pending");
    const warn = spyOnLog("warn");
    stores.redis.faults.add({ target: "main", kind: "refuse" });
    const outcome = await service.put(item, '"w"');
    expect(outcome).toEqual({ kind: "invalidation_pending", version: expect.any(String) });
    expect(warn).toHaveBeenCalledWith(expect.stringContaining("invalidation is pending (redis: "));
    expect(await pending(service, item)).toBe(1);
    stores.redis.faults.clear();
    await service.settled();
    expect(await pending(service, item)).toBe(0);
    expect(formatRead(await isolate().read(item))).toBe('miss "w"');
  });

  it("is invalidated by a retry before the retry gets its 2xx", async ({ expect }) => {
    const { item } = await cached("repeated");
    const service = isolate();
    stores.redis.faults.add({ target: "main", kind: "drop-request" });
    const put = { idempotencyKey: "k" };
    const first = await service.put(item, '"w"', put);
    expect(first.kind).toBe("invalidation_pending");
    stores.redis.faults.clear();
    const second = await isolate().put(item, '"w"', put);
    expect(second).toMatchObject({ kind: "written", isReplayed: true, invalidation: "confirmed" });
    expect(formatRead(await isolate().read(item))).toBe('miss "w"');
    await service.settled();
  });

  it("is invalidated by a deletion that finds nothing left to delete", async ({ expect }) => {
    const { item } = await cached("deleted-twice");
    const service = isolate();
    stores.redis.faults.add({ target: "main", kind: "drop-request" });
    expect((await service.remove(item)).kind).toBe("invalidation_pending");
    stores.redis.faults.clear();
    expect(await isolate().remove(item)).toMatchObject({ kind: "deleted", version: null });
    expect(await isolate().read(item)).toMatchObject({ source: "miss", entry: { version: null } });
    await service.settled();
  });

  it("is invalidated by the next write of another item", async ({ expect }) => {
    const { item } = await cached("opportunistic");
    await leaveInOutbox(item);
    const service = isolate();
    await service.put({ ...item, id: "another" }, "1");
    await service.settled();
    expect(await pending(service, item)).toBe(0);
    expect(formatRead(await service.read(item))).toBe('miss "w"');
  });

  it("is invalidated by the write of an update, not by its read", async ({ expect }) => {
    const { item, service } = await cached("by-an-update");
    await leaveInOutbox(item);
    await service.readUncached(item);
    await service.settled();
    expect(await pending(service, item)).toBe(1);
    await service.put(item, "1");
    await service.settled();
    expect(await pending(service, item)).toBe(0);
  });

  it("is invalidated by the next read of another item that queries Postgres", async ({
    expect,
  }) => {
    const { item } = await cached("by-a-read");
    const service = isolate();
    await service.put({ ...item, id: "another" }, "1");
    await service.settled();
    await leaveInOutbox(item);
    expect(formatRead(await service.read(item))).toBe('hit "v"');
    await service.read({ ...item, id: "another" });
    await service.settled();
    expect(await pending(service, item)).toBe(0);
    expect(formatRead(await service.read(item))).toBe('miss "w"');
  });

  it("is left for later requests if Redis is still down, and few of them retry it", async ({
    expect,
  }) => {
    const { item } = await cached("redis-still-down");
    await leaveInOutbox(item);
    const nowMs = Date.now();
    const service = isolate({ clock: () => nowMs });
    stores.redis.faults.add({ target: "main", kind: "refuse" });
    for (let n = 0; n < 5; n += 1) {
      expect(formatRead(await service.read(item))).toBe('bypass "w"');
      await service.settled();
    }
    expect(service.failures).toHaveLength(1);
    expect(await pending(service, item)).toBe(1);
  });

  it("stays in the outbox while Redis does not confirm", async ({ expect }) => {
    const { item } = await cached("stays");
    await leaveInOutbox(item);
    const service = isolate();
    stores.redis.faults.add({ target: "main", kind: "refuse" });
    const drained = drainOutbox(service.stores(), item.instance);
    await expect(drained).rejects.toMatchObject({ dependency: "redis" });
    expect(await pending(service, item)).toBe(1);
    stores.redis.faults.clear();
    await drainOutbox(isolate().stores(), item.instance);
    expect(await pending(service, item)).toBe(0);
  });

  it("stays in the outbox if a newer write comes while it is being settled", async ({ expect }) => {
    const { item, service } = await cached("newer");
    await leaveInOutbox(item);
    const stores = service.stores();
    let statements = 0;
    const query: typeof stores.postgres.query = async (text, parameters) => {
      statements += 1;
      if (statements === 2) await leaveInOutbox(item);
      return await stores.postgres.query(text, parameters);
    };
    await drainOutbox({ ...stores, postgres: { query } }, item.instance);
    expect(await pending(service, item)).toBe(1);
    await drainOutbox(stores, item.instance);
    expect(await pending(service, item)).toBe(0);
  });

  it("is settled in batches, however many there are", async ({ expect }) => {
    const service = isolate();
    const { postgres: port } = service.stores(60_000);
    const item = named("many");
    const instance = `${item.instance}-many`;
    await port.query(
      "INSERT INTO edge_kv_items_outbox SELECT $1, 'test', 'item \"' || n || ',\\', n, clock_timestamp() - interval '1 hour' FROM generate_series(1, 250) n",
      [instance],
    );
    expect(await drainOutbox(service.stores(60_000), instance)).toBe(250);
    expect(await countPending(port, instance)).toBe(0);
  });
});

/** A write whose Worker died right after its statement, some seconds ago. */
async function leaveInOutbox(item: ItemRef): Promise<void> {
  const { postgres: port } = isolate().stores();
  const op = buildOp({ method: "PUT", idempotencyKey: undefined, body: "" }, () =>
    crypto.randomUUID(),
  );
  const change = { item, value: '"w"', op, condition: { kind: "none" } as const };
  await writeItem(port, change, { timeoutMs: 5_000, expiresAtMs: Date.now() + 5_000 });
  await port.query(
    "UPDATE edge_kv_items_outbox SET queued_at = queued_at - interval '5 seconds' WHERE instance = $1",
    [item.instance],
  );
}
