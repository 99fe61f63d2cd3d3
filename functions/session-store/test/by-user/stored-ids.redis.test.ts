import { createHash } from "node:crypto";
import { Hono } from "hono";
import { describe, inject, it } from "vitest";
import { createClient } from "../../../../shared/client/index.ts";
import { patternsOf } from "../../../library/patterns-of.ts";
import { sessionStore } from "../../index.ts";
import { ORIGIN, ownApp } from "../own-app.ts";

const IDS = [
  "mallory\n",
  "a\u0000b",
  ".",
  "..",
  "x".repeat(257),
  "漢".repeat(100),
  "y".repeat(100_000),
  "a\ud800",
];

describe("a stored session whose user id is no longer accepted", () => {
  for (const door of ["library", "client"]) {
    it(`is listed and revoked by the ${door}`, async ({ expect }) => {
      const { env, legacy, isOpen } = ownApp(inject("redis"));
      const service = new Hono().route(
        "/session-store",
        sessionStore({ caller: () => ({ scopes: ["read", "write"] }) }),
      );
      const fetch = async (url: string, init: RequestInit) => await service.request(url, init, env);
      const kv =
        door === "library" ? patternsOf(sessionStore)(env) : createClient({ url: ORIGIN, fetch });
      for (const userId of IDS) {
        const cookies = [await legacy({ userId }), await legacy({ userId })];
        const sessions = kv.sessions(userId);
        const listed = await sessions.list();
        expect(listed).toHaveLength(2);
        await sessions.end(listed[0]?.publicId ?? "");
        expect(await sessions.endAll()).toEqual({ ended: 1 });
        expect(await Promise.all(cookies.map(isOpen))).toEqual([false, false]);
      }
    });
  }

  it("is revoked over HTTP by its id, or by the hash of an id that no URL can carry", async ({
    expect,
  }) => {
    const { env, send, legacy } = ownApp(inject("redis"));
    const end = (user: string, query = "") =>
      send(`DELETE /session-store/users/${user}/sessions${query}`);
    for (const userId of ["mallory\n", "x".repeat(257)]) {
      await legacy({ userId });
      expect((await end(encodeURIComponent(userId))).json).toEqual({ ended: 1 });
    }
    await legacy({ userId: ".." });
    const users = [];
    for await (const user of patternsOf(sessionStore)(env).sessionUsers()) users.push(user.userId);
    expect(new Set(users)).toEqual(new Set([".."]));
    const hash = createHash("sha256").update("..").digest("hex");
    expect((await end(hash)).json).toEqual({ ended: 0 });
    expect((await end(hash, "?by=hash")).json).toEqual({ ended: 1 });
    expect((await end("ann", "?by=hash")).json).toMatchObject({ code: "bad_name" });
  });
});
