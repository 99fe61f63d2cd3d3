import { env } from "cloudflare:workers";
import { sha256 } from "@noble/hashes/sha2.js";
import { bytesToHex, utf8ToBytes } from "@noble/hashes/utils.js";
import { describe, it } from "vitest";
import { createTestService } from "../../../http/test/app-fixture.ts";
import { newUser, openBrowser, type Service } from "../browser.ts";

const hashOf = (key: string) => bytesToHex(sha256(utf8ToBytes(key)));
const KEYS = [
  { id: "a", sha256: hashOf("acme"), tenant: "acme", scopes: ["read", "write"] },
  { id: "b", sha256: hashOf("other"), tenant: "other", scopes: ["read", "write"] },
  { id: "c", sha256: hashOf("reader"), tenant: "acme", scopes: ["read"] },
  { id: "d", sha256: hashOf("writer"), tenant: "acme", scopes: ["write"] },
];
const shell = createTestService({ env, key: "", bindings: { API_KEYS: JSON.stringify(KEYS) } });

/** The service for a backend with this key, which sends no cookie. */
function backend(key: string) {
  const service: Service = {
    async fetch(url, init) {
      const { status, headers, text } = await shell.call(url, init);
      return new Response(text === "" ? null : text, { status, headers });
    },
    origin: "https://worker.test",
    key,
  };
  const browser = openBrowser(service);
  const headers = { Authorization: `Bearer ${key}`, Origin: "", Cookie: "" };
  return {
    service,
    signIn: async (userId: string, device = "phone") => {
      const one = openBrowser(service);
      const { status, body } = await one.signIn(userId, { device });
      if (status !== 201) throw new Error(`the sign-in was answered with ${status}`);
      return {
        publicId: String(body["publicId"]),
        statusOf: async () => (await one.call("GET", "/session")).status,
      };
    },
    call: (method: string, userId: string, publicId?: string) => {
      const one = publicId === undefined ? "" : `/${publicId}`;
      return browser.call(method, `/users/${encodeURIComponent(userId)}/sessions${one}`, {
        headers,
      });
    },
  };
}

const acme = backend("acme");

describe("a backend with an API key", () => {
  it("lists the sessions of a user, and ends one or all", async ({ expect }) => {
    const userId = newUser();
    const [a, b, c] = [
      await acme.signIn(userId, "a"),
      await acme.signIn(userId, "b"),
      await acme.signIn(userId, "c"),
    ];
    const listed = await acme.call("GET", userId);
    expect(listed).toMatchObject({ status: 200, body: { sessions: [{}, {}, {}] } });
    expect(listed.body["sessions"]).toContainEqual({
      publicId: a.publicId,
      device: "a",
      createdAt: expect.any(Number),
      lastSeenAt: expect.any(Number),
    });
    for (const _ of ["first", "again"]) {
      expect(await acme.call("DELETE", userId, a.publicId)).toMatchObject({ status: 204 });
    }
    expect([await a.statusOf(), await b.statusOf(), await c.statusOf()]).toEqual([401, 200, 200]);
    expect(await acme.call("DELETE", userId)).toMatchObject({ status: 200, body: { ended: 2 } });
    expect([await b.statusOf(), await c.statusOf()]).toEqual([401, 401]);
    expect(await acme.call("DELETE", userId)).toMatchObject({ status: 200, body: { ended: 0 } });
    expect(await acme.call("GET", userId)).toMatchObject({ status: 200, body: { sessions: [] } });
    const since = await acme.signIn(userId);
    expect(await since.statusOf()).toBe(200);
  });

  it("sees and ends only sessions of its own tenant, and of the user that it names", async ({
    expect,
  }) => {
    const userId = newUser();
    const mine = await acme.signIn(userId);
    const other = backend("other");
    expect(await other.call("GET", userId)).toMatchObject({ body: { sessions: [] } });
    expect(await other.call("DELETE", userId, mine.publicId)).toMatchObject({ status: 204 });
    expect(await other.call("DELETE", userId)).toMatchObject({ body: { ended: 0 } });
    expect(await acme.call("DELETE", newUser(), mine.publicId)).toMatchObject({ status: 204 });
    expect(await mine.statusOf()).toBe(200);
  });

  it("needs the scope read to list and write to end", async ({ expect }) => {
    const userId = newUser();
    const [reader, writer] = [backend("reader"), backend("writer")];
    const rejected = { status: 403, body: { code: "missing_scope" } };
    expect(await reader.call("GET", userId)).toMatchObject({ status: 200 });
    expect(await reader.call("DELETE", userId)).toMatchObject(rejected);
    expect(await reader.call("DELETE", userId, "x")).toMatchObject(rejected);
    expect(await writer.call("GET", userId)).toMatchObject(rejected);
    expect(await writer.call("DELETE", userId)).toMatchObject({ status: 200 });
    expect(await backend("unknown").call("GET", userId)).toMatchObject({ status: 401 });
  });

  it("names users by the ids that other systems have given them", async ({ expect }) => {
    const suffix = newUser();
    const ids = [
      "auth0|62c1",
      "ann+shop@example.com",
      "a/b",
      "é 漢字 📱",
      "100%",
      "%2F",
      "?a=b&c#d",
      'a;b=c, "d"',
    ];
    for (const id of [...ids.map((one) => one + suffix), "x".repeat(256)]) {
      const one = await acme.signIn(id);
      expect(await one.statusOf(), id).toBe(200);
      const { body } = await acme.call("GET", id);
      expect(body["sessions"], id).toContainEqual(
        expect.objectContaining({ publicId: one.publicId }),
      );
      expect(await acme.call("DELETE", id), id).toMatchObject({ status: 200 });
      expect(await one.statusOf(), id).toBe(401);
    }
    for (const id of ["x".repeat(257), "a\u0007", "mallory\n"]) {
      expect(await acme.call("GET", id)).toMatchObject({ status: 200, body: { sessions: [] } });
      await expect(acme.signIn(id)).rejects.toThrow("400");
    }
  });

  it("gets no cookie for a retried sign-in whose session has ended", async ({ expect }) => {
    const [userId, headers] = [newUser(), { "Idempotency-Key": newUser() }];
    const begun = openBrowser(acme.service);
    expect(await begun.signIn(userId, {}, headers)).toMatchObject({ status: 201 });
    expect(await begun.signIn(userId, {}, headers)).toMatchObject({ status: 201 });
    await acme.call("DELETE", userId);
    const again = await begun.signIn(userId, {}, headers);
    expect(again).toMatchObject({
      status: 409,
      body: { code: "session_ended", outcome: "applied" },
    });
    expect(again.headers.getSetCookie()).toEqual([]);
    expect(await acme.call("GET", userId)).toMatchObject({ body: { sessions: [] } });
  });
});
