/**
 * @module
 * The files that `init` writes. Each pattern is one file of `templates/`, with its routes and its Durable Object, and
 * `src/index.ts` joins them. So a project gets one more pattern by a new file and a few lines.
 */
import type { PATTERNS } from "../../../shared/patterns.ts";
import { TOOLING_PATH } from "../../../shared/tooling.ts";

export type PatternId = (typeof PATTERNS)[number]["id"];

interface Template {
  /** The Durable Object that it exports. */
  readonly object?: string;
  /** Needs no Redis and no secret. */
  readonly isAlone?: true;
  /** A request to try: method and path. */
  readonly request: `${"GET" | "POST"} /${string}`;
}

export const TEMPLATES: Readonly<Record<PatternId, Template>> = {
  "rate-limiting": { object: "LimitCounter", isAlone: true, request: "GET /" },
  "distributed-lock": { object: "LockServer", isAlone: true, request: "POST /invoices" },
  "bloom-sstable": { object: "SstableStore", isAlone: true, request: "POST /store/visits/home" },
  "cache-aside": { request: "GET /report" },
  "coordinator-ring": { object: "RingCoordinator", request: "POST /ring/visits" },
  leaderboard: { request: "POST /wins/ada" },
  "line-streams": { object: "StreamMonitor", request: "POST /orders/mug" },
  "quorum-consistency": { object: "QuorumKeeper", request: "POST /quorum/visits" },
  "session-store": { request: "POST /sign-in/ada" },
  "sharding-replica": { object: "ShardDirectory", request: "POST /shards/visits/home" },
};

/** What every project has. */
export const ALWAYS: readonly PatternId[] = ["rate-limiting", "distributed-lock"];

/** Not wrangler's own 8787: the local stack has that. */
export const PORT = 8800;

/** The oldest Node that this wrangler runs on. */
export const WRANGLER = { range: "^4.173.1", node: "22.19" } as const;
const NODE_RANGE = "^24.21.0";
const HONO_RANGE = "^4.12.0";

/** What `npm test` needs. */
export const TEST_TOOLS = { "@types/node": "^24.19.2", vitest: "^5.1.1" } as const;

export const SCRIPTS = {
  dev: "edge-kv-patterns dev",
  test: "vitest run",
  testWithRedis: "edge-kv-patterns exec --single-database -- vitest run",
} as const;

export const TOOLING_MODULE = "src/tooling.ts";
export const TEST_MODULE = "test/worker.test.ts";

export const IGNORED = ["node_modules", ".wrangler", ".dev.vars"] as const;

/** Without it, a fetch of another Worker of the same zone fails with Cloudflare's error 1042. */
export const PUBLIC_FETCH_FLAG = "global_fetch_strictly_public";

export const IMMEDIATE_UPDATES = '[durable_objects.code_update_strategy]\nmode = "immediate"';

function needsStack(ids: readonly PatternId[]): boolean {
  return ids.some((id) => !TEMPLATES[id].isAlone);
}

export function objectsOf(ids: readonly PatternId[]): string[] {
  return ids.flatMap((id) => TEMPLATES[id].object ?? []);
}

interface NewPackage {
  readonly name: string;
  /** How the project depends on this package. */
  readonly source: string;
  readonly ids: readonly PatternId[];
  /** The user's Node is too old for wrangler and vitest, so the project gets its own. */
  readonly needsNode: boolean;
}

export function testScript(ids: readonly PatternId[]): string {
  return needsStack(ids) ? SCRIPTS.testWithRedis : SCRIPTS.test;
}

export function packageJson({ name, source, ids, needsNode }: NewPackage): string {
  const node = needsNode ? { node: NODE_RANGE } : {};
  return json({
    name,
    private: true,
    type: "module",
    scripts: { dev: SCRIPTS.dev, test: testScript(ids), deploy: "wrangler deploy" },
    dependencies: { "edge-kv-patterns": source, hono: HONO_RANGE },
    devDependencies: { ...TEST_TOOLS, ...node, wrangler: WRANGLER.range },
    // npm warns of install scripts that are not named, or skips them.
    allowScripts: { esbuild: true, node: true, workerd: true },
  });
}

/** For the editor. It names no package of types, which would be one more download. */
export const TSCONFIG: string = json({
  compilerOptions: {
    target: "es2024",
    module: "esnext",
    moduleResolution: "bundler",
    lib: ["es2024", "webworker"],
    strict: true,
    skipLibCheck: true,
    noEmit: true,
  },
  include: ["src"],
});

export function wranglerToml(name: string, ids: readonly PatternId[]): string {
  return `name = "${name}"
main = "src/index.ts"
compatibility_date = "2026-10-23"
# Lets the Worker fetch other Workers in your zone or workers.dev account.
compatibility_flags = ["${PUBLIC_FETCH_FLAG}"]

[vars]
# Keeps rate limits and locks in Durable Objects, even if you add Redis for another pattern.
RATE_LIMIT_STORE = "durable-objects"
LOCK_STORE = "durable-objects"

[dev]
port = ${PORT}

# By default a busy Durable Object keeps its old code and secrets for up to five minutes after a deploy.
${IMMEDIATE_UPDATES}

${objectsOf(ids).map(declaration).join("\n\n")}
`;
}

export function declaration(object: string): string {
  return `[exports.${object}]\ntype = "durable-object"\nstorage = "sqlite"`;
}

export function indexModule(ids: readonly PatternId[]): string {
  const { imports, exports, routes } = joiningLines(ids, ".");
  return `import { Hono } from "hono";
${imports.join("\n")}
import tooling from "./tooling";

// Durable Objects. wrangler.toml declares each of them.
${exports.join("\n")}

const app = new Hono();
// Keep this first, so that app-wide middleware does not apply to it.
app.route("/", tooling);
${routes.join("\n")}

export default app;
`;
}

export function toolingModule(ids: readonly PatternId[]): string {
  return `${ids.map(patternImport).join("\n")}
import { tooling } from "edge-kv-patterns/tooling";

// The console, export, import and smoke commands reach your data here. List every pattern that you use.
// It requires an API key: \`npm run dev\` provides one, and a deployment without API_KEYS serves nothing.
export default tooling({
  path: "${TOOLING_PATH}",
  patterns: [${ids.map(nameOf).join(", ")}],
});
`;
}

export function testModule(configPath: string, ids: readonly PatternId[]): string {
  const requests = ids.map((id) => {
    const [method, path] = TEMPLATES[id].request.split(" ");
    return `  expect(await statusOf("${method}", "${path}")).toBe(200);`;
  });
  return `import { afterAll, beforeAll, expect, it } from "vitest";
import { createTestHarness } from "wrangler";

// Runs the real Worker, with empty storage. The variables of the test run take precedence over .dev.vars.
const secrets = process.env as Record<string, string>;
const worker = createTestHarness({ workers: [{ configPath: "${configPath}", secrets }] });

beforeAll(() => worker.listen(), 60_000);
afterAll(() => worker.close());

async function statusOf(method: string, path: string) {
  const response = await worker.fetch(path, { method });
  const body = await response.text();
  if (response.status >= 500) console.error(body);
  return response.status;
}

it("serves a request with each pattern", { timeout: 30_000 }, async () => {
${requests.join("\n")}
});
`;
}

export function nameOf(id: PatternId): string {
  return id.replace(/-(.)/g, (_, letter: string) => letter.toUpperCase());
}

export function patternImport(id: PatternId): string {
  return `import { ${nameOf(id)} } from "edge-kv-patterns/${id}";`;
}

/** @param from the way from the main module to `src` */
export function joiningLines(
  ids: readonly PatternId[],
  from: string,
): Readonly<Record<"imports" | "exports" | "routes", readonly string[]>> {
  return {
    imports: ids.map((id) => `import ${nameOf(id)} from "${from}/${id}";`),
    exports: ids.flatMap((id) =>
      objectsOf([id]).map((object) => `export { ${object} } from "${from}/${id}";`),
    ),
    routes: ids.map((id) => `app.route("/", ${nameOf(id)});`),
  };
}

function json(value: object): string {
  return `${JSON.stringify(value, null, 2)}\n`;
}
