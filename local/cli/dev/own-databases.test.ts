import { expect, it } from "vitest";
import { STORES, type Store } from "../project/app-needs.ts";
import { type Files, projectFolder } from "../project/test/project-folder.ts";
import { readRun } from "./app-run.ts";
import { variablesFile } from "./app-variables.ts";
import { keepsOwnDatabase } from "./own-databases.ts";

const [SITE, JOBS] = ["site/wrangler.toml", "jobs/wrangler.toml"] as const;
const REDIS = 'vars.UPSTASH_REDIS_REST_URL = "http://localhost:8079"';
const QUERY = "connect(env.DATABASE_URL);";
const postgres = (host = "localhost") => `vars.DATABASE_URL = "postgres://me@${host}:5432/app"`;

/** Returns the databases that the first and the second Worker keep. */
function kept(files: Files, requested: Store[] = [], configs: string[] = [SITE, JOBS]) {
  const { dir } = projectFolder({ "package.json": "{}", [SITE]: "", [JOBS]: "", ...files });
  const { workers } = readRun({ configs, passedOn: [], cwd: dir, env: {} });
  const [first, ...rest] = workers;
  const others = rest.map((one) => ({ project: one.project, file: variablesFile(one) }));
  const group = { project: first.project, file: variablesFile(first), others, requested };
  return [group, ...others].map((worker) =>
    STORES.filter((store) => keepsOwnDatabase(worker, store, group)),
  );
}

it.for(["localhost", "db.localtest.me", "db"])(
  "keeps a Postgres at %s, but not a hosted one",
  (host) => {
    expect(kept({ [SITE]: postgres(host), [JOBS]: postgres("neon.example") })).toEqual([
      ["postgres"],
      [],
    ]);
  },
);

it("replaces it if the Worker's own code or --with asks for Postgres", () => {
  expect(kept({ [SITE]: postgres(), "site/a.ts": QUERY })).toEqual([[], []]);
  expect(kept({ [SITE]: postgres() }, ["postgres"])).toEqual([[], []]);
});

it("counts a second Worker's code only if it uses the package directly", () => {
  const files = { [SITE]: postgres(), [JOBS]: postgres(), "jobs/a.ts": QUERY };
  expect(kept(files)).toEqual([["postgres"], ["postgres"]]);
  expect(kept({ ...files, "jobs/b.ts": 'import "edge-kv-patterns";' })).toEqual([[], []]);
});

it("keeps the Redis of a Worker that uses the package only indirectly, and adds no nodes", () => {
  expect(kept({ [SITE]: REDIS, [JOBS]: REDIS })).toEqual([[], ["redis", "redis-nodes"]]);
  expect(kept({ [JOBS]: REDIS }, ["redis-nodes"])).toEqual([[], []]);
});

it("keeps local nodes", () => {
  const nodes = 'vars.REDIS_NODES = [{ id = "a", url = "http://127.0.0.1:8080" }]';
  expect(kept({ [SITE]: nodes })).toEqual([["redis-nodes"], []]);
});

it("keeps no database that would leave a hosted one in use", () => {
  const nodes = 'vars.REDIS_NODES = [{ id = "a", url = "https://redis.example" }]';
  expect(kept({ [JOBS]: `${REDIS}\n${nodes}` })).toEqual([[], []]);
  const inOneFolder = { [SITE]: postgres(), "site/b.toml": postgres("neon.example") };
  expect(kept(inOneFolder, [], Object.keys(inOneFolder))).toEqual([[], []]);
});
