/** Runs each route in a Worker of its own, so that the alert starts quiet and the isolate has served nothing. */
import { beforeAll, expect, it, onTestFinished } from "vitest";
import { bundleSource } from "../../../local/testing/processes/bundle-source.ts";
import { moduleWorker, QUIET, startMiniflare } from "../../../local/testing/processes/miniflare.ts";
import type { Readiness } from "../readiness.ts";

const APP = `
import { Hono } from "hono";
import { bloomSstable } from "../../bloom-sstable/index.ts";
import { patternsOf } from "../../library/index.ts";
import { session } from "../../session-store/index.ts";
import { monitoring } from "../index.ts";
export { MetricsHub } from "../../../durable-objects/index.ts";

const patterns = patternsOf(bloomSstable);
const store = (c) => patterns(c.env).store("a");

export default new Hono()
  .route("/", monitoring())
  .get("/unknown-option", (c) => store(c).set("a", 1, { ttl: 60 }))
  .get("/missing-pattern", async (c) => await patterns(c.env).topic("a").send(1))
  .get("/context-as-env", (c) => patterns(c))
  .get("/middleware", session({ origins: "https://*.example.com" }))
  .get("/by-visitor", async (c) => {
    const results = await Promise.allSettled([
      store(c).increment("a", { idempotencyKey: c.req.header("Idempotency-Key") }),
      store(c).batch([{ put: { key: "a", value: 1, note: "from a request's body" } }]),
      store(c).get(c.req.query("key")),
      store(c).list({ prefix: null }),
    ]);
    throw new Error(results.map(({ reason }) => reason.status).join());
  })
  .onError((error, c) => c.text(error.message, 500));`;

let code: string;
beforeAll(async () => {
  code = await bundleSource(APP, { dir: import.meta.dirname });
}, 120_000);

async function request(path: string, compatibilityFlags: string[] = []) {
  const durableObjects = { METRICS_HUB: { className: "MetricsHub", useSQLite: true } };
  const worker = startMiniflare(
    [{ ...moduleWorker(code), compatibilityFlags, durableObjects }],
    QUIET,
  );
  onTestFinished(() => worker.dispose());
  const { origin } = await worker.ready;
  const text = await (await fetch(origin + path)).text();
  const alerts = async () => {
    const { alarms } = (await (await fetch(`${origin}/health/ready`)).json()) as Readiness;
    return alarms.map(({ cause }) => cause);
  };
  return { text, alerts };
}

it.for<[path: string, message: string, flags?: string[]]>([
  ["/unknown-option", "has no option ttl"],
  ["/missing-pattern", "to patternsOf"],
  ["/context-as-env", "needs the Worker's env"],
  ["/middleware", "cannot contain a wildcard"],
  ["/middleware", "cannot contain a wildcard", ["no_nodejs_compat", "no_nodejs_compat_v2"]],
])(
  "the first failure of %s raises the alert",
  { timeout: 60_000 },
  async ([path, message, flags]) => {
    const { text, alerts } = await request(path, flags);
    expect(text).toContain(message);
    await expect.poll(alerts, { timeout: 30_000, interval: 500 }).toEqual(["usage_error"]);
  },
);

it("an error that a visitor can cause raises none", { timeout: 60_000 }, async () => {
  const { text, alerts } = await request("/by-visitor");
  expect([text, await alerts()]).toEqual(["500,500,400,400", []]);
});
