import { runInDurableObject } from "cloudflare:test";
import { env } from "cloudflare:workers";
import { it } from "vitest";
import { Rows } from "./rows.ts";

it("registers a tenant with policies from an earlier release once they are read", async ({
  expect,
}) => {
  const instance = crypto.randomUUID();
  const policiesOf = (tenant: string) =>
    env.LIMIT_COUNTER.getByName(`${instance}/${tenant}/policies`);
  await runInDurableObject(policiesOf("earlier"), (_, { storage }) => {
    const rows = new Rows(storage.sql, Date.now());
    rows.named("policies").set("plan", { revision: 1, since: 1, definition: "{}" });
    rows.save();
  });
  for (const tenant of ["empty", "earlier"])
    await policiesOf(tenant).perform("readPolicies", { name: "" });
  const registry = env.LIMIT_COUNTER.getByName(instance);
  await expect.poll(() => registry.listTenants("")).toEqual(["earlier"]);
  expect(await registry.listTenants("earlier")).toEqual([]);
});
