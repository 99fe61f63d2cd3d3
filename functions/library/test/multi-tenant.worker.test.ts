/** `patterns(env)` with and without the variable `MULTI_TENANT`. */
import { env } from "cloudflare:workers";
import { expect, it } from "vitest";
import { spyOnLog } from "../../../local/testing/spy-on-log.ts";
import { patterns } from "../patterns.ts";

const withTenants = { ...env, MULTI_TENANT: "true" };
const deadlineMs = 30_000;

it.for([undefined, {}, { deadlineMs }])("has no default tenant with the options %j", (options) => {
  // The members for main are cached for each env.
  patterns(withTenants, { tenant: "main" });
  expect(() => patterns(withTenants, options)).toThrow("Call patterns(env, { tenant })");
});

it("finds the data that patterns(env) has stored in main, and in no other tenant", async () => {
  const key = crypto.randomUUID();
  await patterns(env, { deadlineMs }).store("multi-tenant").set(key, 1);
  const read = (tenant: string) =>
    patterns(withTenants, { tenant, deadlineMs }).store("multi-tenant").get(key);
  expect([await read("main"), await read("north")]).toEqual([1, null]);
});

it.for([
  ["without", env],
  ["with", withTenants],
] as const)("makes only main an operator, %s the variable", async ([, own]) => {
  const rejection = async (tenant: string) => {
    const kv = patterns(own, { tenant, deadlineMs });
    const path = { migration: "none" };
    return (await kv.request("GET /sharding-replica/migrations/{migration}", { path })).error?.code;
  };
  expect(await rejection("main")).toBe("no_such_migration");
  expect(await rejection("north")).toBe("missing_scope");
});

it.for([undefined, { tenant: "north" }])("throws for an unknown value (%j)", (options) => {
  spyOnLog("error");
  expect(() => patterns({ ...env, MULTI_TENANT: "1" }, options)).toThrow(
    "MULTI_TENANT is malformed",
  );
});
