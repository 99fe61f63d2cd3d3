import { exports } from "cloudflare:workers";
import { describe, inject, it } from "vitest";
import { openSignedIn, type TestResponse } from "./browser.ts";

const service = {
  fetch: (url: string, init: RequestInit) => exports.default.fetch(url, init),
  origin: "https://worker.test",
  key: inject("apiKey"),
};

const signedIn = (more?: object) => openSignedIn(service, more);
const tagOf = ({ headers }: TestResponse) => headers.get("ETag") ?? "";

describe("a session", () => {
  it("is changed only if it has the version in If-Match", async ({ expect }) => {
    const browser = await signedIn({ data: { a: 1 } });
    const first = tagOf(await browser.call("GET", "/session"));
    const patched = await browser.call("PATCH", "/session", { body: { set: { b: [2] } } });
    expect(patched).toMatchObject({ status: 200, body: { version: "2" } });
    const second = tagOf(patched);
    expect(second).not.toBe(first);
    for (const tag of [first, '"1"', second.replace(/2"$/, '"')]) {
      const stale = await browser.call("PATCH", "/session", {
        body: { unset: ["a"] },
        headers: { "If-Match": tag },
      });
      expect(stale, tag).toMatchObject({
        status: 412,
        body: { code: "precondition_failed", outcome: "not_applied" },
      });
      expect(tagOf(stale)).toBe(second);
    }
    const fresh = await browser.call("PATCH", "/session", {
      body: { set: {}, unset: ["a"] },
      headers: { "If-Match": `W/${second}` },
    });
    expect(fresh).toMatchObject({ status: 200, body: { version: "3" } });
    const byVersion = { body: { unset: ["none"] }, headers: { "If-Match": '"3"' } };
    expect(await browser.call("PATCH", "/session", byVersion)).toMatchObject({ status: 200 });
    for (const tag of ["*", '"3"']) {
      const odd = { body: { set: { b: 9 } }, headers: { "If-None-Match": tag } };
      const rejected = await browser.call("PATCH", "/session", odd);
      expect(rejected).toMatchObject({ status: 400, body: { code: "bad_header" } });
    }
    const any = { body: { set: {} }, headers: { "If-Match": "*" } };
    expect(await browser.call("PATCH", "/session", any)).toMatchObject({ status: 200 });
    expect(await browser.call("GET", "/session")).toMatchObject({ body: { data: { b: [2] } } });
  });

  it("is not changed under the ETag of another session", async ({ expect }) => {
    const [ann, bob] = [await signedIn({ data: { street: "Elm" } }), await signedIn()];
    const tags = [tagOf(await ann.call("GET", "/session"))];
    const edits = [
      ["PATCH", "/session", { set: { street: "Elm" } }],
      ["PUT", "/session/cart/pen", { quantity: 1 }],
      ["POST", "/session/cart/pen/add", { quantity: 1 }],
      ["DELETE", "/session/cart/cup", undefined],
    ] as const;
    for (const [method, path, body] of edits)
      tags.push(tagOf(await ann.call(method, path, { body })));
    for (const tag of tags) {
      for (const [method, path, body] of edits) {
        const edit = await bob.call(method, path, { body, headers: { "If-Match": tag } });
        expect(edit, `${method} ${path}`).toMatchObject({ status: 412 });
        const own = { body: { unset: ["none"] }, headers: { "If-Match": tagOf(edit) } };
        expect(await bob.call("PATCH", "/session", own)).toMatchObject({ status: 200 });
      }
    }
    expect(await bob.call("GET", "/session")).toMatchObject({
      body: { data: {}, cart: {}, version: "1" },
    });
  });

  it("accepts a retried edit with the same Idempotency-Key and the version that was reported", async ({
    expect,
  }) => {
    const browser = await signedIn();
    const old = tagOf(await browser.call("GET", "/session"));
    await browser.call("PATCH", "/session", { body: { set: { a: 1 } } });
    const add = (tag: string) =>
      browser.call("POST", "/session/cart/cup/add", {
        body: { quantity: 1 },
        headers: { "If-Match": tag, "Idempotency-Key": "click" },
      });
    const rejected = await add(old);
    expect(rejected).toMatchObject({ status: 412 });
    expect((await add(old)).headers.get("Idempotency-Replayed")).toBe("true");
    expect(await add(tagOf(rejected))).toMatchObject({ status: 200, body: { cart: { cup: 1 } } });
    expect(await add(old)).toMatchObject({ status: 200, body: { cart: { cup: 1 } } });
  });
});
