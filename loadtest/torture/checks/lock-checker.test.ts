import { describe, it } from "vitest";
import { LockChecker } from "./lock-checker.ts";

function newWitness() {
  let now = 0;
  const breaches: string[] = [];
  const checker = new LockChecker(
    () => now,
    (detail) => breaches.push(detail),
  );
  const grant = (lease: string, fence: number, untilAt: number, highestBefore = 0) =>
    checker.granted({ lock: "a", lease, fence, highestBefore, untilAt, limitAt: 10_000 });
  const at = (ms: number) => {
    now = ms;
  };
  return { witness: checker, grant, at, breaches };
}

describe("the lock checker", () => {
  it("reports nothing for consecutive leases", ({ expect }) => {
    const { witness: checker, grant, at, breaches } = newWitness();
    grant("l1", 1, 1_000);
    at(500);
    checker.dropped("a", "l1");
    grant("l2", 2, 1_500, 1);
    at(1_500);
    grant("l3", 3, 2_000, 2);
    checker.denied("a", checker.heldUntil("a", "l2"), "release");
    expect(breaches).toEqual([]);
  });

  it("reports a second holder, a lease that ends too early, and fencing tokens that do not increase", ({
    expect,
  }) => {
    const { witness: checker, grant, at, breaches } = newWitness();
    grant("l5", 5, 1_000);
    at(500);
    checker.denied("a", checker.heldUntil("a", "l5"), "heartbeat");
    grant("l6", 6, 1_500, 5);
    at(2_000);
    grant("l4", 4, 3_000, 6);
    at(4_000);
    grant("other", 6, 5_000, 6);
    expect(breaches).toEqual([
      'a: heartbeat returned "lease over" 498 ms before its end',
      "a: granted to a second client while the first still held it for 498 ms",
      "a: fencing token 4 was granted after 6, but tokens must rise",
      "a: two leases have the same fencing token 6",
    ]);
  });

  it("reports a lease without a fencing token or an expiry, and still checks the other leases", ({
    expect,
  }) => {
    const { witness: checker, grant, breaches } = newWitness();
    grant("l1", Number.NaN, 1_000);
    grant("l2", 2, Number.NaN);
    grant("l3", 3, 1_000);
    checker.kept("a", "l3", Number.NaN);
    grant("l1", 1, 1_000, checker.highestFence("a"));
    expect(breaches).toEqual([
      "a: the response lacks the fencing token or the end of the lease",
      "a: the response lacks the fencing token or the end of the lease",
      "a: the response lacks the fencing token or the end of the lease",
      "a: fencing token 1 was granted after 3, but tokens must rise",
      "a: granted to a second client while the first still held it for 998 ms",
    ]);
  });

  it("reports a lease that extends beyond its hold limit", ({ expect }) => {
    const { witness: checker, grant, breaches } = newWitness();
    grant("l1", 1, 9_000);
    checker.kept("a", "l1", 10_000);
    checker.kept("a", "l1", 10_502);
    expect(breaches).toEqual(["a: leased for 500 ms beyond its hold limit"]);
  });

  it("reports a resource that accepts an old fencing token or rejects a new one", ({ expect }) => {
    const { witness: checker, breaches } = newWitness();
    checker.shown("a", 7, checker.shows("a", 7), true);
    checker.shown("a", 6, checker.shows("a", 6), true);
    checker.shown("a", 8, checker.shows("a", 8), false);
    expect(breaches).toEqual([
      "a: its resource accepted fencing token 6 after 7",
      "a: its resource rejected fencing token 8, although it had seen no higher one",
    ]);
  });
});
