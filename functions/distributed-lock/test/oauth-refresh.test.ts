/** @module Runs "Refresh an OAuth token once" in `docs/guides/locks.md`, against a provider that rotates refresh tokens. */
import { readFileSync } from "node:fs";
import { transform } from "esbuild";
import { type Miniflare, type Request, Response } from "miniflare";
import { afterAll, beforeAll, beforeEach, expect, it } from "vitest";
import { parseExamples } from "../../../local/testing/pages/page-examples.ts";
import { bundleSource } from "../../../local/testing/processes/bundle-source.ts";
import { moduleWorker, QUIET, startMiniflare } from "../../../local/testing/processes/miniflare.ts";

const PARALLEL_REQUESTS = 6;
const CLIENT = { client_id: "app", client_secret: "secret" };

const APP = `export { LockServer, SstableStore } from "../../../durable-objects/index.ts";
  export default {
    async fetch(request, env) {
      const [, action, user] = new URL(request.url).pathname.split("/");
      const kv = patterns(env);
      const path = { space: "main", name: "oauth:" + user };
      const actions = {
        token: () => getAccessToken(env, user).catch((error) => error.message),
        expire: () => kv.store("oauth-tokens").update(user, (saved) => ({ refreshToken: "refresh-0", ...saved, refreshAt: 0 })),
        waiters: async () => (await kv.request("GET /distributed-lock/{space}/locks/{name}", { path })).data.waiters.length,
      };
      return Response.json(await actions[action]());
    },
  };`;

/** A token endpoint that accepts each refresh token once. */
class Provider {
  readonly received: unknown[] = [];
  /** Responses to send before it behaves normally. */
  readonly scripted: Response[] = [];
  gate = Promise.resolve();
  #generation = 0;

  async respond(request: Request): Promise<Response> {
    const form = Object.fromEntries(new URLSearchParams(await request.text()));
    this.received.push(form);
    await this.gate;
    const scripted = this.scripted.shift();
    if (scripted) return scripted;
    if (form["refresh_token"] !== `refresh-${this.#generation}`) {
      return Response.json({ error: "invalid_grant" }, { status: 400 });
    }
    this.#generation += 1;
    return Response.json({
      access_token: `access-${this.#generation}`,
      refresh_token: `refresh-${this.#generation}`,
      expires_in: 3_600,
    });
  }
}

let miniflare: Miniflare;
let provider: Provider;
let user: string;

const send = async (action: "token" | "expire" | "waiters") =>
  await (await miniflare.dispatchFetch(`http://app/${action}/${user}`)).json();

beforeAll(async () => {
  const page = readFileSync(new URL("../../../docs/guides/locks.md", import.meta.url), "utf8");
  const example = parseExamples(page).find(({ code }) => code.includes("grant_type"))?.code ?? "";
  const { code } = await transform(example + APP, { loader: "ts" });
  const worker = {
    ...moduleWorker(await bundleSource(code, { dir: import.meta.dirname })),
    bindings: { OAUTH_CLIENT_ID: CLIENT.client_id, OAUTH_CLIENT_SECRET: CLIENT.client_secret },
    durableObjects: {
      LOCK_SERVER: { className: "LockServer", useSQLite: true },
      SSTABLE_STORE: { className: "SstableStore", useSQLite: true },
    },
    outboundService: (request: Request) => provider.respond(request),
  };
  miniflare = startMiniflare([worker], QUIET);
  await miniflare.ready;
}, 60_000);
afterAll(() => miniflare?.dispose());

beforeEach(() => {
  provider = new Provider();
  user = crypto.randomUUID();
});

/** Expires the token, and holds the provider's response until every request has found it expired. */
async function raceForToken(): Promise<unknown[]> {
  await send("expire");
  let openGate = () => {};
  provider.gate = new Promise((resolve) => {
    openGate = resolve;
  });
  const tokens = Promise.all(Array.from({ length: PARALLEL_REQUESTS }, () => send("token")));
  await expect.poll(() => send("waiters"), { timeout: 9_000 }).toBe(PARALLEL_REQUESTS - 1);
  openGate();
  return await tokens;
}

it("refreshes once per expiry when requests race", { tags: ["race"] }, async () => {
  expect(await raceForToken()).toEqual(Array(PARALLEL_REQUESTS).fill("access-1"));
  expect(await send("token")).toBe("access-1");
  expect(await raceForToken()).toEqual(Array(PARALLEL_REQUESTS).fill("access-2"));

  expect(provider.received).toEqual([
    { ...CLIENT, grant_type: "refresh_token", refresh_token: "refresh-0" },
    { ...CLIENT, grant_type: "refresh_token", refresh_token: "refresh-1" },
  ]);
});

it.for([503, 200])("reports an error with status %i, and can still refresh", async (status) => {
  await send("expire");
  provider.scripted.push(Response.json({ error: "temporarily_unavailable" }, { status }));

  expect(await send("token")).toContain("temporarily_unavailable");
  expect(await send("token")).toBe("access-1");
});

it("retains the refresh token if the provider sends no new one", async () => {
  await send("expire");
  provider.scripted.push(Response.json({ access_token: "short-lived", expires_in: 0 }));

  expect(await send("token")).toBe("short-lived");
  expect(await send("token")).toBe("access-1");
});

it("sends a revoked refresh token only once", { tags: ["race"] }, async () => {
  provider.scripted.push(Response.json({ error: "invalid_grant" }, { status: 400 }));

  expect(new Set(await raceForToken())).toEqual(new Set(["The account is not connected"]));
  expect(provider.received).toHaveLength(1);
});
