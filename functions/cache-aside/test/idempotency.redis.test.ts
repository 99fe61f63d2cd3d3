import { describe, inject, it } from "vitest";
import type { UpstreamError } from "../../../shared/kernel/errors.ts";
import { buildOp } from "../../http/request/idempotency-key.ts";
import {
  IDEMPOTENCY_TTL_MS,
  probeWrite,
  TOO_MANY_OPS,
  UNEXPIRED_WRITES_MAX,
} from "../postgres/items.ts";
import { createArrivals } from "./arrivals.ts";
import { itemsOf } from "./names.ts";

const addresses = { redis: inject("redis"), databaseUrl: inject("postgres").databaseUrl };
const { postgres, arrive, written, storedValue, setBack, opsOf } = createArrivals(addresses);
const named = itemsOf("ops");

describe("the operation ID of a write", () => {
  it("is retained until the latest expiry of its copies", async ({ expect }) => {
    const item = named("stays-known");
    await written(item, { value: "1", key: "k" });
    await arrive(item, { value: "1", key: "k", expiresInMs: 13_000 });
    await arrive(item, { value: "3", key: "l" });
    await arrive(item, { value: "4", key: "l", expiresInMs: 13_000 });
    await setBack(item, 5_000 + IDEMPOTENCY_TTL_MS);
    await written(item, { value: "2" });
    expect(await arrive(item, { value: "1", key: "k" })).toMatchObject({ isReplayed: true });
    expect(await arrive(item, { value: "4", key: "l" })).toEqual({ kind: "mismatch" });
    expect(await storedValue(item)).toBe("2");
  });

  it("is retained for a minute after its expiry, so that a retry does not write again", async ({
    expect,
  }) => {
    const item = named("known-on");
    const condition = { kind: "absent" } as const;
    const first = await written(item, { key: "k", condition });
    await setBack(item, IDEMPOTENCY_TTL_MS);
    await written(item, { value: "2" });
    const again = await arrive(item, { key: "k", condition });
    expect(again).toEqual({ ...first, isReplayed: true });
    expect(await storedValue(item)).toBe("2");
  });

  it("is dropped after that minute, so that the key can be reused", async ({ expect }) => {
    const item = named("forgotten");
    await written(item, { value: "1", key: "k" });
    await setBack(item, 5_000 + IDEMPOTENCY_TTL_MS);
    expect(await written(item, { value: "2", key: "k" })).toMatchObject({ isReplayed: false });
  });

  it("is dropped at its expiry if the write had no idempotency key", async ({ expect }) => {
    const item = named("forgotten-at-once");
    await written(item, { key: null, nonce: "n" });
    await setBack(item, 5_000);
    await written(item, { key: null });
    expect(await opsOf(item)).toBe(1);
  });
});

describe("the operation IDs of an item", () => {
  it(`are limited to ${UNEXPIRED_WRITES_MAX} unexpired ones, and a further write is rejected and not recorded`, async ({
    expect,
  }) => {
    const item = named("ops");
    for (let n = 0; n < UNEXPIRED_WRITES_MAX; n += 1) {
      await written(item, { value: String(n), key: `k${n}`, expiresInMs: 10_000 });
    }
    const tooMany = arrive(item, { value: "64", key: "k64" });
    await expect(tooMany).rejects.toMatchObject({
      name: "UpstreamError",
      storeCode: TOO_MANY_OPS,
      outcome: "not_applied",
    } satisfies Partial<UpstreamError>);
    expect(await arrive(item, { value: "0", key: "k0" })).toMatchObject({ isReplayed: true });
    expect(await storedValue(item)).toBe(String(UNEXPIRED_WRITES_MAX - 1));
  });

  it("are retained after their expiry only while there is space", async ({ expect }) => {
    const item = named("ops-expire");
    for (let round = 0; round < 3; round += 1) {
      for (let n = 0; n < UNEXPIRED_WRITES_MAX; n += 1)
        await written(item, { value: "1", key: `${round} ${n}` });
      await setBack(item, 6_000);
    }
    await written(item, { value: "2" });
    expect(await opsOf(item)).toBe(2 * UNEXPIRED_WRITES_MAX);
    expect(await written(item, { key: "2 0" })).toMatchObject({ isReplayed: true });
    expect(await written(item, { key: "0 63" })).toMatchObject({ isReplayed: false });
  });

  it("make a probe suspect an eviction for a minute, even if half of the later writes had no key", async ({
    expect,
  }) => {
    const item = named("probed");
    const startedAtMs = Date.now();
    const op = buildOp({ method: "PUT", idempotencyKey: "k", body: "1" }, () => "n");
    const write = { item, value: "1", op, condition: { kind: "none" } } as const;
    const probe = () => probeWrite(postgres, write, { timeoutMs: 10_000, expiresAtMs: 0 });
    await written(item, { key: "k" });
    expect(await probe()).toMatchObject({ kind: "written", isCreated: true });
    for (const copy of [{}, { key: null }]) {
      await setBack(item, 13_000);
      for (let n = 0; n < UNEXPIRED_WRITES_MAX; n += 1)
        await written(item, { ...copy, expiresInMs: 13_000 });
    }
    await setBack(item, 5_000);
    // The oldest remaining write expired 5 s ago, plus the time that this test has taken.
    const remembersMs = expect.toSatisfy(
      (ms) => ms >= 5_000 && ms <= 5_000 + Date.now() - startedAtMs,
    );
    expect(await probe()).toMatchObject({ kind: "refused", mayHaveForgotten: true, remembersMs });
    await setBack(item, IDEMPOTENCY_TTL_MS);
    expect(await probe()).toMatchObject({ kind: "refused", mayHaveForgotten: false });
  });
});
