import { describe, it } from "vitest";
import { checkInstance, checkObjectOwners } from "./instance-check.ts";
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
  ["staging in a project from init", { ...named("shop-3f9a"), env: { qa: {} } }, "qa"],
  ["production in a project from init", { ...named("shop-3f9a"), env: { prod: {} } }, "prod"],
  ["an environment that is not declared", named("shop"), "qa"],
])("stops %s without an INSTANCE", ([, config, environment], { expect }) => {
  expect(check(config, environment)?.isError).toBe(true);
});

it.for<[string, object, string | undefined]>([
  ["production at the top level", { env: { qa: {} } }, undefined],
  ["production in an environment", { env: { qa: {}, prod: {} } }, "prod"],
  ["the only user of main", { ...named("dev"), env: { live: {} } }, "live"],
  ["a production that is not declared", named("shop-3f9a"), "production"],
  ["a top level that alone uses main", { env: { prod: named("shop") } }, undefined],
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

it("suggests a value that no other app from init has", ({ expect }) => {
  const config = { ...named("shop-3f9a"), env: { prod: {} } };
  expect(check(config, "prod")?.fix).toContain('use "shop-3f9a-prod"');
});

it.for(["main", "preview"])("does not call the instance %s empty", (name, { expect }) => {
  expect(check({ env: { [name]: {} } }, name)?.fix).toContain(`use "${name}-env"`);
});

describe("the owner of the Durable Objects", () => {
  const boundTo = (script_name?: string) => ({
    durable_objects: { bindings: [{ name: "LOCK_SERVER", class_name: "LockServer", script_name }] },
  });
  const staging = (owner?: string) => ({ ...named("staging"), ...boundTo(owner) });
  const checkOwners = (config: object, environment?: string, isSetElsewhere = false) => {
    const project = { ...unconfiguredProject(import.meta.dirname), config, environment };
    return checkObjectOwners(project, { isSetElsewhere });
  };

  it.for<[string, object, string | undefined]>([
    ["env.qa", { ...boundTo("site"), env: { qa: staging("site") } }, "qa"],
    ["env.qa", { name: "site", ...boundTo(), env: { qa: staging("site") } }, "qa"],
    ["env.qa", { env: { prod: boundTo("site"), qa: staging("site") } }, "qa"],
    ["previews", { ...boundTo("site"), previews: staging("site") }, undefined],
  ])("must not be production's in %s (%#)", ([place, config, environment], { expect }) => {
    expect(checkOwners(config, environment)).toMatchObject({
      isError: true,
      problem: expect.stringContaining(`${place}.durable_objects binds LockServer to site,`),
    });
  });

  it.for<[string, object, string | undefined]>([
    ["staging's own", { ...boundTo("site"), env: { qa: staging("site-qa") } }, "qa"],
    [
      "the Worker itself",
      { name: "site", ...boundTo(), env: { qa: staging() }, previews: staging() },
      "qa",
    ],
    ["production's, for the same data", { ...boundTo("site"), env: { eu: boundTo("site") } }, "eu"],
    [
      "wrong in another environment",
      { ...boundTo("site"), env: { qa: staging("site") } },
      undefined,
    ],
  ])("may be %s", ([, config, environment], { expect }) => {
    expect(checkOwners(config, environment)).toBeNull();
  });

  it("must not be production's if a secret sets the INSTANCE", ({ expect }) => {
    const config = { ...boundTo("site"), env: { qa: boundTo("site") } };
    expect(checkOwners(config, "qa", true)?.isError).toBe(true);
  });
});
