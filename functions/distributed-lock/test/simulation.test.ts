import { describe, it } from "vitest";
import { LockRows } from "../../../durable-objects/distributed-lock/lock-rows.ts";
import { findDetectingSeed } from "../../../local/testing/bug-detection-rate.ts";
import { runSeed } from "../../../local/testing/runner/run-seed.ts";
import { memorySql } from "../../../local/testing/stores/memory-sql.ts";
import type { LockServerStub } from "../lock-calls.ts";
import { simulatedRun } from "./simulated-run.ts";
import { type SimulatedSpaceOptions, STORE_MODES, type StoreMode } from "./simulated-space.ts";

/** Simulated runs. Set `SEEDS=1000` for a long run. */
const SEEDS = Number(process.env["SEEDS"] ?? 100);
const LONG_MS = 3_600_000;

/** The results that callers must have received at least once in every mode. */
const ANSWERS = [
  "granted",
  "held",
  "held and asked again",
  "deadlock",
  "left",
  "all granted",
  "all held",
  "kept",
  "not_held",
  "hold_limit",
  "accepted",
  "stale_fence",
  "released",
];
const ANSWERS_OF_NODES: readonly (readonly [StoreMode, readonly string[]])[] = [
  ["with Redis", ["too_few_nodes", "foreign"]],
  ["without Redis", []],
  ["while Redis is added and removed", []],
];

describe.for(ANSWERS_OF_NODES)("locks in a simulated world, %s,", ([form, ofNodes]) => {
  it("never have two holders, lose no waiter, and get increasing fencing tokens", {
    timeout: LONG_MS,
    tags: form === "with Redis" ? [] : ["exhaustive"],
  }, async ({ expect }) => {
    const seen = new Set<string>();
    for (let seed = 1; seed <= SEEDS; seed += 1) {
      const { violations, answers: results } = await runSeed(() =>
        simulatedRun(seed, { sql: memorySql(), form }),
      );
      expect(violations, `seed ${seed}`).toEqual([]);
      for (const result of results) seen.add(result);
    }
    expect([...seen]).toEqual(expect.arrayContaining([...ANSWERS, ...ofNodes]));
  });
});

/** Takes the locks of a request one after the other, in any order, and holds them while it waits for the next one. */
function oneByOne(stub: LockServerStub, givesBack: boolean): LockServerStub["acquire"] {
  return async (of, { locks = [], ...sent }) => {
    const { owner, request } = sent;
    const taken: { readonly lock: string; readonly lease: string }[] = [];
    let last: Awaited<ReturnType<LockServerStub["acquire"]>> | null = null;
    for (const lock of owner < "c" ? locks : locks.toReversed()) {
      // Uses a different owner for each lock, so that the Durable Object detects no deadlock.
      last = await stub.acquire(of, { ...sent, lock, owner: `${owner}/${lock}` });
      if (last.kind !== "granted") break;
      taken.push({ lock, lease: last.lease });
    }
    if (last?.kind !== "granted" && givesBack) {
      for (const { lock, lease } of taken) await stub.release(of, lock, lease, request);
    }
    return last ?? { kind: "left", trips: 0, tookMs: 0 };
  };
}

/** Injected bugs, each with the first word of the checker's report. */
const PLANTED: readonly (readonly [
  name: string,
  says: string,
  Omit<SimulatedSpaceOptions, "sql">,
])[] = [
  [
    "a fencing token that does not rise",
    "resource",
    {
      rowsOf: (sql, newId) =>
        new (class extends LockRows {
          override nextFence(): number {
            return Math.max(super.nextFence() % 2, 1);
          }
        })(sql, newId),
    },
  ],
  [
    "a fencing token that a restart forgets",
    "fence",
    {
      rowsOf(sql, newId) {
        const rows = new LockRows(sql, newId);
        sql.exec("UPDATE server SET fence = 1");
        return rows.fence === null ? rows : new LockRows(sql, newId);
      },
    },
  ],
  [
    "a lease that a restart forgets",
    "overlap",
    {
      rowsOf(sql, newId) {
        sql.exec("DROP TABLE IF EXISTS leases");
        return new LockRows(sql, newId);
      },
    },
  ],
  [
    "a release that is accepted from a former holder",
    "overlap",
    {
      disguise: (stub, space) => ({
        ...stub,
        async release(_, lock) {
          await space.force(lock, "a stale owner", 1_500);
          return "released";
        },
      }),
    },
  ],
  [
    "a lease that allows for no clock drift",
    "overlap",
    {
      disguise: (stub) => ({
        ...stub,
        async acquire(of, sent) {
          const result = await stub.acquire(of, sent);
          return result.kind === "granted" ? { ...result, expiresInMs: sent.ttlMs } : result;
        },
      }),
    },
  ],
  [
    "a waiter that loses its place when the object is restarted",
    "order",
    {
      disguise: (stub) => ({
        ...stub,
        acquire: (of, sent) => stub.acquire(of, { ...sent, waitedMs: 0 }),
      }),
    },
  ],
  [
    "a request that loses its place when its wait ends",
    "order",
    {
      disguise: (stub) => ({
        ...stub,
        acquire: (of, sent) =>
          stub.acquire(of, { ...sent, request: `${sent.request}/${sent.call}` }),
      }),
    },
  ],
  [
    "a deadlock that is not detected",
    "cycle",
    {
      disguise: (stub) => ({
        ...stub,
        acquire: (of, sent) => stub.acquire(of, { ...sent, owner: `${sent.owner}/${sent.call}` }),
      }),
    },
  ],
  [
    "a lease that heartbeats extend beyond its hold limit",
    "limit",
    {
      disguise: (stub) => ({
        ...stub,
        acquire: (of, sent) => stub.acquire(of, { ...sent, maxHoldMs: 60_000 }),
      }),
    },
  ],
  [
    "several locks that are taken one by one, in any order",
    "cycle",
    {
      disguise: (stub) => ({
        ...stub,
        acquire: (of, sent) => (sent.locks ? oneByOne(stub, true) : stub.acquire)(of, sent),
      }),
    },
  ],
  [
    "a lock that stays held when another one of its request is refused",
    "partial",
    {
      disguise: (stub) => ({
        ...stub,
        acquire: (of, sent) => (sent.locks ? oneByOne(stub, false) : stub.acquire)(of, sent),
      }),
    },
  ],
];

describe.for(STORE_MODES)("%s, the simulation finds", { tags: "exhaustive" }, (form) => {
  for (const [name, says, options] of PLANTED) {
    it(name, { timeout: LONG_MS }, async ({ expect }) => {
      const found = await findDetectingSeed(`${name}, ${form}`, async (seed) => {
        const { violations } = await simulatedRun(seed, { sql: memorySql(), form, ...options });
        return violations.some((wrong) => wrong.startsWith(says));
      });
      expect(found).not.toBeNull();
    });
  }
});

/** Injected bugs in shared locks, each with the first word of the checker's report. */
const PLANTED_IN_SHARED: typeof PLANTED = [
  [
    "one holder too many",
    "overlap",
    {
      disguise: (stub) => ({
        ...stub,
        acquire: (of, { holders = 1, ...sent }) =>
          stub.acquire(of, { ...sent, holders: holders === 1 ? 1 : holders + 1 }),
      }),
    },
  ],
  [
    "a holder whose number is forgotten when somebody comes with a higher one",
    "overlap",
    {
      rowsOf: (sql, newId) =>
        new (class extends LockRows {
          override save(...[lock, lease, nowMs]: Parameters<LockRows["save"]>): void {
            super.save(lock, { ...lease, holders: 3 }, nowMs);
          }
        })(sql, newId),
    },
  ],
  [
    "further holders that a restart forgets",
    "overlap",
    {
      rowsOf(sql, newId) {
        const rows = new LockRows(sql, newId);
        sql.exec("DELETE FROM leases WHERE lock LIKE '%!%'");
        return rows;
      },
    },
  ],
];

describe.for(STORE_MODES)(
  "%s, simulated locks with several holders",
  { tags: "exhaustive" },
  (form) => {
    it("never exceed any holder's limit, and keep all other guarantees", {
      timeout: LONG_MS,
    }, async ({ expect }) => {
      const seen = new Set<string>();
      for (let seed = 1; seed <= SEEDS / 2; seed += 1) {
        const { violations, answers: results } = await runSeed(() =>
          simulatedRun(seed, {
            sql: memorySql(),
            form,
            isShared: true,
          }),
        );
        expect(violations, `seed ${seed}`).toEqual([]);
        for (const result of results) seen.add(result);
      }
      expect([...seen]).toEqual(expect.arrayContaining([...ANSWERS, "holder 3"]));
    });

    for (const [name, says, options] of PLANTED_IN_SHARED) {
      it(`reveal ${name}`, { timeout: LONG_MS }, async ({ expect }) => {
        const found = await findDetectingSeed(`${name}, ${form}`, async (seed) => {
          const { violations } = await simulatedRun(seed, {
            sql: memorySql(),
            form,
            isShared: true,
            ...options,
          });
          return violations.some((wrong) => wrong.startsWith(says));
        });
        expect(found).not.toBeNull();
      });
    }
  },
);
