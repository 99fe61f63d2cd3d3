import { it } from "vitest";
import { checkInstance } from "./instance-check.ts";
import { unconfiguredProject } from "./project.ts";

const named = (INSTANCE: string, more = {}) => ({ vars: { INSTANCE, ...more } });
const ownRedis = { UPSTASH_REDIS_REST_URL: "https://staging.example" };

function check(config: object, environment?: string) {
  const project = { ...unconfiguredProject(import.meta.dirname), config, environment };
  return checkInstance(project, { mayHaveData: true });
}

it.for<[string, object, string | undefined]>([
  ["staging", { env: { qa: {} } }, "qa"],
  ["two environments beside a named production", { ...named("shop"), env: { a: {}, b: {} } }, "a"],
  ["the top level beside production", { env: { production: {} } }, undefined],
  ["an environment that is not declared", named("shop"), "qa"],
])("stops %s without an INSTANCE", ([, config, environment], { expect }) => {
  expect(check(config, environment)?.isError).toBe(true);
});

it.for<[string, object, string | undefined]>([
  ["production at the top level", { env: { qa: {} } }, undefined],
  ["production in an environment", { env: { qa: {}, prod: {} } }, "prod"],
  ["the only user of main", { ...named("shop"), env: { qa: {} } }, "qa"],
  ["a value of its own", { env: { qa: named("qa") } }, "qa"],
  ["main, if it is asked for", { env: { qa: named("main") } }, "qa"],
  ["another database", { ...named("shop"), env: { qa: named("shop", ownRedis) } }, "qa"],
  ["a secret", { env: { qa: { secrets: { required: ["INSTANCE"] } } } }, "qa"],
])("accepts %s", ([, config, environment], { expect }) => {
  expect(check(config, environment)).toBeNull();
});

it("warns of a value that was copied from production", ({ expect }) => {
  expect(check({ ...named("shop"), env: { qa: named("shop") } }, "qa")?.isError).toBe(false);
});

it("tells a production with another name to keep its value", ({ expect }) => {
  expect(check({ env: { live: {} } }, "live")?.fix).toMatch(
    /env\.live\.vars\. If this is production.*"main".*Otherwise use "live"/,
  );
  expect(check({ ...named("shop"), env: { live: named("shop") } }, "live")?.fix).toMatch(
    /^Keep it if this is production/,
  );
});

it.for(["main", "preview"])("does not call the instance %s empty", (name, { expect }) => {
  expect(check({ env: { [name]: {} } }, name)?.fix).toContain(`use "${name}-env"`);
});
