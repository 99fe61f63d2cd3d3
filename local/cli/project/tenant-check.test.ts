import { it } from "vitest";
import { unconfiguredProject } from "./project.ts";
import { checkTenants } from "./tenant-check.ts";

const set = (MULTI_TENANT: unknown = "true") => ({ vars: { MULTI_TENANT } });

function check(config: object, environment?: string, deploy = {}) {
  const project = { ...unconfiguredProject(import.meta.dirname), config, environment };
  return checkTenants(project, { isSetElsewhere: false, isPreview: false, ...deploy });
}

it.for<[string, object, string | undefined]>([
  ["env.qa.vars", { ...set(), env: { qa: {} } }, "qa"],
  ["vars", { env: { qa: set(true) } }, undefined],
  ["vars", { previews: set() }, undefined],
  ["previews.vars", { ...set(), previews: {} }, undefined],
  ["env.qa.previews.vars", { env: { qa: { ...set(), previews: {} } } }, "qa"],
])("stops a deploy that lacks it in %s", ([place, config, environment], { expect }) => {
  expect(check(config, environment)).toMatchObject({
    isError: true,
    fix: [{ path: `${place}.MULTI_TENANT`.split("."), value: "true" }],
  });
});

it.for<[string, object, string | undefined]>([
  ["no tenants", { env: { qa: set("false") }, previews: {} }, undefined],
  ["the same value everywhere", { ...set(), previews: set(), env: { qa: set() } }, "qa"],
  ["an environment that turns it off", { ...set(), env: { qa: set("false") } }, "qa"],
  ["production, if only staging lacks it", { ...set(), env: { qa: {} } }, undefined],
])("accepts %s", ([, config, environment], { expect }) => {
  expect(check(config, environment)).toBeNull();
});

it("accepts a secret, and stops a Preview that has no settings at all", ({ expect }) => {
  expect(check({ ...set(), env: { qa: {} } }, "qa", { isSetElsewhere: true })).toBeNull();
  expect(check(set(), undefined, { isPreview: true })?.isError).toBe(true);
});

it.for([set("yes"), set(1), { ...set(), previews: set("TRUE") }])(
  "stops the value in %j",
  (config, { expect }) => {
    expect(check(config)).toMatchObject({
      isError: true,
      problem: expect.stringContaining('"true" or "false"'),
    });
  },
);
