import { describe, it } from "vitest";
import { type ClientOptions, createClient } from "./index.ts";

describe("a client", () => {
  for (const url of [undefined, "", "localhost:8787", "ftp://x", "http://", "https://x?a=1"]) {
    it(`rejects the URL ${url}`, ({ expect }) => {
      const make = () => createClient({ url, key: "k" } as ClientOptions);
      expect(make).toThrow(/^url must be the address of the service, such as https:.*It is /);
    });
  }

  for (const key of ["", "two words", "key\n"]) {
    it(`rejects the key ${JSON.stringify(key)}`, ({ expect }) => {
      const make = () => createClient({ url: "http://x", key } as ClientOptions);
      expect(make).toThrow(/^key must be an API key of the service/);
    });
  }

  it("requests a lease of 10 s unless ttlMs is set", async ({ expect }) => {
    const asked: unknown[] = [];
    const fetch = async (_: string, { body }: RequestInit) => {
      asked.push(JSON.parse(String(body)));
      return Response.json({ code: "deadlock", retryable: false }, { status: 409 });
    };
    const kv = createClient({ url: "http://x", key: "k", fetch });
    await expect(kv.lock("a", async () => {})).rejects.toThrow();
    expect(asked).toMatchObject([{ ttlMs: 10_000 }]);
  });

  it("finds a service below a path, and sends no key if it has none", async ({ expect }) => {
    const asked: unknown[] = [];
    const fetch = async (url: string, { headers }: RequestInit) => {
      asked.push([url, new Headers(headers).get("Authorization")]);
      return Response.json({ status: "live" });
    };
    for (const own of [{ key: undefined }, { key: "k" }]) {
      const kv = createClient({ url: "http://x/kv/", fetch, ...own });
      expect((await kv.request("GET /health/live")).data).toEqual({ status: "live" });
    }
    expect(asked).toEqual([
      ["http://x/kv/health/live", null],
      ["http://x/kv/health/live", "Bearer k"],
    ]);
  });
});
