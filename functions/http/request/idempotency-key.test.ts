import { describe, it } from "vitest";
import { buildOp } from "./idempotency-key.ts";

const put = { method: "PUT", idempotencyKey: "k", body: "1" } as const;
const newId = () => "id";

describe("the operation ID of a write", () => {
  it("is the same for the same key and method, and has 32 hex digits", ({ expect }) => {
    const { nonce, ...op } = buildOp(put, newId);
    expect(buildOp({ ...put }, () => "other")).toEqual({ ...op, nonce: "other" });
    expect(nonce).toBe("id");
    expect(buildOp(put, newId).id).toMatch(/^[0-9a-f]{32}$/);
    expect(buildOp(put, newId).body).toMatch(/^[0-9a-f]{32}$/);
  });

  it("differs by method and key, and has the hash of the body", ({ expect }) => {
    const { id, body } = buildOp(put, newId);
    expect(buildOp({ ...put, method: "DELETE" }, newId).id).not.toBe(id);
    expect(buildOp({ ...put, idempotencyKey: "l" }, newId).id).not.toBe(id);
    expect(buildOp({ ...put, body: "2" }, newId).id).toBe(id);
    expect(buildOp({ ...put, body: "2" }, newId).body).not.toBe(body);
  });

  it("includes a hash of the condition in its nonce", ({ expect }) => {
    const [first, second] = ['"1"', '"2"'].map((condition) =>
      buildOp({ ...put, condition }, newId),
    );
    expect(first).toEqual({
      ...buildOp(put, newId),
      nonce: expect.stringMatching(/^id\.[0-9a-z]+$/),
    });
    expect(second?.nonce).not.toBe(first?.nonce);
  });

  it("is random without an idempotency key, and never equal to one made from a key", ({
    expect,
  }) => {
    const own = { ...put, idempotencyKey: undefined };
    expect(buildOp(own, () => "a").id).not.toBe(buildOp(own, () => "b").id);
    expect(buildOp(own, () => "a")).toMatchObject({ body: "", nonce: "" });
    expect(buildOp({ ...put, idempotencyKey: "a" }, newId).id).not.toBe(buildOp(own, () => "a").id);
  });
});
