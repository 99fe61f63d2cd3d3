import { env, exports } from "cloudflare:workers";
import { describe, inject, it } from "vitest";
import { KvError, patterns } from "../../library/index.ts";
import { newStore } from "./new-store.ts";

function newBatches() {
  const { call } = newStore(exports.default, inject("apiKey"));
  const batch = (operations: readonly object[], headers: Record<string, string> = {}) =>
    call("POST", "/batch", { body: { operations }, headers });
  const keys = async () =>
    (await call("GET", "/keys")).body.items.map(({ key }: { key: string }) => key);
  return { call, batch, keys };
}

const put = (key: string, more = {}) => ({ put: { key, value: 1, ...more } });

describe("a batch with conditions", () => {
  it("transfers money between two keys, concurrently with other transfers", async ({ expect }) => {
    const bank = patterns(env, { tenant: "test" }).store(`s-${crypto.randomUUID()}`);
    await bank.batch(["ann", "bob"].map((key) => ({ put: { key, value: 100, ifAbsent: true } })));

    async function move(from: string, to: string, sum: number, idempotencyKey: string) {
      const added = async (key: string, more: number) => {
        const old = await bank.entry<number>(key);
        return {
          put: { key, value: (old?.value ?? 0) + more, ifUnchanged: old },
        };
      };
      try {
        await bank.batch([await added(from, -sum), await added(to, sum)], { idempotencyKey });
      } catch (error) {
        if (!(error instanceof KvError) || error.code !== "precondition_failed") throw error;
        await move(from, to, sum, idempotencyKey);
      }
    }

    await Promise.all([
      move("ann", "bob", 10, "t1"),
      move("bob", "ann", 3, "t2"),
      move("ann", "cid", 5, "t3"),
    ]);
    await expect(move("ann", "bob", 10, "t1")).rejects.toMatchObject({
      code: "idempotency_mismatch",
    });
    expect(await Promise.all(["ann", "bob", "cid"].map((key) => bank.get(key)))).toEqual([
      88, 107, 5,
    ]);
  });

  it("names the key whose condition failed, and a retry gets the same response although the key has changed", async ({
    expect,
  }) => {
    const { batch, keys } = newBatches();
    const operations = [put("a"), { delete: { key: "ä", ifVersion: "*" } }];
    const once = { "Idempotency-Key": "once" };
    const rejection = { status: 412, body: { code: "precondition_failed", key: "ä" } };
    expect(await batch(operations, once)).toMatchObject(rejection);
    await batch([put("ä")]);
    const again = await batch(operations, once);
    expect([again, again.headers.get("Idempotency-Replayed")]).toMatchObject([rejection, "true"]);
    expect(await keys()).toEqual(["ä"]);
    expect((await batch(operations)).status).toBe(200);
    expect(await keys()).toEqual(["a"]);
  });

  it("is evaluated again after a rejection if only its values differ, so a mismatch means that a batch was applied", async ({
    expect,
  }) => {
    const { batch } = newBatches();
    const send = async (value: number) =>
      (await batch([put("a", { value, ifVersion: "*" })], { "Idempotency-Key": "once" })).status;
    expect(await send(1)).toBe(412);
    await batch([put("a")]);
    expect([await send(2), await send(3), await send(2)]).toEqual([200, 422, 200]);
  });

  it("stores the numbers of JSON values as they were sent, and limits their size as sent", async ({
    expect,
  }) => {
    const store = `http://x/bloom-sstable/stores/s-${crypto.randomUUID()}`;
    const headers = { Authorization: `Bearer ${inject("apiKey")}` };
    const stored = async (json: string) => {
      const reply = await exports.default.fetch(`${store}/batch`, {
        method: "POST",
        headers: { ...headers, "Content-Type": "application/json" },
        body: `{"operations":[{"delete":{"key":"b"}},{"put":{"key":"a","value":${json},"ttlMs":6e4}}]}`,
      });
      const text = await reply.text();
      return reply.ok ? (await exports.default.fetch(`${store}/keys/a`, { headers })).text() : text;
    };
    const values = [
      '{"id":12345678901234567891}',
      "[1.50,-0,1e400,0.1234567890123456789]",
      "9007199254740993",
      `[${"1e20,".repeat(20_000)}0]`,
    ];
    for (const json of values) expect(await stored(json)).toBe(json);
    expect(await stored(`1.${"0".repeat(262_143)}`)).toContain(
      "body.operations.1.put.value must be at most 262144 bytes",
    );
  });

  it("checks its fencing token for each key, and stores the token only if the batch is applied", async ({
    expect,
  }) => {
    const { call, batch, keys } = newBatches();
    const under = (fence: number) => ({ "Kv-Fence": `jobs/a/${fence}` });
    expect((await batch([put("a"), put("b", { ifVersion: "*" })], under(9))).status).toBe(412);
    expect((await batch([put("a"), put("b")], under(8))).status).toBe(200);
    const stale = { status: 409, body: { code: "stale_fence", highest: 8 } };
    expect(await batch([put("c"), put("b")], under(7))).toMatchObject(stale);
    expect(await call("DELETE", "/keys/a", { headers: under(7) })).toMatchObject(stale);
    expect(await keys()).toEqual(["a", "b"]);
  });

  it.for([{}, { ...put("a"), delete: { key: "a" } }])(
    "is rejected with the operation %j",
    async (operation, { expect }) => {
      expect((await newBatches().batch([operation])).status).toBe(400);
    },
  );

  it.for<[string, object]>([
    ["both conditions", { ifVersion: "1", ifAbsent: true }],
    ["an empty version", { ifVersion: "" }],
    ["two values", { valueBase64: "" }],
    ["a type for JSON", { contentType: "text/plain" }],
    ["no value", { value: undefined }],
    ["a value that is too large", { value: "ä".repeat(131_072) }],
  ])("is rejected with %s", async ([, more], { expect }) => {
    const { status, body } = await newBatches().batch([put("a"), put("b", more)]);
    expect([status, body.errors[0].at]).toEqual([400, expect.stringMatching(/^body.operations.1/)]);
  });
});
