import { env } from "cloudflare:workers";
import { Hono } from "hono";
import { secureHeaders } from "hono/secure-headers";
import { describe, inject, it } from "vitest";
import { bloomSstable } from "./bloom-sstable/index.ts";
import { createTestService } from "./http/test/app-fixture.ts";

const { call } = createTestService({ env, key: inject("apiKey") });

const PAGE = "<script>alert(1)</script>";
const STORE = "/bloom-sstable/stores/stored-bytes";
const SANDBOX = "default-src 'none'; style-src 'unsafe-inline'; sandbox";

async function stored(base: string, type: string): Promise<string> {
  const path = `${base}/keys/watched:${crypto.randomUUID()}`;
  // A long deadline, because the first call creates the ring.
  const headers = { "Content-Type": type, "Kv-Deadline-Ms": "10000" };
  await call(path, { method: "PUT", headers, body: PAGE });
  return path;
}

const guardsOf = ({ headers }: { readonly headers: Headers }) =>
  ["Content-Security-Policy", "Content-Disposition", "X-Content-Type-Options"].map((name) =>
    headers.get(name),
  );

describe("a stored value", () => {
  it.for(["/coordinator-ring", "/quorum-consistency", "/sharding-replica", STORE])(
    "of %s comes back unchanged, but never as a page or a script",
    async (base, { expect }) => {
      const path = await stored(base, "text/html");
      const watches = base === STORE ? [] : [`${path}/watch`, `${path}/watch?waitMs=1000`];
      for (const url of [path, ...watches]) {
        const read = await call(url);
        expect([read.text, read.headers.get("Content-Type")]).toEqual([PAGE, "text/html"]);
        expect(read.headers.get("Vary")).toContain("Sec-Fetch-Dest");
        for (const one of [read, await call(url, { method: "HEAD" })]) {
          expect(guardsOf(one)).toEqual([SANDBOX, "attachment", "nosniff"]);
        }
        // Not 304, with which a browser would run its cached copy.
        const headers = { "Sec-Fetch-Dest": "script", "If-None-Match": "*" };
        expect((await call(url, { headers })).code).toBe("bad_header");
      }
      const unchanged = await call(path, { headers: { "If-None-Match": "*" } });
      expect([unchanged.status, ...guardsOf(unchanged)]).toEqual([
        304,
        SANDBOX,
        "attachment",
        "nosniff",
      ]);
    },
  );

  it.for([
    ["image/svg+xml", "attachment"],
    ["application/xhtml+xml", "attachment"],
    ["text/xml", "attachment"],
    ["application/pdf", "attachment"],
    ["multipart/x-mixed-replace; boundary=a", "attachment"],
    ["unknown/unknown", "attachment"],
    ["text/plain; charset=utf-8, text/html", "attachment"],
    ["text/plain; charset=UTF-8", null],
    ["application/json", null],
    ["image/png", null],
  ] as const)("of type %s has the disposition %s", async ([type, disposition], { expect }) => {
    const read = await call(await stored(STORE, type), { method: "HEAD" });
    expect(read.headers.get("Content-Type")).toBe(type);
    expect(guardsOf(read)).toEqual([SANDBOX, disposition, "nosniff"]);
  });

  it("is served for every purpose except execution", async ({ expect }) => {
    const path = await stored(STORE, "text/javascript");
    const statusOf = async (name: string, value: string) =>
      (await call(path, { headers: { [name]: value } })).status;
    for (const use of ["worker", "sharedworker", "serviceworker", "audioworklet", "xslt"]) {
      expect([use, await statusOf("Sec-Fetch-Dest", use)]).toEqual([use, 400]);
    }
    expect(await statusOf("Service-Worker", "script")).toBe(400);
    for (const use of ["empty", "document", "image", "video", "style", "font"]) {
      expect([use, await statusOf("Sec-Fetch-Dest", use)]).toEqual([use, 200]);
    }
  });

  it("is not rendered as a page even if the app replaces the security policy", async ({
    expect,
  }) => {
    const app = new Hono()
      .use(secureHeaders({ contentSecurityPolicy: { defaultSrc: ["'self'"] } }))
      .route("/bloom-sstable", bloomSstable());
    const context = { waitUntil() {}, passThroughOnException() {}, props: {} };
    const headers = { Authorization: `Bearer ${inject("apiKey")}` };
    const read = await app.request(await stored(STORE, "text/html"), { headers }, env, context);
    expect(guardsOf(read)).toEqual(["default-src 'self'", "attachment", "nosniff"]);
  });
});
