import { describe, expect, it } from "vitest";
import { FaultyLink } from "../../../local/testing/faults/faulty-link.ts";
import { useDirectRedis } from "../../../local/testing/stores/use-test-stores.ts";
import { describeWrites, FAULTS, withFault } from "../../../local/testing/write-contract.ts";
import { createCalls, nextCookie } from "./calls.ts";
import { createFixture } from "./fixture.ts";

const ADD = { changes: [{ kind: "add", name: "c:pen", value: 1 }], needsCart: true } as const;

describeWrites("an addition to a cart", {
  cost: { roundTrips: 1, requests: 1 },
  async open(link, redis) {
    const { signIn, update, read } = createCalls(createFixture(link.redis(redis), link));
    const next = async () => {
      const cookie = await signIn();
      return {
        async send(deadlineMs: number) {
          const added = await update(cookie, ADD, { deadlineMs });
          expect(added).toMatchObject({ kind: "done", cart: [["pen", 1]], isReplay: false });
          return "applied" as const;
        },
        async timesApplied() {
          const found = await read(cookie);
          return found.kind === "session" ? (found.session.cart[0]?.[1] ?? 0) : Number.NaN;
        },
      };
    };
    return { next };
  },
});

describe("the other writes of a session", () => {
  const redis = useDirectRedis();
  const open = () => {
    const link = new FaultyLink();
    return { link, ...createCalls(createFixture(link.redis(redis), link)) };
  };

  for (const [what, fault] of Object.entries(FAULTS)) {
    it(`count once when the first attempt ${what}`, async () => {
      const { link, signIn, update, read, rotate, endOthers, list, isValid, end } = open();
      const hit = <Result>(call: () => Promise<Result>) => withFault(link, fault, call);
      const userId = "faulty";
      const cookie = await signIn({ userId });
      await update(cookie, ADD);

      const added = await hit(() => update(cookie, ADD));
      expect(added).toMatchObject({ kind: "done", cart: [["pen", 2]], isReplay: false });
      const other = await hit(() => signIn({ userId }));
      const next = nextCookie(await hit(() => rotate(cookie)));
      expect([await isValid(cookie), await isValid(next)]).toEqual([true, true]);
      const login = nextCookie(await hit(() => rotate(next, "login")));
      expect(await hit(() => endOthers(login))).toMatchObject({ kind: "ended", ended: 1 });
      const since = await signIn({ userId });
      await link.deliverLate();
      const alive = await Promise.all([cookie, next, login, other, since].map(isValid));
      expect(alive).toEqual([false, false, true, false, true]);
      expect(await read(login)).toMatchObject({ session: { cart: [["pen", 2]] } });
      expect(await list(login)).toMatchObject({ devices: [{}, {}] });

      await hit(() => end(login));
      await link.deliverLate();
      expect([await isValid(login), await isValid(since)]).toEqual([false, true]);
    });
  }

  it("never take effect after they were reported as unknown", async () => {
    const { link, signIn, set, rotate, read } = open();
    const cookie = await signIn();
    link.faults.add({ target: "*", kind: "delay", delayMs: 800 });
    const timed = { deadlineMs: 400 };
    const unknown = { fault: "timeout", outcome: "unknown" };
    await expect(link.run(() => set(cookie, { a: 1 }, timed))).rejects.toMatchObject(unknown);
    await expect(link.run(() => rotate(cookie, "login", timed))).rejects.toMatchObject(unknown);
    await link.holdLate()();
    expect(await read(cookie)).toMatchObject({ session: { data: [] } });
  });
});
