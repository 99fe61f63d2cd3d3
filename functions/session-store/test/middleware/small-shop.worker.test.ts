import { env } from "cloudflare:workers";
import { Hono } from "hono";
import { beforeEach, describe, it } from "vitest";
import { ignoreStalls } from "../../../../local/testing/faults/ignore-stalls.ts";
import { inOtherIsolate } from "../../../../shared/testing/other-isolate.ts";
import { session, signInOrThrow } from "../../index.ts";
import { withPatientSessions } from "../patient-sessions.ts";

beforeEach(() => ignoreStalls());

const CONTEXT = { waitUntil() {}, passThroughOnException() {}, props: {} };

const shop = new Hono()
  .post("/sign-in/:userId", session({ optional: true }), async (c) => {
    const userId = c.req.param("userId");
    await signInOrThrow(c, { userId, guest: userId.startsWith("guest"), adopt: true });
    return c.json(null);
  })
  .post("/cart/:sku/:quantity", session({ guests: true }), async (c) => {
    const { cart } = c.get("session");
    await cart.add(c.req.param("sku"), Number(c.req.param("quantity")));
    return c.json(cart.skus);
  })
  .post("/order", session(), async (c) => {
    const { cart } = c.get("session");
    const ordered = cart.skus.map((sku) => [sku, cart.items[sku]]);
    return c.json({ ordered, left: await cart.clear() });
  });

function browserAt(origin: string, variables: object = {}) {
  const bindings = withPatientSessions(inOtherIsolate({ ...env, ...variables }));
  let setCookie = "";
  return {
    setCookie: () => setCookie,
    async post(...path: (string | number)[]) {
      const url = [origin, ...path.map(encodeURIComponent)].join("/");
      const headers = { Origin: origin, Cookie: setCookie.replace(/;.*/, "") };
      const reply = await shop.request(url, { method: "POST", headers }, bindings, CONTEXT);
      setCookie = reply.headers.get("Set-Cookie") ?? setCookie;
      return reply.ok ? await reply.json() : reply.status;
    },
  };
}

describe("a shop with a catalogue of its own", () => {
  it("keeps its SKUs in the order they were added, even across a sign-in", async ({ expect }) => {
    const { post } = browserAt("https://shop.example");
    await post("sign-in", `guest-${crypto.randomUUID()}`);
    for (const sku of ["Tür 80/200", "4711", "a=b 100%", "A%2F1"]) await post("cart", sku, 1);
    expect(await post("cart", "Tür 80/200", 1)).toEqual([
      "Tür 80/200",
      "4711",
      "a=b 100%",
      "A%2F1",
    ]);
    await post("cart", "4711", -1);
    await post("cart", "4711", 3);
    await post("sign-in", crypto.randomUUID());
    await post("cart", "12", 1);
    expect(await post("cart", "line\nbreak", 1)).toBe(400);
    expect(await post("order")).toEqual({
      ordered: [
        ["Tür 80/200", 2],
        ["a=b 100%", 1],
        ["A%2F1", 1],
        ["4711", 3],
        ["12", 1],
      ],
      left: {},
    });
  });
});

describe("a phone on a developer's local network", () => {
  it("signs in over plain http with SESSION_LAN_HTTP", async ({ expect }) => {
    const { post, setCookie } = browserAt("http://192.168.1.20:8787", { SESSION_LAN_HTTP: "true" });
    await post("sign-in", crypto.randomUUID());
    expect(setCookie()).toMatch(/^sid=(?!.*Secure)/);
    expect(await post("cart", "pen", 1)).toEqual(["pen"]);
  });

  it("gets a Secure cookie without the variable, as behind a proxy that terminates TLS", async ({
    expect,
  }) => {
    const { post, setCookie } = browserAt("http://10.0.0.5");
    await post("sign-in", crypto.randomUUID());
    expect(setCookie()).toMatch(/^__Host-sid=.*; Secure/);
  });
});
