import * as fc from "fast-check";
import { describe, it } from "vitest";
import { type AcquireRequest, Waiter } from "./lock-queue.ts";
import { LockQueues } from "./lock-queues.ts";

const OWNERS = ["a", "b", "c", "d", "e"] as const;
const LOCKS = ["1", "2", "3"] as const;

let requests = 0;
function params(lock: string, owner: string): AcquireRequest {
  const request = `${++requests}`;
  const times = { ttlMs: 1_000, waitMs: 1_000, maxHoldMs: 1_000, waitedMs: 0 };
  return { lock, owner, request, call: request, isRemembered: false, ...times };
}

const createQueues = (holderOf: (lock: string) => string | undefined) =>
  new LockQueues(
    () => ({ cancel() {} }),
    (lock) => [holderOf(lock) ?? []].flat(),
    () => false,
  );

/** Calls `probe` whenever the owner is read. */
const watched = (wait: AcquireRequest, probe: () => void): AcquireRequest => ({
  ...wait,
  get owner() {
    probe();
    return wait.owner;
  },
});

/** A brute-force reference that follows every path. */
function isStuck(
  wait: AcquireRequest,
  waits: readonly AcquireRequest[],
  holders: ReadonlyMap<string, string>,
) {
  const seen = new Set<string>();
  const follow = ({ lock, request }: AcquireRequest) => {
    const queue = waits.filter((other) => other.lock === lock);
    const before = queue.slice(
      0,
      queue.findIndex((other) => other.request === request),
    );
    for (const owner of [holders.get(lock), ...before.map((other) => other.owner)]) {
      if (owner === undefined || seen.has(owner)) continue;
      seen.add(owner);
      waits.filter((other) => other.owner === owner).forEach(follow);
    }
  };
  follow(wait);
  return seen.has(wait.owner);
}

describe("a wait in the queues", () => {
  it("reports the cycle that it closes, regardless of other waiters for the same locks", async ({
    expect,
  }) => {
    const holder = fc.option(fc.constantFrom(...OWNERS), { nil: undefined });
    const wait = fc.tuple(fc.constantFrom(...LOCKS), fc.constantFrom(...OWNERS));
    await fc.assert(
      fc.property(
        fc.tuple(holder, holder, holder),
        fc.array(wait, { maxLength: 12 }),
        (held, wanted) => {
          const holders = new Map<string, string>(
            LOCKS.flatMap((lock, at) =>
              held[at] === undefined ? [] : [[lock, held[at]] as const],
            ),
          );
          const queues = createQueues((lock) => holders.get(lock));
          const waits: AcquireRequest[] = [];
          for (const [lock, owner] of wanted) {
            const waiter = new Waiter(params(lock, owner), waits.length);
            queues.add(waiter);
            waits.push(waiter.params);
            const cycle = queues.findCycle(waiter);
            expect(cycle !== null).toBe(isStuck(waiter.params, waits, holders));
            if (cycle === null) continue;
            queues.remove(waiter);
            waits.pop();
          }
        },
      ),
    );
  });

  it("is checked with a few visits per waiter, even if all wait for the same locks", ({
    expect,
  }) => {
    let [probes, holdersAsked] = [0, 0];
    const queues = createQueues(() => {
      holdersAsked += 1;
      return "holder";
    });
    const probe = () => {
      probes += 1;
    };
    const waiters = Array.from({ length: 200 }, (_, at) =>
      LOCKS.map((lock) => new Waiter(watched(params(lock, `owner-${at}`), probe), at)),
    ).flat();
    for (const waiter of waiters) queues.add(waiter);
    const last = waiters.at(-1) ?? new Waiter(params("1", "nobody"), 0);
    [probes, holdersAsked] = [0, 0];
    expect(queues.findCycle(last)).toBeNull();
    expect(holdersAsked).toBe(LOCKS.length);
    expect(probes).toBeLessThan(5 * waiters.length);
  });

  it("is checked without visiting owners that wait for nothing else", ({ expect }) => {
    let probes = 0;
    const queues = createQueues(() => "holder");
    for (const lock of LOCKS) queues.add(new Waiter(params(lock, "a"), 0));
    const probe = () => {
      probes += 1;
    };
    for (let at = 0; at < 1_000; at += 1) {
      queues.add(new Waiter(watched(params("1", `owner-${at}`), probe), at));
    }
    const last = new Waiter(params("1", "last"), 1_000);
    queues.add(last);
    probes = 0;
    expect(queues.findCycle(last)).toBeNull();
    expect(probes).toBe(0);
  });

  it("also reports a cycle that a waiter behind it closes", ({ expect }) => {
    const queues = createQueues((lock) => (lock === "2" ? "b" : "c"));
    const cycles = [
      new Waiter(params("1", "b"), 2),
      new Waiter(params("2", "a"), 3),
      // This waiter has waited longer than the others, as happens after a restart.
      new Waiter(params("1", "a"), 1),
    ].map((waiter) => {
      queues.add(waiter);
      return queues.findCycle(waiter);
    });
    expect(cycles).toEqual([
      null,
      null,
      [
        { owner: "a", holds: "1", waitsFor: "2" },
        { owner: "b", holds: "2", waitsFor: "1" },
      ],
    ]);
  });

  it("gets its position back when it is requeued", ({ expect }) => {
    const queues = createQueues(() => "holder");
    const waiters = ["a", "b", "c"].map((owner) => new Waiter(params("1", owner), 0));
    for (const waiter of waiters) queues.add(waiter);
    for (const waiter of waiters.slice(0, 2)) {
      queues.remove(waiter);
      queues.add(waiter);
    }
    expect(queues.of("1")?.waiters).toEqual(waiters);
  });

  it("blocks no other waiter after it has ended", ({ expect }) => {
    const queues = createQueues((lock) => (lock === "3" ? "b" : "c"));
    const over = ["1", "2"].map((lock) => new Waiter(params(lock, "a"), 0));
    for (const waiter of over) queues.add(waiter);
    for (const waiter of over) queues.remove(waiter);
    queues.add(new Waiter(params("3", "a"), 1));
    const next = ["1", "2"].map((lock) => new Waiter(params(lock, "b"), 2));
    for (const waiter of next) {
      queues.add(waiter);
      expect(queues.findCycle(waiter)).toBeNull();
    }
  });
});
