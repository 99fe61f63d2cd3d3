/**
 * @module
 * A Worker that has one policy twice: in a limiter that is created at start-up, and in one for each request.
 */
import { rateLimit } from "edge-kv-patterns/rate-limiting";
import { Hono } from "hono";

const HOUR_MS = 3_600_000;

const limit = (name: string, limit: number, windowMs: number) =>
  rateLimit({ policies: [{ name, algorithm: "gcra", limit, windowMs }] });

const app = new Hono()
  .use("/api", limit("api", 3, HOUR_MS))
  .use("/late", (c, next) => limit("api", 3, HOUR_MS)(c, next))
  .get("/socket", limit("sockets", 10, HOUR_MS), () => {
    const { 0: client, 1: server } = new WebSocketPair();
    server.accept();
    server.send("hello");
    return new Response(null, { status: 101, webSocket: client });
  })
  .all("*", (c) => c.text("served"));

export default app;
