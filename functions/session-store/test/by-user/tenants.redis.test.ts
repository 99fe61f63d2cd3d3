import { describe, inject, it } from "vitest";
import { ownApp } from "../own-app.ts";

const APP_KEY = JSON.stringify([
  { id: "k", sha256: "0".repeat(64), tenant: "app", scopes: ["read"] },
]);

function fixture(bindings: object = {}) {
  const app = ownApp(inject("redis"), bindings);
  const { send } = app;
  const devicesIn = ({ json }: Awaited<ReturnType<typeof send>>): string[] =>
    json.sessions.map(({ device }: { device: string }) => device).sort();
  return {
    ...app,
    /** Eve's sessions, each named after its tenant. */
    async eve() {
      const of = (tenant: string) => app.signedIn({ userId: "eve", tenant, device: tenant });
      const legacy = await app.legacy({ userId: "eve", device: "legacy" });
      return { legacy, main: await of("main"), app: await of("app"), other: await of("other") };
    },
    seenByTenant: async (tenant: string) =>
      devicesIn(await send("GET /session-store/users/eve/sessions", { tenant })),
    seenByCookie: async (cookie: string) =>
      devicesIn(await send("GET /session-store/sessions", { cookie })),
    async openOf(cookies: Readonly<Record<string, string>>) {
      const open: string[] = [];
      for (const [name, cookie] of Object.entries(cookies))
        if (await app.isOpen(cookie)) open.push(name);
      return open.sort();
    },
  };
}

describe("the default tenant", () => {
  it("is main for the middleware as for the routes", async ({ expect }) => {
    const { send, signedIn, isOpen } = fixture();
    const phone = await send("POST /session-store/sessions", { body: { userId: "eve" } });
    const laptop = await send("POST /or-throw", { body: { userId: "eve" } });
    expect((await send("GET /session-store/users", { tenant: "app" })).json.users).toEqual([]);
    expect((await send("DELETE /session-store/sessions", { cookie: laptop.cookie })).json).toEqual({
      ended: 1,
    });
    expect(await isOpen(phone.cookie)).toBe(false);
    const guest = await signedIn({ userId: "visitor", guest: true, data: { n: 7 } });
    const cookie = await signedIn({ userId: "ann", tenant: "main", adopt: true }, guest);
    expect((await send("GET /session-store/session", { cookie })).json.data).toEqual({ n: 7 });
  });
});

describe("sessions that are stored under app", () => {
  it("belong to main and app, whose new sessions stay apart", async ({ expect }) => {
    const { eve, seenByTenant, seenByCookie } = fixture();
    const cookies = await eve();
    for (const [tenant, seen] of [
      ["main", ["legacy", "main"]],
      ["app", ["app", "legacy"]],
      ["other", ["other"]],
    ] as const) {
      expect(await seenByTenant(tenant)).toEqual(seen);
      expect(await seenByCookie(cookies[tenant])).toEqual(seen);
    }
    expect(await seenByCookie(cookies.legacy)).toEqual(["legacy", "main"]);
  });

  it("belong to app alone if an API key has that tenant", async ({ expect }) => {
    const { eve, seenByTenant, seenByCookie, send, openOf } = fixture({ API_KEYS: APP_KEY });
    const cookies = await eve();
    expect([await seenByTenant("main"), await seenByCookie(cookies.main)]).toEqual([
      ["main"],
      ["main"],
    ]);
    expect(await seenByTenant("app")).toEqual(["app", "legacy"]);
    expect(await seenByCookie(cookies.legacy)).toEqual(["app", "legacy"]);
    await send("DELETE /session-store/sessions", { cookie: cookies.main });
    const body = { userId: "eve", adopt: true };
    expect(
      (await send("POST /session-store/sessions", { body, cookie: cookies.legacy })).json.adopted,
    ).toBe(false);
    expect(await openOf(cookies)).toEqual(["app", "legacy", "main", "other"]);
  });

  for (const [caller, ended] of [
    ["main", "legacy"],
    ["app", "legacy"],
    ["legacy", "main"],
  ] as const) {
    it(`take part in signing out other devices: ${caller} ends ${ended}`, async ({ expect }) => {
      for (const way of ["all", "one"]) {
        const { eve, send, openOf } = fixture();
        const cookies = await eve();
        const { publicId } = (await send("GET /session-store/session", { cookie: cookies[ended] }))
          .json;
        const route = `DELETE /session-store/sessions${way === "one" ? `/${publicId}` : ""}`;
        const { json } = await send(route, { cookie: cookies[caller] });
        expect(json).toEqual(way === "one" ? null : { ended: 1 });
        expect(await openOf(cookies)).toEqual(
          Object.keys(cookies)
            .filter((name) => name !== ended)
            .sort(),
        );
      }
    });
  }

  it("are adopted with their cart by main and app, and by no other tenant", async ({ expect }) => {
    const { legacy, send, signedIn, isOpen } = fixture();
    for (const tenant of [undefined, "app", "other"]) {
      const guest = await legacy({ userId: `visitor-${tenant}`, isGuest: true });
      await send("PUT /session-store/session/cart/pen", { cookie: guest, body: { quantity: 2 } });
      const cookie = await signedIn({ userId: "ann", tenant, adopt: true }, guest);
      const { cart } = (
        await send("GET /session-store/session", { cookie, tenant: tenant ?? "main" })
      ).json;
      expect([cart, await isOpen(guest)]).toEqual(
        tenant === "other" ? [{}, false] : [{ pen: 2 }, false],
      );
    }
  });
});
