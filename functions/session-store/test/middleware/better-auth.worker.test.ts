import { env } from "cloudflare:workers";
import { memoryAdapter } from "better-auth/adapters/memory";
import { betterAuth } from "better-auth/minimal";
import { describe, it, vi } from "vitest";
import { patterns, type Values } from "../../../library/index.ts";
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

/** Counts by `update`, as earlier versions did. */
const withoutIncrement = ({ get, entry, set, update, delete: remove }: Values) => ({
  get,
  entry,
  set,
  update,
  delete: remove,
});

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

describe.for(["store", "quorum", "ring", "shards"] as const)(
  "secondaryStorage on kv.%s",
  (pattern) => {
    const open = () => {
      const kv = patterns(env);
      const values = pattern === "store" ? kv.store("better-auth") : kv[pattern];
      return { values, key: `203.0.113.1|/a b/${crypto.randomUUID()}`.repeat(20) };
    };

    it("gives a one-time token to one of two callers who have both read it", {
      tags: "race",
    }, async ({ expect }) => {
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
        counts.push(
          await secondaryStorage(withoutIncrement(values), () => nowMs).increment(key, 1_000),
        );
      }
      expect(counts).toEqual([1, 2, 1]);
    });
  },
);

describe("the counters of secondaryStorage on kv.store", () => {
  const newStore = () => patterns(env).store(`counters-${crypto.randomUUID()}`);

  it("count a burst without conflicts, in a window that does not move", async ({ expect }) => {
    const store = newStore();
    const update = vi.spyOn(store, "update");
    const { increment } = secondaryStorage(store);
    await increment("a", 600);
    const counts = await Promise.all(Array.from({ length: 30 }, () => increment("a", 6_000)));
    expect(counts.sort((a, b) => a - b)).toEqual(counts.map((_, at) => at + 2));
    expect(update).not.toHaveBeenCalled();
    expect((await store.list()).items[0]?.expiresInMs).toBeLessThanOrEqual(600_000);
  });

  it("continue what an earlier version stored, and share it until its window ends", async ({
    expect,
  }) => {
    const store = newStore();
    const at = (nowMs: number) => secondaryStorage(store, () => nowMs).increment("a", 1_000);
    const earlier = () => secondaryStorage(withoutIncrement(store), () => 0).increment("a", 1_000);
    expect([await earlier(), await at(1), await earlier(), await at(2)]).toEqual([1, 2, 3, 4]);
    expect((await store.list()).items).toMatchObject([{ value: { count: 4, untilMs: 1_000_000 } }]);
    expect([await at(1_000_000), await at(1_000_001)]).toEqual([1, 2]);
    expect((await store.list()).items).toMatchObject([{ value: 2 }]);
  });
});
