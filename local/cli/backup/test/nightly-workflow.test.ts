/** @module Runs the export step of `examples/nightly-backup.yml` against a Worker with a tooling mount. */
import { execFile } from "node:child_process";
import { hash } from "node:crypto";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, expect, it } from "vitest";
import { ROOT } from "../../../command-support/install-location.ts";
import { bundleSource } from "../../../testing/processes/bundle-source.ts";
import { moduleWorker, QUIET, startMiniflare } from "../../../testing/processes/miniflare.ts";
import { createTempDir } from "../../../testing/temp-dir.ts";

const WORKFLOW = readFileSync(join(ROOT, "examples/nightly-backup.yml"), "utf8");
const [, STEP_ENV = "", SCRIPT] = /name: Export\n(.*?)run: \|\n(.*?)- name:/s.exec(WORKFLOW) ?? [];
const CUSTOMER = "ann-smith";
const FAILED = "::error::The export failed. Run it on your machine to see why.";

/** The Worker also plays the edge. The Access secret says how it treats requests for the customer's store. */
const WORKER = `import { patterns } from "./functions/library/index.ts";
  import { withTooling } from "./functions/tooling/index.ts";
  import { bloomSstable } from "./functions/bloom-sstable/index.ts";
  import { cacheAside } from "./functions/cache-aside/index.ts";
  export { SstableStore } from "./durable-objects/index.ts";
  const seed = async (_, env) => Response.json(await patterns(env, { deadlineMs: 30_000 }).store("${CUSTOMER}").set("a", 1));
  const app = withTooling({ fetch: seed }, { patterns: [bloomSstable, cacheAside] });
  const refuse = (text, headers) => new Response(text, { status: 403, headers });
  export default {
    fetch(request, ...rest) {
      const secret = request.headers.get("CF-Access-Client-Secret");
      if (!secret) return refuse("", { "Cf-Access-Domain": "app.example" });
      if (secret === "valid" || !request.url.includes("${CUSTOMER}")) return app.fetch(request, ...rest);
      return secret === "challenge" ? refuse("", { "Cf-Mitigated": secret }) : refuse("error code: 1027");
    },
  };`;

let target: string;

beforeAll(async () => {
  const scopes = ["operator", "read"];
  const key = { id: "key", sha256: hash("sha256", "key"), tenant: "main", scopes };
  const worker = {
    ...moduleWorker(await bundleSource(WORKER, { dir: ROOT })),
    bindings: { API_KEYS: JSON.stringify([key]) },
    durableObjects: { SSTABLE_STORE: { className: "SstableStore", useSQLite: true } },
  };
  const miniflare = startMiniflare([worker], QUIET);
  target = (await miniflare.ready).origin;
  const seeded = await fetch(target, { headers: { "CF-Access-Client-Secret": "valid" } });
  expect(seeded.status).toBe(200);
  return () => miniflare.dispose();
});

async function runStep(accessSecret: string) {
  const cwd = createTempDir();
  const secrets: Record<string, string> = {
    KV_KEY: "key",
    CLOUDFLARE_ACCESS_CLIENT_ID: "id",
    CLOUDFLARE_ACCESS_CLIENT_SECRET: accessSecret,
  };
  const env: NodeJS.ProcessEnv = { ...process.env, TARGET: target };
  for (const [, name = "", secret = ""] of STEP_ENV.matchAll(/(\w+): \S+ secrets\.(\w+)/g))
    env[name] = secrets[secret];
  const npx = `npx() { shift 4; "${process.execPath}" "${ROOT}/local/cli/backup/export.ts" "$@"; }`;
  const result = await new Promise<object>((resolve) =>
    execFile("bash", ["-ec", `${npx}\n${SCRIPT}`], { cwd, env }, (error, stdout, stderr) =>
      resolve({ code: error?.code ?? 0, lines: (stdout + stderr).trim().split("\n") }),
    ),
  );
  return { ...result, hiddenLog: readFileSync(join(cwd, "export.log"), "utf8") };
}

it("passes Access, and shows which patterns the backup lacks", async () => {
  expect(await runStep("valid")).toMatchObject({
    code: 0,
    lines: [expect.stringMatching(/^::notice::Skipping cache-aside: \w+ is not set$/)],
  });
});

it.for([
  ["Access", "", "service token"],
  ["bot challenge", "challenge", CUSTOMER],
  ["error 1027", "limit", CUSTOMER],
] as const)("shows Cloudflare's %s, and no customer", async ([cause, secret, hidden]) => {
  const { hiddenLog, ...shown } = await runStep(secret);
  expect(shown).toEqual({
    code: 1,
    lines: expect.arrayContaining([`::error::Blocked by Cloudflare ${cause}`, FAILED]),
  });
  expect(hiddenLog).toContain(hidden);
  expect(JSON.stringify(shown)).not.toContain(CUSTOMER);
});

it("tells restic to leave no erased data in the bucket", () => {
  expect(WORKFLOW).toMatch(/restic forget .* --prune --max-unused 0$/m);
});
