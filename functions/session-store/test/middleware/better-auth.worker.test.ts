import { env } from "cloudflare:workers";
import { memoryAdapter } from "better-auth/adapters/memory";
import { betterAuth } from "better-auth/minimal";
import { describe, it, vi } from "vitest";
import { patterns } from "../../../direct/index.ts";
import { secondaryStorage } from "../../index.ts";

const ORIGIN = "https://shop.example";
const ANN = { email: "ann@example.com", password: "long enough" };

/** Two Workers with one database of users, and one store. */
function deployment() {
  const store = `auth-${crypto.randomUUID()}`;
  const tables = { user: [], account: [] };
  const worker = () => {
    const auth = betterAuth({
      secondaryStorage: secondaryStorage(patterns(env).store(store)),
      database: memoryAdapter(tables),
      baseURL: ORIGIN,
      secret: store,
      rateLimit: { enabled: true, customRules: { "/ok": { window: 3_600, max: 3 } } },
      telemetry: { enabled: false },
      emailAndPassword: {
        enabled: true,
        // The real hash takes seconds here.
        password: {
          hash: async (text) => text,
          verify: async (given) => given.hash === given.password,
        },
      },
    });
    return (path: string, cookie = "", body?: object) =>
      auth.handler(
        new Request(`${ORIGIN}/api/auth/${path}`, {
          headers: {
            Cookie: cookie,
            Origin: ORIGIN,
            "Content-Type": "application/json",
            "X-Forwarded-For": "192.0.2.1",
          },
          ...(body && { method: "POST", body: JSON.stringify(body) }),
        }),
      );
  };
  return [worker(), worker()] as const;
}

const cookieOf = (reply: Response) => `${reply.headers.get("Set-Cookie")}`.replace(/;.*/, "");

describe("better-auth with secondaryStorage", () => {
  it("signs out everywhere at once, in every Worker", async ({ expect }) => {
    const [one, other] = deployment();
    const desk = cookieOf(await one("sign-up/email", "", { ...ANN, name: "Ann" }));
    const phone = cookieOf(await other("sign-in/email", "", ANN));
    expect(await (await one("get-session", phone)).json()).toMatchObject({ user: { name: "Ann" } });
    expect(await (await other("list-sessions", desk)).json()).toHaveLength(2);
    expect((await one("revoke-sessions", desk, {})).status).toBe(200);
    for (const cookie of [desk, phone]) {
      expect(await (await other("get-session", cookie)).json()).toBeNull();
    }
  });

  it("has one rate limit for all Workers", async ({ expect }) => {
    const workers = deployment();
    const replies = await Promise.all([...workers, ...workers].map((worker) => worker("ok")));
    expect(replies.map(({ status }) => status).sort()).toEqual([200, 200, 200, 429]);
  });
});

describe.for(["store", "quorum"] as const)("secondaryStorage on kv.%s", (pattern) => {
  const open = () => {
    const kv = patterns(env);
    const values = pattern === "store" ? kv.store("better-auth") : kv.quorum;
    return { values, key: `203.0.113.1|/a b/${crypto.randomUUID()}`.repeat(20) };
  };

  it("gives a one-time token to one of two callers who have both read it", async ({ expect }) => {
    const { values, key } = open();
    const storage = secondaryStorage(values);
    await storage.set(key, '{"token":1}', 400 * 86_400);
    const overtaken = secondaryStorage({
      ...values,
      async delete(...given) {
        expect(await storage.getAndDelete(key)).toBe('{"token":1}');
        return await values.delete(...given);
      },
    });
    expect([await overtaken.getAndDelete(key), await storage.get(key)]).toEqual([null, null]);
  });

  it("lets values expire, and a counter a fixed time after its first use", async ({ expect }) => {
    const { values, key } = open();
    const set = vi.spyOn(values, "set");
    const storage = secondaryStorage(values);
    await storage.set(`${key}.`, "1", 60);
    expect(set.mock.lastCall?.[2]).toEqual({ ttlMs: 60_000 });
    const counts = [];
    for (const nowMs of [0, 500_000, 1_200_000]) {
      counts.push(await secondaryStorage(values, () => nowMs).increment(key, 1_000));
    }
    expect(counts).toEqual([1, 2, 1]);
  });
});
