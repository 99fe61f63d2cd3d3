import { env } from "cloudflare:workers";
import { describe, it } from "vitest";
import { patterns } from "../index.ts";
import { clientOf, newName, TRANSPORTS } from "./transports.ts";

describe.for(Object.entries(TRANSPORTS))("an option that cannot be sent, %s", ([, transport]) => {
  const kv = transport();
  const store = kv.store(newName());

  it.for<[what: string, options: object, at: string]>([
    ["a deadline that is NaN", { deadlineMs: Number.NaN }, "deadlineMs"],
    ["a Japanese idempotency key", { idempotencyKey: "注文-1" }, "header.Idempotency-Key"],
    ["an idempotency key of two lines", { idempotencyKey: "a\nb" }, "header.Idempotency-Key"],
    ["an empty idempotency key", { idempotencyKey: "" }, "header.Idempotency-Key"],
    ["a long idempotency key", { idempotencyKey: "x".repeat(129) }, "header.Idempotency-Key"],
    ["a version of two lines", { ifVersion: "1\n2" }, "header.If-Match"],
    ["a Japanese version", { ifVersion: "一" }, "header.If-Match"],
    ["a fence of two lines", { held: { proof: "a/b\n/1" } }, "header.Kv-Fence"],
    ["a bare fencing token", { held: 7 }, "header.Kv-Fence"],
  ])("is rejected, and nothing is written: %s", async ([, options, at], { expect }) => {
    const key = newName();
    const error = await store.set(key, 1, options).catch((thrown: unknown) => thrown);
    expect(error).toMatchObject({ code: "bad_header", retryable: false, errors: [{ at }] });
    expect([Object(error).outcome, await store.get(key)]).toEqual([undefined, null]);
  });

  it.for([0, -0.5])("treats a deadline of %d as already passed", async (deadlineMs, { expect }) => {
    await expect(store.set("late", 1, { deadlineMs })).rejects.toMatchObject({
      code: "deadline",
      outcome: "not_applied",
      detail: expect.stringContaining("not sent"),
    });
  });

  it("accepts a fractional or huge deadline", async ({ expect }) => {
    for (const deadlineMs of [9_999.5, 1e300, Number.POSITIVE_INFINITY]) {
      expect(await store.get("missing", { deadlineMs })).toBeNull();
    }
  });

  it("rejects a lock wait of NaN", async ({ expect }) => {
    await expect(kv.lock(newName(), () => {}, { waitMs: Number.NaN })).rejects.toMatchObject({
      code: "bad_body",
    });
  });
});

it.for([Number.NaN, Number.POSITIVE_INFINITY, -1e12])(
  "a wait of %d is rejected as invalid",
  async (waitMs, { expect }) => {
    const client = clientOf();
    const input = { path: { key: "watched:a" }, query: { waitMs } };
    const { error } = await client.request("GET /coordinator-ring/keys/{key}/watch", input);
    expect(error?.code).toBe("bad_query");
  },
);

it("a default deadline of 0 ends `watch` instead of being retried", async ({ expect }) => {
  const watching = patterns(env, { deadlineMs: 0 }).ring.watch("watched:a", () => {});
  await expect(watching).rejects.toThrow("deadlineMs must be a positive number, not 0");
});
