import { setImmediate as turn } from "node:timers/promises";
import { expect } from "vitest";
import { memorySql } from "../../../local/testing/stores/memory-sql.ts";
import { describeWrites } from "../../../local/testing/write-contract.ts";
import { spaceKeys } from "../../../shared/protocols/distributed-lock/redis-keys.ts";
import { acquire, type CallSpace, type LockContext } from "../lock-calls.ts";
import { createRedisSpace } from "./redis-space.ts";
import { SPACE } from "./space-fixture.ts";

const OPTIONS = { owner: "ann", ttlMs: 600_000, waitMs: 0, maxHoldMs: 600_000, requestId: null };

// Faults are injected into the calls to the Durable Object. The simulations cover faults between the object and its
// nodes.
describeWrites("an acquisition of a lock", {
  cost: { roundTrips: 1, requests: 1 },
  needsResponse: "the Worker gives a lock back that its caller does not know of",
  async open(link, redis) {
    // One Redis serves as all three nodes, each with its own keys.
    const keysOfNode = () => spaceKeys({ ...SPACE, instance: crypto.randomUUID() });
    const { space, stub } = createRedisSpace(
      memorySql(),
      [1, 2, 3].map(() => ({ port: redis, keys: keysOfNode() })),
    );
    const callSpace: CallSpace = (call, options) =>
      link.carry("durable-object", () => call(stub), options);
    const next = async () => {
      const lock = crypto.randomUUID();
      let fence: number | null = null;
      return {
        async send(deadlineMs: number) {
          const context: LockContext = {
            space: SPACE,
            callSpace,
            attempts: link.attempts(deadlineMs),
            newId: () => crypto.randomUUID(),
            countTrips: () => {},
            afterReply: (work) => void work({ callSpace }).catch(() => {}),
          };
          const result = await acquire(
            context,
            { ...OPTIONS, locks: [lock] },
            new AbortController().signal,
          );
          if (result.kind === "too_few_nodes") return "not_applied";
          expect(result.kind).toBe("granted");
          if (result.kind === "granted") fence = result.fence;
          return "applied";
        },
        async timesApplied() {
          let held = await space.state(lock);
          // The Durable Object may still be querying its nodes.
          while (
            held.kind === "found" &&
            held.holder === OPTIONS.owner &&
            held.expiresInMs === null
          ) {
            await turn();
            held = await space.state(lock);
          }
          if (held.kind !== "found" || held.holder !== OPTIONS.owner) return 0;
          return fence === null || fence === held.fence ? 1 : 2;
        },
      };
    };
    return { next };
  },
});
