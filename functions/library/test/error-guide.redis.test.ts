/** The examples of docs/guides/errors.md, with the routes and faults that a reader might add. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { transform } from "esbuild";
import { expect, it, onTestFinished, vi } from "vitest";
import { OPERATOR_KEY, startTarget } from "../../../local/cli/backup/test/start-target.ts";
import { ROOT } from "../../../local/command-support/install-location.ts";
import { parseExamples } from "../../../local/testing/pages/page-examples.ts";
import { bundleSource } from "../../../local/testing/processes/bundle-source.ts";
import { moduleWorker, QUIET, startMiniflare } from "../../../local/testing/processes/miniflare.ts";
import { useTestStores } from "../../../local/testing/stores/use-test-stores.ts";
import { createClient, KvError } from "../../../shared/client/index.ts";
import type { Fetch } from "../../../shared/client/platform/abortable.ts";

const { redis } = useTestStores("redis");
const examples = parseExamples(readFileSync(join(ROOT, "docs/guides/errors.md"), "utf8"));

it("the guide's error handler passes on the response that an error carries", async () => {
  const [example] = examples;
  const source = `${example?.code}
    import { basicAuth } from "hono/basic-auth";
    import { session, signInOrThrow } from "./functions/session-store/index.ts";
    app.post("/admin", basicAuth({ username: "ann", password: "secret" }));
    app.post("/sign-in", session({ optional: true }), (c) => signInOrThrow(c, { userId: c.req.query("user") }));
    app.post("/bug", () => JSON.parse(""));`;
  const { code } = await transform(source, { loader: "ts" });
  const bindings = {
    UPSTASH_REDIS_REST_URL: redis.url,
    UPSTASH_REDIS_REST_TOKEN: redis.token,
    SESSION_SECRETS: JSON.stringify({ k1: "s".repeat(43) }),
  };
  const worker = startMiniflare(
    [{ ...moduleWorker(await bundleSource(code, { dir: ROOT })), bindings }],
    QUIET,
  );
  onTestFinished(() => worker.dispose());
  const { origin } = await worker.ready;
  redis.faults.add({ target: "main", kind: "refuse" });
  for (const [path, status] of Object.entries({
    "/admin": 401,
    [`/sign-in?user=${"a".repeat(2_000)}`]: 400,
    "/sign-in?user=ann": 503,
    "/bug": 500,
  })) {
    const response = await fetch(origin + path, { method: "POST", headers: { Origin: origin } });
    expect(response.status, path).toBe(status);
  }
});

it.for([
  ["retries a batch within its day", 2, 2, "done"],
  ["does not retry a batch that the store may have forgotten", 25, 1, "unknown"],
] as const)("the guide's retry helper %s", async ([, hoursAsleep, batches, outcome]) => {
  const example = examples.find(({ code }) => code.includes("function retryIfUnknown"));
  const { code } = await transform(`${example?.code}`, { loader: "ts" });
  const run = new Function("kv", "KvError", "console", `return (async () => { ${code} })()`);
  const service = await startTarget("service", {});
  onTestFinished(() => service.dispose());
  const { origin: url } = await service.ready;
  const { now } = Date;
  const realClock = performance.now.bind(performance);
  let sent = 0;
  /** Applies the first batch and loses its response. The call's deadline then passes while the device sleeps. */
  const sleepingLink: Fetch = async (address, init) => {
    const response = await fetch(address, { ...init, signal: null });
    // The service's clock does not jump, so it rejects one request to correct the client's time.
    if (init.method !== "POST" || response.status === 409 || ++sent > 1) return response;
    expect(response.status).toBe(200);
    const sleptMs = hoursAsleep * 3_600_000;
    vi.spyOn(Date, "now").mockImplementation(() => now() + sleptMs);
    vi.spyOn(performance, "now").mockImplementation(() => realClock() + sleptMs);
    throw new TypeError("fetch failed");
  };
  onTestFinished(() => void vi.restoreAllMocks());
  const connection = { url, key: OPERATOR_KEY, deadlineMs: 50_000 };
  const result = await run(createClient({ ...connection, fetch: sleepingLink }), KvError, {
    log() {},
  }).then(
    () => "done",
    (error: KvError) => error.outcome,
  );
  const balance = await createClient(connection).store("credits").get("ann");
  expect([result, sent, balance]).toEqual([outcome, batches, 50]);
});
