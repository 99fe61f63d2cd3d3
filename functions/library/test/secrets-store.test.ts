/** @module Secrets Store bindings in place of secrets, with the bindings that Wrangler provides. */
import type { Miniflare } from "miniflare";
import { afterAll, beforeAll, expect, it } from "vitest";
import { bundleSource } from "../../../local/testing/processes/bundle-source.ts";
import { moduleWorker, QUIET, startMiniflare } from "../../../local/testing/processes/miniflare.ts";

const APP = `import { createClient } from "../../../shared/client/browser.ts";
  import { readConfig } from "../../../shared/config/config.ts";
  import { createLimiter } from "../../rate-limiting/index.ts";
  import { withSession } from "../../session-store/index.ts";
  import { patterns } from "../index.ts";

  // Every call fails before it uses this address.
  const url = "http://127.0.0.1:1";
  const redis = (token) => ({ UPSTASH_REDIS_REST_URL: url, UPSTASH_REDIS_REST_TOKEN: token });
  const calls = {
    board: (secret) => patterns(redis(secret)).leaderboard("a", { mode: "best" }).submit("ann", 1),
    items: (secret) => patterns({ ...redis("token"), DATABASE_URL: secret }).items.get("a"),
    session: (secret, request) =>
      withSession(request, { ...redis("token"), SESSION_SECRETS: secret }, () => new Response()).then((response) => response.text()),
    origins: (secret) => readConfig({ CORS_ORIGINS: "*", CORS_ORIGINS_2: secret }).faults.corsOrigins.sentence,
    limiter: (token) => createLimiter({ url, token }),
    client: (key) => createClient({ url, key }),
    promise: (secret) => calls.board(secret.get().catch(() => "")),
  };

  export default {
    async fetch(request, env) {
      try {
        return new Response(await calls[new URL(request.url).pathname.slice(1)](env.SECRET, request));
      } catch (error) {
        return new Response(error.message);
      }
    },
  };`;

let worker: Miniflare;

beforeAll(async () => {
  const app = {
    ...moduleWorker(await bundleSource(APP, { dir: import.meta.dirname })),
    secretsStoreSecrets: { SECRET: { store_id: "store", secret_name: "secret" } },
  };
  worker = startMiniflare([app], QUIET);
  await worker.ready;
});

afterAll(() => worker?.dispose());

const UNSUPPORTED = "is malformed: it is a binding, and Secrets Store bindings are not supported";

it.for([
  ["board", `UPSTASH_REDIS_REST_TOKEN ${UNSUPPORTED}`],
  ["items", `DATABASE_URL ${UNSUPPORTED}`],
  ["session", `SESSION_SECRETS ${UNSUPPORTED}`],
  ["origins", `CORS_ORIGINS_2 ${UNSUPPORTED}`],
  ["limiter", `token ${UNSUPPORTED}`],
  ["client", "For a Secrets Store binding, await its get()"],
  ["promise", "UPSTASH_REDIS_REST_TOKEN is malformed: it is a promise"],
] as const)("names the cause for the %s", async ([call, message]) => {
  const response = await worker.dispatchFetch(`https://app.test/${call}`);
  expect(await response.text()).toContain(message);
});
