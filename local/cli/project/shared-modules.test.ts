import { join } from "node:path";
import { it } from "vitest";
import { detectUsage } from "./app-needs.ts";
import { projectSources, readProject } from "./project.ts";
import { type Files, projectFolder } from "./test/project-folder.ts";

const DB = `import { patterns } from "edge-kv-patterns";
import "./index";
export { LockServer, SstableStore } from "edge-kv-patterns/durable-objects";
const open = (env) => patterns(env).store("users");
export const users = (env) => open(env);
export const scores = (env) => patterns(env).leaderboard("scores");
export const count = (stats) => ({ scores: stats.users });
const app = new Hono();
app.use(log).get("/", (c) => users(c.env));
const TOPIC = "orders";
export { app, TOPIC };
export default { users };`;
const USES_STORE = 'import { users } from "../../site/db"; users(env);';

function usageOf(entry: string, files: Files = {}) {
  const { dir } = projectFolder({
    "package.json": "{}",
    "admin/wrangler.toml": 'main = "index.ts"',
    "admin/index.ts": entry,
    "admin/src/page.ts": USES_STORE,
    "site/db.ts": DB,
    "site/index.ts": 'export * from "./db"; export { users as people } from "./db";',
    "site/setup.ts": 'import { users } from "./db"; users(env); export const app = {};',
    "site/dist/db.js": DB,
    ...files,
  });
  return detectUsage(projectSources(readProject(join(dir, "admin/wrangler.toml"))));
}

it.for([
  'import { users } from "../site/db.js"; users(env);',
  'import { type Row, users as all } from "../site"; export default { all };',
  'import { people } from "../site"; people(env);',
  'export { default } from "../site/db.ts";',
  'import * as db from "../site/db"; db.users(env).scores;',
  'const { users } = await import("../site/db"); users(env);',
  'export { app as default } from "../site";',
  'require("../site/setup");',
  'import "./src/page";',
])("finds only the store behind %s", (entry, { expect }) => {
  expect(usageOf(entry)).toMatchObject({ patterns: ["bloom-sstable"], exportedObjects: [] });
});

it.for([
  'import type { app } from "../site/setup";',
  'import { type app } from "../site/setup";',
  'export type * from "../site/setup";',
  'export { type app } from "../site/setup";',
  'import { app } from "../site/setup"; hc<typeof app>("/");',
  'export let app: typeof import("../site/setup");',
  'run(); // import "../site/setup";',
  'import { TOPIC } from "../site"; log(TOPIC);',
  'import { count } from "../site"; count({});',
  'import { users } from "../site/dist/db"; users(env);',
  'import "../site/missing"; import "site/setup";',
])("finds no pattern behind %s", (entry, { expect }) => {
  expect(usageOf(entry).patterns).toEqual([]);
});

it("counts a class that the Worker re-exports", ({ expect }) => {
  expect(usageOf('export { LockServer } from "../site";').exportedObjects).toEqual(["LockServer"]);
});

it("also follows the imports of a framework's routes", ({ expect }) => {
  expect(usageOf("", { "admin/svelte.config.js": "" }).patterns).toEqual(["bloom-sstable"]);
});
