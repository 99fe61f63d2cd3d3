import { describe, inject, it } from "vitest";
import { shortHash } from "../../../shared/kernel/encoding/short-hash.ts";
import { type Fields, fieldChanges } from "../changes.ts";
import { encodeSignedCookie } from "../cookie.ts";
import { creationKey, hashUserId, sessionKeys } from "../redis/keys.ts";
import { tokenHash } from "../tokens.ts";
import { createCalls, nextCookie } from "./calls.ts";
import { createFixture, OLD_SECRET } from "./fixture.ts";

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;

const fixture = createFixture(inject("redis"));
const calls = createCalls(fixture);
const space = { instance: fixture.instance, tenant: "test" };
const redis = fixture.inspect();

/** Writes a session field by field, in the layout that every released version knows. */
async function stored(userId: string, publicId: string): Promise<string> {
  const now = Date.now();
  const [until, absolute] = [now + HOUR_MS / 2, now + 11 * HOUR_MS];
  const name = { userHash: hashUserId(userId), publicId };
  const keys = sessionKeys(space, name);
  const [old, token] = ["o".repeat(43), "t".repeat(43)];
  await redis.command([
    "HSET",
    keys.session,
    "m:public",
    publicId,
    "m:token",
    tokenHash(token),
    "m:user",
    userId,
    "m:epoch",
    2,
    "m:created",
    now - HOUR_MS,
    "m:seen",
    now,
    "m:until",
    until,
    "m:absolute",
    absolute,
    "m:version",
    4,
    "m:bytes",
    12,
    "m:fields",
    1,
    "m:skus",
    1,
    `p:${tokenHash(old)}`,
    `${now + 30_000} old`,
    "d:theme",
    '"dark"',
    "c:pen",
    2,
  ]);
  await redis.command(["PEXPIREAT", keys.session, until]);
  const entry = `${now - HOUR_MS} ${now} ${until} "Ann’s phone"`;
  await redis.command(["HSET", keys.user, "epoch", 2, `s:${publicId}`, entry]);
  await redis.command(["PEXPIREAT", keys.user, absolute]);
  return encodeSignedCookie({ tenant: "test", ...name, token }, fixture.instance, OLD_SECRET);
}

/** What commit d3e4d707 (format 5) stored for a new session that got 2 pens and then 3 of ink. */
const WITH_CART = {
  cookie: {
    tenant: "test",
    userHash: "06c648eab10b533b8b1f9a32a3b239ec",
    publicId: "c04d244948a54f11b6fccd",
    token: "3a0253c0b0b44cb88acf6bed53e92540b34373b4ff9",
  },
  session: {
    "m:public": "c04d244948a54f11b6fccd",
    "m:token": "da222301648296bb5d68dea8f07f68e3c912f5c9d1f06db3b3a73b78b1ed2790",
    "m:user": "shopper",
    "m:epoch": "0",
    "m:created": "1798263867393",
    "m:seen": "1798263867393",
    "m:until": "1798265667393",
    "m:absolute": "1798307067393",
    "m:version": "3",
    "m:bytes": "8",
    "m:fields": "0",
    "m:skus": "2",
    "c:pen": "2",
    "c:ink": "3",
  },
  user: { "s:c04d244948a54f11b6fccd": "1798263867393 1798263867393 1798265667393 null" },
};

/** Writes it with its times moved to the present. */
async function storedWithCart(): Promise<string> {
  const keys = sessionKeys(space, WITH_CART.cookie);
  const laterMs = Date.now() - Number(WITH_CART.session["m:created"]);
  const moved = (text: string) => text.replace(/\b\d{13}\b/g, (ms) => String(Number(ms) + laterMs));
  for (const [hash, end] of [
    ["session", "m:until"],
    ["user", "m:absolute"],
  ] as const) {
    await redis.command(["HSET", keys[hash], ...Object.entries(WITH_CART[hash]).flat().map(moved)]);
    await redis.command(["PEXPIREAT", keys[hash], moved(WITH_CART.session[end])]);
  }
  return encodeSignedCookie(WITH_CART.cookie, fixture.instance, OLD_SECRET);
}

describe("data of a released version", () => {
  it("is read in full, and can be changed, listed and ended", async ({ expect }) => {
    const userId = "released";
    const cookie = await stored(userId, "p".repeat(22));
    expect(await calls.read(cookie)).toMatchObject({
      session: { userId, data: [["theme", '"dark"']], cart: [["pen", 2]], version: "4" },
    });
    expect(await calls.list(cookie)).toMatchObject({ devices: [{ device: "Ann’s phone" }] });
    const changes = [{ kind: "unset", name: "d:theme" }] as const;
    expect(await calls.update(cookie, { changes, version: "4" })).toMatchObject({ version: "5" });
    const next = nextCookie(await calls.rotate(cookie));
    const other = await stored(userId, "q".repeat(22));
    expect(await calls.endOthers(next)).toMatchObject({ ended: 1 });
    expect([await calls.isValid(next), await calls.isValid(other)]).toEqual([true, false]);
    expect(await calls.endAllOfUser(userId)).toBe(1);
    expect(await calls.isValid(next)).toBe(false);
  });

  it("lists its cart items before newly added ones", async ({ expect }) => {
    const cookie = await storedWithCart();
    const before = Object.entries({ ink: 3, pen: 2 });
    expect(await calls.read(cookie)).toMatchObject({ session: { cart: before } });
    const changes = [{ kind: "add", name: "c:cup", value: 1 }] as const;
    const cart = [...before, ["cup", 1]];
    expect(await calls.update(cookie, { changes, needsCart: true })).toMatchObject({ cart });
    const adopted = await calls.signIn({ userId: "shopper", adopts: cookie });
    expect(await calls.read(adopted)).toMatchObject({ session: { cart } });
  });

  it("retains the stored results for retried requests", async ({ expect }) => {
    const userId = "repeated";
    const cookie = await stored(userId, "r".repeat(22));
    const keep = (key: string, request: unknown, answer: string) =>
      redis.command([
        "SET",
        key,
        `${shortHash(JSON.stringify(request))} n ${answer}`,
        "PX",
        DAY_MS,
      ]);
    const changes = [{ kind: "add", name: "c:pen", value: 1 }] as const;
    for (const [idempotencyKey, answer, kind] of [
      ["done", "done 4 pen=2", "done"],
      ["refused", "version 4", "version"],
    ] as const) {
      const caller = { idempotencyKey, scope: "cart/pen/add" };
      const { operation } = sessionKeys(space, calls.opened(cookie));
      await keep(operation(`caller-cart/pen/add-${idempotencyKey}`), changes, answer);
      const again = await calls.update(cookie, { changes, caller, version: "3" });
      expect(again).toMatchObject({ kind, version: "4", isReplay: true });
    }
    const request = [userId, null, []];
    await keep(creationKey(space, "caller-sessions-full"), request, "too_many_sessions");
    const full = await calls.create({ userId, idempotencyKey: "full" });
    expect(full).toEqual({ kind: "too_many_sessions", isReplay: true });
  });

  it("replays the result of a request whose numbers an earlier version has rounded", async ({
    expect,
  }) => {
    const [rounded, written] = ["9007199254740992", "9007199254740993"].map(
      (id) => [["id", id]] as const,
    );
    const begun = { userId: "long", idempotencyKey: "begun" };
    await calls.create({ ...begun, data: rounded ?? [] });
    expect(await calls.create({ ...begun, data: written ?? [] })).toMatchObject({ isReplay: true });
    const cookie = await calls.signIn();
    const edit = (data: Fields = []) => {
      const caller = { idempotencyKey: "edited", scope: "edits" };
      return calls.update(cookie, { changes: fieldChanges(data, []), caller });
    };
    await edit(rounded);
    expect(await edit(written)).toMatchObject({ isReplay: true });
  });
});
