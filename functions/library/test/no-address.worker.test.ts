/** @module The warning that callers without an address share a rate limit, through every door. */
import { env } from "cloudflare:workers";
import { Hono, type MiddlewareHandler } from "hono";
import { beforeEach, expect, it } from "vitest";
import { spyOnLog } from "../../../local/testing/spy-on-log.ts";
import { isolateWide } from "../../../shared/kernel/isolate-wide.ts";
import type { Client } from "../../rate-limiting/client-key.ts";
import { rateLimit } from "../../rate-limiting/middleware.ts";
import { Ratelimit, upstashRateLimit } from "../../rate-limiting/upstash/index.ts";
import { newName, POLICY, TRANSPORTS } from "./transports.ts";

let warningCount: number;

beforeEach(() => {
  warningCount = 0;
  isolateWide("warnings@1", () => new Set()).clear();
  spyOnLog("warn").mockImplementation((line) => {
    if (String(line).includes("without an address")) warningCount += 1;
  });
});

const newPolicy = () => ({ ...POLICY, name: newName() });
const callbacks = ({ apiKey, user }: Client) => ({ apiKey: () => apiKey, user: () => user });

function visit(middleware: MiddlewareHandler, { address }: Client) {
  const headers = address === undefined ? {} : { "CF-Connecting-IP": address };
  return new Hono().use(middleware).request("/", { headers }, env);
}

const DOORS: Record<string, (caller: Client) => unknown> = {
  rateLimit: (caller) =>
    visit(rateLimit({ policies: [newPolicy()], ...callbacks(caller) }), caller),
  upstashRateLimit(caller) {
    const options = { limiter: Ratelimit.fixedWindow(3, "1 m"), prefix: newName() };
    return visit(upstashRateLimit({ ...options, ...callbacks(caller) }), caller);
  },
  "kv.limiter": (caller) => TRANSPORTS["in a Worker"]().limiter(newPolicy()).check(caller),
  "the service": (caller) => TRANSPORTS["over HTTP"]().limiter(newPolicy()).reserve(caller, 1),
};

it.for(Object.entries(DOORS))("%s warns once, unless a key is given", async ([, count]) => {
  for (const key of [{ user: "all" }, { apiKey: "k" }, { address: "192.0.2.1" }, { address: "-" }])
    await count({ address: undefined, ...key });
  expect(warningCount).toBe(0);
  for (const address of [undefined, ""]) {
    await count({ address });
    expect(warningCount).toBe(1);
  }
});

it("does not warn about a request that no policy limits", async () => {
  expect(await visit(rateLimit({ policies: () => [] }), {})).toMatchObject({ status: 404 });
  expect(warningCount).toBe(0);
});
