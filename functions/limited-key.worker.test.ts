import { env } from "cloudflare:workers";
import { sha256 } from "@noble/hashes/sha2.js";
import { bytesToHex, utf8ToBytes } from "@noble/hashes/utils.js";
import { Hono } from "hono";
import { it } from "vitest";
import { inOtherIsolate } from "../shared/testing/other-isolate.ts";
import { cacheAside } from "./cache-aside/index.ts";
import { leaderboard } from "./leaderboard/index.ts";
import { monitoring } from "./monitoring/index.ts";

const hash = bytesToHex(sha256(utf8ToBytes("page")));
const API_KEYS = [{ id: "page", sha256: hash, tenant: "main", scopes: ["leaderboard:read"] }];
const CONTEXT = { waitUntil() {}, passThroughOnException() {}, props: {} };

it("a limited key opens only its pattern in an app, whatever the paths are", async ({ expect }) => {
  const app = new Hono()
    .route("/ranks", leaderboard())
    .route("/leaderboard", cacheAside())
    .route("/", monitoring());
  const get = (path: string, more = {}) => {
    const headers = { Authorization: "Bearer page", "Kv-Deadline-Ms": "10000", ...more };
    return app.request(path, { headers }, inOtherIsolate({ ...env, API_KEYS }), CONTEXT);
  };
  expect((await get("/ranks/boards")).status).toBe(200);
  expect((await get("/ranks/boards", { "Kv-Tenant": "other" })).status).toBe(403);
  expect((await get("/metrics")).status).toBe(403);
  expect(await (await get("/leaderboard/items")).json()).toMatchObject({
    status: 403,
    code: "missing_scope",
    detail:
      'This call needs an API key with the scope "read" or "cache-aside:read". This key is limited to leaderboard:read: use another one.',
  });
});
