import { afterEach, describe, it } from "vitest";
import { stoppedTime } from "../../../../local/testing/faults/stopped-time.ts";
import { useTestStores } from "../../../../local/testing/stores/use-test-stores.ts";
import { createCalls, nextCookie } from "../calls.ts";
import { createFixture } from "../fixture.ts";

const { redis, direct } = useTestStores("redis");

afterEach(() => acceptAll());

/** Makes Redis reject this command from now on, even in the middle of a script, as a full store rejects writes. */
const refuse = (command: string) => direct.acl("SETUSER", "default", `-${command}`);
const acceptAll = () => direct.acl("SETUSER", "default", "+@all");

describe("a write that the store rejects halfway", () => {
  for (const command of ["set", "hset"]) {
    it(`(${command}) changes nothing, and counts once when it is retried`, async ({ expect }) => {
      const { signIn, create, update, read, listOfUser } = createCalls(
        createFixture(redis, stoppedTime()),
      );
      const userId = "full";
      const cookie = await signIn({ userId });
      const caller = { idempotencyKey: "click", scope: "cart/pen/add" };
      const add = { changes: [{ kind: "add", name: "c:pen", value: 1 }], caller } as const;

      await refuse(command);
      await expect(update(cookie, add)).rejects.toThrow("redis");
      await expect(create({ userId, idempotencyKey: "in" })).rejects.toThrow("redis");
      await acceptAll();
      expect(await read(cookie)).toMatchObject({ session: { cart: [], version: "1" } });
      expect(await listOfUser(userId)).toHaveLength(1);
      for (const isReplay of [false, true]) {
        expect(await update(cookie, add)).toMatchObject({ kind: "done", isReplay });
        expect(await create({ userId, idempotencyKey: "in" })).toMatchObject({ isReplay });
      }
      expect(await read(cookie)).toMatchObject({ session: { cart: [["pen", 1]], version: "2" } });
      expect(await listOfUser(userId)).toHaveLength(2);
    });
  }
});

describe("a sign-in that adopts a guest's cart, and that the store rejects halfway", () => {
  for (const command of ["set", "hset"]) {
    it(`(${command}) leaves the guest with the cart, and works when it is sent again`, async ({
      expect,
    }) => {
      const { signIn, create, update, read, isValid } = createCalls(
        createFixture(redis, stoppedTime()),
      );
      const guest = await signIn({ isGuest: true });
      await update(guest, { changes: [{ kind: "add", name: "c:pen", value: 2 }] });
      const userId = `adopts-${command}`;
      await refuse(command);
      const rejected = create({ userId, adopts: guest });
      await expect(rejected).rejects.toThrow("redis");
      await acceptAll();
      expect(await read(guest)).toMatchObject({ session: { cart: [["pen", 2]] } });
      const next = await signIn({ userId, adopts: guest });
      expect(await read(next)).toMatchObject({ session: { cart: [["pen", 2]] } });
      expect(await isValid(guest)).toBe(false);
    });
  }
});

describe("ending all other sessions when the store rejects it halfway", () => {
  for (const command of ["set", "hset"]) {
    it(`(${command}) leaves the caller signed in, and works when it is sent again`, async ({
      expect,
    }) => {
      const { signIn, endOthers, isValid, rotate } = createCalls(
        createFixture(redis, stoppedTime()),
      );
      const userId = `others-${command}`;
      const cookie = await signIn({ userId });
      const other = await signIn({ userId });
      // The caller still has the cookie from before the rotation: it gets a fresh one.
      await rotate(cookie);
      await refuse(command);
      await expect(endOthers(cookie)).rejects.toThrow("redis");
      await acceptAll();
      expect(await isValid(cookie)).toBe(true);
      const ended = await endOthers(cookie);
      expect(ended).toMatchObject({ kind: "ended", ended: 1 });
      expect([await isValid(nextCookie(ended)), await isValid(other)]).toEqual([true, false]);
    });
  }
});

describe("a store that accepts nothing but reads and deletes", () => {
  it("still signs out the other sessions of a user, and then all of them", async ({ expect }) => {
    const fixture = createFixture(redis);
    const { signIn, endOthers, isValid } = createCalls(fixture);
    const userId = "only-deletes";
    const [cookie, other] = [await signIn({ userId }), await signIn({ userId })];
    for (const command of ["set", "hset", "hincrby"]) await refuse(command);
    expect(await endOthers(cookie)).toMatchObject({ kind: "ended", ended: 1 });
    expect([await isValid(cookie), await isValid(other)]).toEqual([true, false]);
    await createCalls(fixture).endAllOfUser(userId);
    expect(await isValid(cookie)).toBe(false);
  });
});
