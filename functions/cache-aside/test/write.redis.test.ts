import { describe, it } from "vitest";
import { ignoreStalls } from "../../../local/testing/faults/ignore-stalls.ts";
import { useTestStores } from "../../../local/testing/stores/use-test-stores.ts";
import { countPending } from "../outbox.ts";
import { TOO_MANY_OPS } from "../postgres/items.ts";
import { createFixture, fillOperationRecords, formatRead } from "./fixture.ts";
import type { Service } from "./service.ts";

const stores = useTestStores("redis", "postgres");

const { named, isolate, written, cached, asked } = createFixture("write", () => stores);

const pending = (service: Service, { instance }: { readonly instance: string }) =>
  countPending(service.stores().postgres, instance);

describe("a write", () => {
  it("is seen by the next read, whatever was cached", async ({ expect }) => {
    const { item, service } = await cached("seen");
    expect(await service.put(item, '"w"')).toMatchObject({
      kind: "written",
      isCreated: false,
      isReplayed: false,
      invalidation: "confirmed",
    });
    expect(formatRead(await service.read(item))).toBe('miss "w"');
    await service.remove(item);
    expect(await service.read(item)).toMatchObject({ entry: { version: null } });
  });

  it("costs one round trip to Postgres and one to Redis, and one to Postgres after the response", async ({
    expect,
  }) => {
    const { item, service } = await cached("trips");
    const put = await asked(service, () => service.put(item, '"w"'));
    expect(put.inReply.redis).toBe(1);
    expect(put.inAll).toEqual({ redis: 1, postgres: 2 });
    const removed = await asked(service, () => service.remove(item));
    expect(removed.inAll).toEqual({ redis: 1, postgres: 2 });
  });

  it("leaves nothing in the outbox once Redis has confirmed", async ({ expect }) => {
    const { item, service } = await cached("confirmed");
    await service.put(item, '"w"');
    await service.settled();
    expect(await pending(service, item)).toBe(0);
    expect(service.failures).toEqual([]);
  });

  it("that is rejected costs one round trip and changes nothing", async ({ expect }) => {
    const { item, service } = await cached("refused");
    const refused = await asked(service, async () => {
      const condition = { kind: "absent" } as const;
      expect(await service.put(item, '"w"', { condition })).toMatchObject({ kind: "refused" });
    });
    expect(refused.inAll).toEqual({ redis: 0, postgres: 1 });
    expect(formatRead(await service.read(item))).toBe('hit "v"');
  });

  it("shares its background round trip with concurrent writes", async ({ expect }) => {
    const { item, service } = await cached("together");
    const puts = await asked(service, async () => {
      const ids = [1, 2, 3, 4, 5].map((n) => `together-${n}`);
      await Promise.all(ids.map((id) => service.put({ ...item, id }, "1")));
    });
    expect(puts.inAll.redis).toBe(5);
    expect(puts.inAll.postgres).toBeLessThan(10);
    expect(await pending(service, item)).toBe(0);
  });

  it("with invalidate=async responds first, and invalidates afterwards", async ({ expect }) => {
    const { item, service } = await cached("async");
    const put = await asked(service, async () => {
      const outcome = await service.put(item, '"w"', { invalidation: "async" });
      expect(outcome).toMatchObject({ kind: "written", invalidation: "pending" });
    });
    expect(put.inAll).toEqual({ redis: 1, postgres: 2 });
    expect(formatRead(await service.read(item))).toBe('miss "w"');
  });
});

describe("a write over a faulty network", () => {
  it("is applied once and succeeds if its response is lost", async ({ expect }) => {
    const { item, service } = await written("answer-lost");
    const before = await countVersions(service);
    for (const put of [{}, { idempotencyKey: "k" }]) {
      stores.postgres.faults.add({ target: "postgres", kind: "drop-response", count: 1 });
      const outcome = await service.put(item, '"w"', put);
      // The result is this request's own, not a replay of an earlier request.
      expect(outcome).toMatchObject({ kind: "written", isReplayed: false });
    }
    expect(await countVersions(service)).toBe(before + 3);
  });

  it("is not rejected by its own condition if its response is lost", async ({ expect }) => {
    const item = named("condition");
    const service = isolate();
    await service.read(item);
    const condition = { kind: "absent" } as const;
    stores.postgres.faults.add({ target: "postgres", kind: "drop-response", count: 1 });
    expect(await service.put(item, "1", { condition })).toMatchObject({
      kind: "written",
      isCreated: true,
    });
    stores.postgres.faults.add({ target: "postgres", kind: "drop-response", count: 1 });
    expect((await service.put(item, "2", { condition })).kind).toBe("refused");
    expect(formatRead(await service.read(item))).toBe("miss 1");
  });

  it("does not undo a newer write if a second copy of it arrives late", async ({ expect }) => {
    const { item, service } = await written("duplicate");
    stores.postgres.faults.add({
      target: "postgres",
      kind: "duplicate",
      delayMs: 300,
      count: 1,
      command: "SELECT",
    });
    await service.put(item, '"older"');
    await service.put(item, '"newer"');
    await new Promise((resolve) => setTimeout(resolve, 500));
    expect(formatRead(await service.read(item))).toBe('miss "newer"');
  });

  it("is reported as not applied if it was never sent", async ({ expect }) => {
    ignoreStalls();
    const { item } = await written("never-left");
    const service = isolate();
    stores.postgres.faults.add({ target: "postgres", kind: "drop-request" });
    // Continue until the database has been dead for so long that calls probe it first.
    const put = () => service.put(item, '"w"', { deadlineMs: 400 }).catch((error) => error);
    while ((await put()).fault !== "circuit_open");
    await expect(service.put(item, '"w"')).rejects.toMatchObject({
      fault: "circuit_open",
      outcome: "not_applied",
    });
  });

  it("works from a Worker whose clock is an hour wrong", async ({ expect }) => {
    const item = named("clock");
    for (const offMs of [3_600_000, -3_600_000]) {
      const service = isolate({ clock: () => Date.now() + offMs });
      expect(await service.put(item, String(offMs))).toMatchObject({ kind: "written" });
      expect(formatRead(await service.read(item))).toBe(`miss ${offMs}`);
      await service.settled();
    }
  });

  it("waits if the item has too many unexpired writes, and fails at its deadline", async ({
    expect,
  }) => {
    ignoreStalls({ aheadMs: 3_000 });
    const { item, service } = await written("too-many");
    await fillOperationRecords(service.stores().postgres, item);
    await expect(service.put(item, "64", { deadlineMs: 1_000 })).rejects.toMatchObject({
      storeCode: TOO_MANY_OPS,
      outcome: "not_applied",
    });
  });
});

/** Counts all writes that were applied. */
async function countVersions(service: Service): Promise<number> {
  const { postgres: port } = service.stores();
  const [row] = await port.query("SELECT nextval('edge_kv_items_version') AS version", []);
  return Number(row?.["version"]);
}
