import { join } from "node:path";
import { it } from "vitest";
import { projectFolder } from "../project/test/project-folder.ts";
import { namesDatabase } from "./names-database.ts";

it.for([
  ["STRIPE_KEY=sk_test\nDATABASE_URL=\n# UPSTASH_REDIS_REST_URL=https://a.upstash.io", false],
  ["UPSTASH_REDIS_REST_URL='http://127.0.0.1:7401'", true],
  ["OWN_DATABASE=postgresql://localhost/app", true],
] as const)("finds a database in %j: %s", ([text, expected], { expect }) => {
  const { dir } = projectFolder({ ".dev.vars": text });
  expect(namesDatabase(join(dir, ".dev.vars"))).toBe(expected);
  expect(namesDatabase(join(dir, "missing"))).toBe(false);
});
