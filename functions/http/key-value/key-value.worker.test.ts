import { env } from "cloudflare:workers";
import { describe, inject, it } from "vitest";
import { fromBase64, toBase64 } from "../../../shared/kernel/encoding/base64.ts";
import { VALUE_BYTES_MAX } from "../request/body.ts";
import { createTestService } from "../test/app-fixture.ts";
import { KEY_BYTES_MAX } from "./schema.ts";
import { registerRoutes } from "./test/register.ts";

const { call } = createTestService({ env, key: inject("apiKey"), routes: registerRoutes() });

let keys = 0;
const newKey = () => `/t/keys/key-${++keys}`;

const put = (path: string, body: BodyInit | null, headers: Record<string, string> = {}) =>
  call(path, { method: "PUT", body, headers });

const versionOf = (answer: { json(): unknown }) => (answer.json() as { version: string }).version;

describe("a key", () => {
  it("returns the bytes and the type that were written", async ({ expect }) => {
    const path = newKey();
    const bytes = Uint8Array.from({ length: 256 }, (_, i) => i);
    const written = await put(path, bytes, { "Content-Type": "image/x; q=1" });
    expect(written.status).toBe(201);
    expect(written.headers.get("ETag")).toBe(`"${versionOf(written)}"`);
    const read = await call(path);
    expect(read.status).toBe(200);
    expect(read.headers.get("Content-Type")).toBe("image/x; q=1");
    expect(read.headers.get("ETag")).toBe(written.headers.get("ETag"));
    expect(read.headers.get("Kv-Level")).toBe("all");
    expect((await put(path, "2")).status).toBe(200);
    expect((await call(path)).text).toBe("2");
  });

  it("can be empty or have the maximum size, but not one byte more", async ({ expect }) => {
    const path = newKey();
    expect((await put(path, null)).status).toBe(201);
    expect((await call(path)).text).toBe("");
    const longest = "x".repeat(VALUE_BYTES_MAX);
    expect((await put(path, longest)).status).toBe(200);
    expect((await call(path)).text).toBe(longest);
    const answer = await put(path, `${longest}x`);
    expect([answer.status, answer.code]).toEqual([413, "too_large"]);
  });

  it("is not written under a lower fencing token than before", async ({ expect }) => {
    const path = newKey();
    const under = (lock: string, fence: string) => ({ "Kv-Fence": `jobs/${lock}/${fence}` });
    expect((await put(path, "1", under("a", "7"))).status).toBe(201);
    expect((await put(path, "2", under("a", "9"))).status).toBe(200);
    for (const method of ["PUT", "DELETE"]) {
      const late = await call(path, { method, headers: under("a", "8") });
      expect([late.status, late.code]).toEqual([409, "stale_fence"]);
      expect(late.json()).toMatchObject({ highest: 9, outcome: "not_applied" });
    }
    expect((await call(path)).text).toBe("2");
    expect((await put(path, "3")).status).toBe(200);
    expect((await put(path, "4", under("a", "9"))).status).toBe(200);
  });

  it("can be guarded by locks of four spaces, and rejects a fifth", async ({ expect }) => {
    const path = newKey();
    const under = (space: string) => ({ "Kv-Fence": `${space}/lock/1` });
    for (const lock of ["a", "b", "c", "d"]) {
      expect((await put(path, "1", under(lock))).status).toBeLessThan(300);
    }
    const fifth = await put(path, "2", under("e"));
    expect([fifth.status, fifth.code]).toEqual([409, "too_many_fences"]);
    expect((await put(path, "2", under("d"))).status).toBe(200);
  });

  it("rejects a malformed Kv-Fence", async ({ expect }) => {
    for (const fence of [
      "7",
      "a/7",
      "a/b/0",
      "a/b/-1",
      "a/b/c",
      "./b/7",
      "a b/c/7",
      "a/b/7, a/b/8",
      "a/*/7",
      "a/b,/7",
      "a/..,b/7",
      "a/1,2,3,4,5,6,7,8,9/7",
    ]) {
      const answer = await put(newKey(), "1", { "Kv-Fence": fence });
      expect([fence, answer.code]).toEqual([fence, "bad_header"]);
    }
  });

  it("handles HEAD like GET, and returns 304 for the version in If-None-Match", async ({
    expect,
  }) => {
    const path = newKey();
    const version = versionOf(await put(path, "1"));
    const head = await call(path, { method: "HEAD" });
    expect([head.status, head.text, head.headers.get("ETag")]).toEqual([200, "", `"${version}"`]);
    for (const [tag, status] of [
      [`"${version}"`, 304],
      [`W/"${version}"`, 304],
      ["*", 304],
      ['"other"', 200],
    ] as const) {
      const answer = await call(path, { headers: { "If-None-Match": tag } });
      expect([tag, answer.status]).toEqual([tag, status]);
    }
  });

  it("is absent before it is written and after it is deleted", async ({ expect }) => {
    const path = newKey();
    expect((await call(path)).code).toBe("not_found");
    expect((await call(path, { method: "DELETE" })).status).toBe(204);
    await put(path, "1");
    expect((await call(path, { method: "DELETE" })).status).toBe(204);
    expect((await call(path)).status).toBe(404);
    expect((await put(path, "2")).status).toBe(201);
  });

  it("changes only if the condition holds; otherwise ETag has its version", async ({ expect }) => {
    const path = newKey();
    const refused = async (headers: Record<string, string>) => {
      const answer = await put(path, "x", headers);
      expect([answer.status, answer.code]).toEqual([412, "precondition_failed"]);
      expect(answer.json()).toMatchObject({ outcome: "not_applied" });
      return answer.headers.get("ETag");
    };
    expect(await refused({ "If-Match": "*" })).toBeNull();
    const version = versionOf(await put(path, "1", { "If-None-Match": "*" }));
    expect(await refused({ "If-None-Match": "*" })).toBe(`"${version}"`);
    expect(await refused({ "If-Match": '"other"' })).toBe(`"${version}"`);
    expect((await put(path, "2", { "If-Match": `W/"${version}"` })).status).toBe(200);
    const both = await put(path, "3", { "If-Match": "*", "If-None-Match": "*" });
    expect([both.status, both.code]).toEqual([400, "bad_header"]);
  });

  it("replays the first response to a retry, and rejects a different body with the same Idempotency-Key", async ({
    expect,
  }) => {
    const path = newKey();
    const again = { "Idempotency-Key": "once", "If-None-Match": "*" };
    const first = await put(path, "1", again);
    const second = await put(path, "1", again);
    expect([first.status, second.status, second.text]).toEqual([201, 201, first.text]);
    expect(first.headers.get("Idempotency-Replayed")).toBeNull();
    expect(second.headers.get("Idempotency-Replayed")).toBe("true");
    expect((await put(path, "2", again)).code).toBe("idempotency_mismatch");
    const otherType = await put(path, "1", { ...again, "Content-Type": "text/x" });
    expect(otherType.code).toBe("idempotency_mismatch");
  });

  it("reports the remaining TTL, which each write replaces", async ({ expect }) => {
    const path = newKey();
    const lifeOf = async () => (await call(path)).headers.get("Kv-Expires-In-Ms");
    expect((await put(`${path}?ttlMs=60000`, "1")).status).toBe(201);
    expect(Number(await lifeOf())).toBeGreaterThan(0);
    expect(Number(await lifeOf())).toBeLessThanOrEqual(60_000);
    expect((await put(path, "2")).status).toBe(200);
    expect(await lifeOf()).toBeNull();
    const once = { "Idempotency-Key": "once" };
    expect((await put(`${path}?ttlMs=60000`, "3", once)).status).toBe(200);
    expect((await put(`${path}?ttlMs=50000`, "3", once)).code).toBe("idempotency_mismatch");
    for (const wrong of ["0", "1.5", "soon", "31622400001"]) {
      const answer = await put(`${path}?ttlMs=${wrong}`, "4");
      expect([wrong, answer.status, answer.code]).toEqual([wrong, 400, "bad_query"]);
    }
  });

  it("re-evaluates a rejected write that is retried with another condition", async ({ expect }) => {
    const path = newKey();
    const { version } = (await put(path, "1")).json() as { version: string };
    const once = { "Idempotency-Key": "once" };
    const wrong = { ...once, "If-Match": '"other"' };
    expect((await put(path, "2", wrong)).json()).toMatchObject({ status: 412, neverApplied: true });
    const right = { ...once, "If-Match": `"${version}"` };
    const written = await put(path, "2", right);
    expect([written.status, written.headers.get("Idempotency-Replayed")]).toEqual([200, null]);
    for (const again of [right, wrong]) {
      const { headers } = await put(path, "2", again);
      expect(headers.get("Idempotency-Replayed")).toBe("true");
    }
  });

  it('distinguishes the conditions "exists" and "absent"', async ({ expect }) => {
    const path = newKey();
    const once = { "Idempotency-Key": "once" };
    expect((await put(path, "1", { ...once, "If-Match": "*" })).status).toBe(412);
    expect((await put(path, "1", { ...once, "If-None-Match": "*" })).status).toBe(201);
  });

  const names: readonly [name: string, segment: string, status: number][] = [
    ["a slash", "a%2Fb", 201],
    ["a space and a percent sign", "%20%25", 201],
    ["characters of three bytes", "%E6%97%A5", 201],
    ["the longest size", "x".repeat(KEY_BYTES_MAX), 201],
    ["one byte too many", "x".repeat(KEY_BYTES_MAX + 1), 400],
    ["one byte too many in fewer characters", `${"%C3%BC".repeat(KEY_BYTES_MAX / 2)}x`, 400],
    ["bytes that are no UTF-8", "%ff", 400],
  ];
  for (const [name, segment, status] of names) {
    it(`of ${name} gets status ${status}`, async ({ expect }) => {
      const answer = await put(`/t/keys/${segment}`, "1");
      expect(answer.status).toBe(status);
      if (status === 400) expect(answer.code).toBe("bad_key");
      else expect((await call(`/t/keys/${segment}`)).text).toBe("1");
    });
  }

  it("has a type of bounded length", async ({ expect }) => {
    const long = await put(newKey(), "1", { "Content-Type": `text/${"x".repeat(251)}` });
    expect([long.status, long.code]).toEqual([400, "bad_header"]);
  });

  it("has the default type when its writer sent an empty one", async ({ expect }) => {
    const path = newKey();
    await put(path, new Uint8Array(1), { "Content-Type": "" });
    expect((await call(path)).headers.get("Content-Type")).toBe("application/octet-stream");
  });
});

describe("base64", () => {
  it("encodes and decodes any number of bytes", ({ expect }) => {
    for (const length of [0, 1, 2, 3, 8_191, 8_193, 100_000]) {
      const bytes = Uint8Array.from({ length }, (_, i) => (i * 7) & 255);
      expect(fromBase64(toBase64(bytes))).toEqual(bytes);
    }
    expect(toBase64(new TextEncoder().encode("any"))).toBe("YW55");
  });
});
