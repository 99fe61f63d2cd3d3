import { NO_CONSUMERS } from "../app-source.ts";
import { callKv } from "../database-changes.ts";
import { mainRedis } from "../deployment.ts";
import { it, rehearse } from "../rehearse.ts";
import { errorCode, KEYS, readKeys, writeKeys } from "../sample-keys.ts";

/** The value of a secret, from the output of `make-secret`. */
const printedValue = (output: string) => JSON.parse(/^[[{].*/m.exec(output)?.[0] ?? "");

rehearse("production.md", "Rotate an API key", (page) => {
  it("keeps a tenant's data and its idempotency keys", async ({ app, expect }) => {
    async function generate(ID: string) {
      const command = page.command("make-secret", { TENANT: "acme", SCOPES: "read,write" });
      const output = await app.run(command.replace(/\bID\b/, ID));
      const key = /ekv_\S+/.exec(output)?.[0] ?? "";
      return { entries: printedValue(output), store: app.client({ key }).store("carts") };
    }
    const old = await generate("old");
    await app.deploy({ API_KEYS: old.entries });
    await writeKeys(old.store, "old");
    const payment = { by: 5, idempotencyKey: "payment-1" };
    await old.store.increment("paid", payment);

    await generate("new");
    const next = await generate("new");
    await app.deploy({ API_KEYS: [...old.entries, ...next.entries] });
    expect(await readKeys(old.store)).toEqual({ old: KEYS.length });
    await next.store.increment("paid", payment);
    await app.deploy({ API_KEYS: next.entries });

    expect(await old.store.get("paid").catch(errorCode)).toBe("unauthorized");
    expect(await next.store.get("paid")).toBe(5);
    expect(await readKeys(next.store)).toEqual({ old: KEYS.length });
  });
});

const SIGN_IN = `${NO_CONSUMERS}
  import { session, signInOrThrow } from "edge-kv-patterns/session-store";
  app.post("/sign-in", session({ optional: true }), async (c) => {
    await signInOrThrow(c, { userId: "ann" });
    return c.text("Welcome");
  });
  app.get("/me", session(), (c) => c.text(c.get("session").userId));`;

rehearse("production.md", "Rotate the session secret", (page) => {
  it("signs nobody out while old and new Workers overlap", async ({ app, expect }) => {
    async function signIn() {
      const headers = { Origin: app.url };
      const response = await fetch(`${app.url}/sign-in`, { method: "POST", headers });
      return response.headers.getSetCookie()[0]?.split(";")[0] ?? "";
    }
    const statusOf = async (Cookie: string) =>
      (await fetch(`${app.url}/me`, { headers: { Cookie } })).status;
    const create = `${page.command("POST")} -H "Idempotency-Key: 1" -d '{"userId":"bob"}'`;
    const old = printedValue(await app.run(page.command("make-secret")));
    const settings = { ...mainRedis(await app.startRedis()), SESSION_SECRETS: old };
    await app.deploy(settings, { code: SIGN_IN });
    const created = await callKv(app, create);
    const next = printedValue(await app.run(page.command("make-secret")));
    const [newId = ""] = Object.keys(next);

    await app.deploy({ SESSION_SECRETS: { ...old, ...next } });
    const oldCookie = await signIn();
    expect(oldCookie).not.toContain(newId);
    await app.deploy({ SESSION_SECRETS: { ...next, ...old } });
    const newCookie = await signIn();
    expect(newCookie).toContain(newId);
    expect(await statusOf(oldCookie)).toBe(200);
    expect(await callKv(app, create)).toEqual(created);

    // A Worker that step 2 has not reached yet.
    await app.deploy({ SESSION_SECRETS: { ...old, ...next } });
    expect(await statusOf(newCookie)).toBe(200);

    // Step 3 is cut short, which shows what it waits for.
    await app.deploy({ SESSION_SECRETS: next });
    expect(await statusOf(newCookie)).toBe(200);
    expect(await statusOf(oldCookie)).toBe(401);
    expect(await callKv(app, create)).toMatchObject({ code: page.quote(/503 `(\w+)`/) });
  });
});
