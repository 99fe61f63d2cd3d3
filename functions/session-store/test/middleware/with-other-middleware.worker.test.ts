import { Hono } from "hono";
import { describe, inject, it } from "vitest";
import type { SessionVariables } from "../../index.ts";
import { createCalls } from "../calls.ts";
import { createFixture } from "../fixture.ts";
import { sessionAt } from "./at-fixture.ts";
import { describeWithOtherMiddleware } from "./with-other-middleware.ts";

describeWithOtherMiddleware("workerd", inject("redis"));

describe("a WebSocket behind the session middleware", () => {
  it("is opened", async ({ expect }) => {
    const fixture = createFixture(inject("redis"));
    const app = new Hono<{ Variables: SessionVariables }>();
    app.use(sessionAt(fixture));
    app.get("/", (c) => {
      const { 0: client, 1: server } = new WebSocketPair();
      server.accept();
      server.send(c.get("session").userId);
      return new Response(null, { status: 101, webSocket: client });
    });
    const cookie = await createCalls(fixture).signIn({ userId: "ann" });
    const headers = { Cookie: `__Host-sid=${cookie}`, Upgrade: "websocket" };
    const { status, webSocket } = await app.request("https://chat.test/", { headers });
    const greeting = new Promise((resolve) => {
      webSocket?.addEventListener("message", ({ data }) => resolve(data));
    });
    webSocket?.accept();
    expect([status, await greeting]).toEqual([101, "ann"]);
    webSocket?.close();
  });
});
