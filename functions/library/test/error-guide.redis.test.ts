/** The error handler of docs/guides/errors.md, with routes that a reader might add. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { transform } from "esbuild";
import { expect, it, onTestFinished } from "vitest";
import { ROOT } from "../../../local/command-support/install-location.ts";
import { parseExamples } from "../../../local/testing/pages/page-examples.ts";
import { bundleSource } from "../../../local/testing/processes/bundle-source.ts";
import { moduleWorker, QUIET, startMiniflare } from "../../../local/testing/processes/miniflare.ts";
import { useTestStores } from "../../../local/testing/stores/use-test-stores.ts";

const { redis } = useTestStores("redis");

it("the guide's error handler passes on the response that an error carries", async () => {
  const [example] = parseExamples(readFileSync(join(ROOT, "docs/guides/errors.md"), "utf8"));
  const source = `${example?.code}
    import { basicAuth } from "hono/basic-auth";
    import { session, signInOrThrow } from "./functions/session-store/index.ts";
    app.post("/admin", basicAuth({ username: "ann", password: "secret" }));
    app.post("/sign-in", session({ optional: true }), (c) => signInOrThrow(c, { userId: c.req.query("user") }));
    app.post("/bug", () => JSON.parse(""));`
    .replace("edge-kv-patterns/durable-objects", "./durable-objects/index.ts")
    .replace("edge-kv-patterns", "./functions/library/index.ts");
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
