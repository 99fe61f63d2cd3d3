import { join } from "node:path";
import { it } from "vitest";
import { unstable_getMiniflareWorkerOptions } from "wrangler";
import { projectFolder } from "../../cli/project/test/project-folder.ts";
import { createTempDir } from "../temp-dir.ts";
import { writeTestConfig } from "./worker-config.ts";

it.for([".dev.vars", ".env"])("hides the user's vars and %s from the tests", (name, { expect }) => {
  const { dir } = projectFolder({
    "wrangler.toml": 'main = "index.js"\nvars.LOCK_STORE = "redis"',
    [name]: "RATE_LIMIT_STORE=redis",
  });
  const original = join(dir, "wrangler.toml");
  const variables = (path: string) =>
    unstable_getMiniflareWorkerOptions(path).workerOptions["bindings"];
  expect(variables(original)).toEqual({ LOCK_STORE: "redis", RATE_LIMIT_STORE: "redis" });
  expect(variables(writeTestConfig(original, { dir: createTempDir() }))).toEqual({});
});
