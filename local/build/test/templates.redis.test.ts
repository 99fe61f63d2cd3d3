/** The example routes that `init` writes work whether or not their Worker has tenants. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, inject, it, onTestFinished } from "vitest";
import { SAMPLE_REQUESTS } from "../../cli/project/example-routes.ts";
import { moduleWorker, QUIET, startMiniflare } from "../../testing/processes/miniflare.ts";
import { type InstalledPackage, installPackage } from "./installed-package.ts";

const OBJECTS = [
  "LimitCounter",
  "LockServer",
  "QuorumKeeper",
  "RingCoordinator",
  "ShardDirectory",
  "SstableStore",
  "StreamMonitor",
];

let installed: InstalledPackage;

beforeAll(async () => {
  installed = await installPackage(join(import.meta.dirname, "../../cli/init/templates"));
  const routes = Object.keys(SAMPLE_REQUESTS).map(
    (id, index) => `import routes${index} from "./${id}";
      export * from "./${id}";
      app.route("/", routes${index});`,
  );
  const index = `import { Hono } from "hono";
    const app = new Hono();
    ${routes.join("\n")}
    export default app;`;
  writeFileSync(join(installed.folder, "index.ts"), index);
});
afterAll(() => installed?.remove());

it.for([{}, { MULTI_TENANT: "true" }])("serves each example with %j", async (variables) => {
  const app = {
    ...moduleWorker((await installed.bundle("index.ts")).code),
    bindings: {
      ...inject("workerBindings"),
      ...variables,
      INSTANCE: `templates-${crypto.randomUUID()}`,
      KV_EXAMPLES: "true",
      RATE_LIMIT_STORE: "durable-objects",
    },
    additionalUnboundDurableObjects: OBJECTS.map((className) => ({ className, useSQLite: true })),
  };
  const worker = startMiniflare([app], QUIET);
  onTestFinished(() => worker.dispose());
  const headers = { Cookie: "", "Sec-Fetch-Site": "same-origin" };
  for (const route of [...Object.values(SAMPLE_REQUESTS), "GET /me"]) {
    const [method = "", path] = route.split(" ");
    const response = await worker.dispatchFetch(`http://localhost${path}`, { method, headers });
    expect(response.status, `${route}: ${await response.text()}`).toBe(200);
    headers.Cookie ||= response.headers.getSetCookie()[0]?.split(";")[0] ?? "";
  }
});
