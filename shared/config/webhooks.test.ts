import { describe, it } from "vitest";
import { readConfig } from "./config.ts";

const secret = `whsec_${"A".repeat(43)}=`;
const hook = { tenant: "shop", topic: "orders", group: "mails", url: "https://a.example/", secret };
const read = (...hooks: object[]) => readConfig({ WEBHOOKS: JSON.stringify(hooks) });

describe("WEBHOOKS", () => {
  it("has defaults for the settings of a group", ({ expect }) => {
    expect(read(hook).webhooks).toMatchObject([{ ...hook, parallel: 5, maxDeliveries: 10 }]);
  });

  it.for([
    ["url", "http://a.example/"],
    ["url", "https://me:word@a.example/"],
    ["secret", "whsec_c2hvcnQ="],
    ["secret", "A".repeat(44)],
    ["previousSecret", "whsec_c2hvcnQ="],
    ["topic", "a/b"],
  ])("rejects the %s %s, and does not echo it", ([field = "", value = ""], { expect }) => {
    const { webhooks } = read({ ...hook, [field]: value }).faults;
    expect(webhooks?.sentence).toContain(`WEBHOOKS.0.${field} is malformed`);
    expect(webhooks?.sentence).not.toContain(value);
  });

  it("keeps the entries of other topics and tenants beside a malformed one", ({ expect }) => {
    const others = [
      { ...hook, topic: "refunds" },
      { ...hook, tenant: "blog" },
    ];
    const { webhooks, faults } = read(hook, ...others, { ...hook, group: "crm", note: "new" });
    expect(webhooks).toMatchObject(others);
    expect(faults.webhooks?.topics).toEqual([{ tenant: "shop", topic: "orders" }]);
  });

  it("rejects two URLs for one group", ({ expect }) => {
    expect(read(hook, { ...hook, url: "https://b.example/" }).faults.webhooks?.sentence).toContain(
      "same",
    );
  });
});
