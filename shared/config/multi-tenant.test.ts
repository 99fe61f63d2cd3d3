import { expect, it } from "vitest";
import { listSettingErrors, readConfig } from "./config.ts";
import { readMultiTenant } from "./multi-tenant.ts";

it.for([
  ["true", true],
  [true, true],
  [" true\n", true],
  ["false", false],
  [false, false],
])("reads %j as %j", ([MULTI_TENANT, value]) => {
  expect(readMultiTenant({ MULTI_TENANT })).toEqual({ kind: "set", value });
});

it.for([undefined, {}, { MULTI_TENANT: "" }])("is unset in %j", (env) => {
  expect(readMultiTenant(env).kind).toBe("unset");
});

it.for(["1", 1, "yes", "TRUE", '"true"'])("rejects %j", (MULTI_TENANT) => {
  expect(listSettingErrors(readConfig({ MULTI_TENANT }))).toContainEqual(
    expect.objectContaining({ kind: "malformed", name: "MULTI_TENANT" }),
  );
});
