import { readdirSync } from "node:fs";
import type { Deployment } from "../deployment.ts";
import { checkpoint, WITH_HISTORY } from "../history.ts";
import { it, rehearse } from "../rehearse.ts";

const TIME = "2027-01-31T12:00:00Z";

async function contentsOf(app: Deployment, store: string, tenant = "main") {
  const { items } = await app.client({ tenant }).store(store).list();
  return Object.fromEntries(items.map(({ key, value }) => [key, value]));
}

async function openShop(app: Deployment) {
  await app.deploy({}, { code: WITH_HISTORY });
  const orders = app.client().store("orders");
  await orders.set("order:1", "paid");
  await orders.set("order:2", "paid");
  return orders;
}

rehearse("recovery.md", "A bad deploy or a wrong script", (page) => {
  it("rewinds every tenant's changed stores, keeps the good orders, and can be undone", async ({
    app,
    expect,
  }) => {
    const orders = await openShop(app);
    const [acme, quiet] = [
      app.client({ tenant: "acme" }).store("orders"),
      app.client().store("quiet"),
    ];
    await Promise.all([acme.set("order:9", "paid"), quiet.set("a", 1)]);
    const time = await checkpoint(app, "main/orders", "acme/orders", "main/quiet");
    await Promise.all([orders.set("order:1", "broken"), orders.delete("order:2"), acme.clear()]);
    await orders.set("order:3", "paid");

    const rewind = page.command("--all --to", { [TIME]: time });
    const preview = await app.attempt(rewind);
    expect(preview.text).toContain('main/orders has 2 keys ("order:1", "order:3") written since.');
    expect(preview.text).toContain("Leaving 1 store alone (main/quiet): no write since then.");
    expect(preview.text).toContain("Timers and messages that have finished since can fire again");
    expect(preview).toMatchObject({ exitCode: 2, text: expect.stringContaining("Add --yes") });
    expect(await orders.get("order:1")).toBe("broken");

    expect(await app.run(`${rewind} --yes`)).toMatch(
      /acme\/orders was rewound\. Its last write is from 2.*Rewound 2 of 2 stores/s,
    );
    expect(await contentsOf(app, "orders")).toEqual({ "order:1": "paid", "order:2": "paid" });
    expect(await contentsOf(app, "orders", "acme")).toEqual({ "order:9": "paid" });

    const [FOLDER = ""] = readdirSync(app.dir).filter((name) => name.startsWith("rewind-"));
    expect(await app.run(`${rewind} --yes`)).toContain("already rewound by an earlier run");
    await app.run(page.command("grep", { FOLDER }));
    await app.run(page.command("import", { FOLDER }));
    expect(readdirSync(app.dir).sort(), "all data is in ignored folders").toEqual([
      FOLDER,
      "state",
    ]);
    expect((await app.attempt(`${rewind} --yes`)).text).toContain("has changed since");
    const repaired = { "order:1": "paid", "order:2": "paid", "order:3": "paid" };
    expect(await contentsOf(app, "orders")).toEqual(repaired);

    for (const _ of [1, 2]) await app.run(`${page.command("--undo", { FOLDER })} --yes`);
    expect(await contentsOf(app, "orders")).toEqual({ "order:1": "broken", "order:3": "paid" });
    expect(await contentsOf(app, "orders", "acme")).toEqual({});
  });
});

rehearse("recovery.md", "Mark the stores before a risky change", (page) => {
  it("returns exactly to the mark, where no time has a history", async ({ app, expect }) => {
    const orders = await openShop(app);
    await app.run(page.command("--mark"));
    await orders.set("order:1", "broken");
    await app.client().store("newer").set("a", 1);
    const text = await app.run(`${page.command("--to")} --yes`);
    expect(text).toContain("Leaving 1 store alone (main/newer): not in the mark");
    expect(await contentsOf(app, "orders")).toEqual({ "order:1": "paid", "order:2": "paid" });
    expect(await contentsOf(app, "newer")).toEqual({ a: 1 });
    expect((await app.attempt(page.command("--mark"))).text).toContain("already exists");
  });
});
