import { describe, it } from "vitest";
import { memorySql } from "../../../local/testing/stores/memory-sql.ts";
import { countCommands } from "../../../local/testing/stores/store-costs.ts";
import { useBareRedis } from "../../../local/testing/stores/use-test-stores.ts";
import { spaceKeys } from "../../../shared/protocols/distributed-lock/redis-keys.ts";
import { runStepsOnRedis } from "../redis-node.ts";
import { TimedSpace } from "./timed-space.ts";

const nodes = [1, 2, 3].map(() => useBareRedis());

let spaces = 0;

/**
 * Creates a space that has already granted a lease, and a counter of the requests and commands that its nodes receive.
 */
async function usedSpace() {
  const keys = spaceKeys({ instance: "i", tenant: "t", space: `${++spaces}` });
  const timed = new TimedSpace(
    memorySql(),
    nodes.map(({ port }) => (object) => (steps, timeoutMs) => {
      return runStepsOnRedis(port, { keys, object }, steps, timeoutMs);
    }),
  );
  const measureCost = async (work: () => Promise<unknown>): Promise<readonly [number, number]> => {
    const before = timed.requests;
    let commands = 0;
    let counted = work;
    for (const { direct } of nodes) {
      const inner = counted;
      counted = async () => {
        const spent = await countCommands(direct, inner);
        commands += spent;
      };
    }
    await counted();
    return [timed.requests - before, commands];
  };
  const release = (lease: string) => timed.space.release("a", lease, "op");
  const first = await timed.lease("first");
  release(first);
  await timed.pass(1_000);
  return { timed, costOf: measureCost, release };
}

/** Longer than a step waits for its batch. */
const SHORT_MS = 20;

describe("requests and commands on the three nodes", () => {
  it("match docs/costs.md, with none between calls", async ({ expect }) => {
    const { timed, costOf: measureCost, release } = await usedSpace();
    let lease = "";
    const acquire = async () => {
      lease = await timed.lease("ann");
      await timed.pass(SHORT_MS);
    };
    expect(await measureCost(acquire)).toEqual([3, 12]);
    expect(await measureCost(() => timed.pass(30_000))).toEqual([0, 0]);
    const heartbeat = async () => {
      expect((await timed.space.heartbeat("a", lease, null)).kind).toBe("kept");
      await timed.pass(SHORT_MS);
    };
    expect(await measureCost(heartbeat)).toEqual([3, 9]);
    const end = async () => {
      release(lease);
      await timed.pass(SHORT_MS);
    };
    expect(await measureCost(end)).toEqual([3, 9]);
    expect(timed.timers).toBe(0);
    expect(await measureCost(() => timed.pass(600_000))).toEqual([0, 0]);
  });

  it("are zero for a rejection or a wait, and a handover does not remove the key", async ({
    expect,
  }) => {
    const { timed, costOf: measureCost, release } = await usedSpace();
    const ann = await timed.lease("ann");
    await timed.pass(SHORT_MS);
    expect(await measureCost(() => timed.acquire("bob"))).toEqual([0, 0]);
    let cid = Promise.resolve("");
    const wait = async () => {
      cid = timed.lease("cid", { waitMs: 20_000 });
      await timed.pass(SHORT_MS);
    };
    expect(await measureCost(wait)).toEqual([0, 0]);
    const handOver = async () => {
      release(ann);
      await cid;
      await timed.pass(SHORT_MS);
    };
    expect(await measureCost(handOver)).toEqual([3, 12]);
  });

  it("grow by one command for each additional lock of a lease", async ({ expect }) => {
    const { timed, costOf: measureCost } = await usedSpace();
    let lease = "";
    const acquire = async () => {
      lease = await timed.lease("ann", { locks: ["a", "b", "c"] });
      await timed.pass(SHORT_MS);
    };
    expect(await measureCost(acquire)).toEqual([3, 18]);
    await timed.pass(1_000);
    const heartbeat = async () => {
      expect((await timed.space.heartbeat("b", lease, null)).kind).toBe("kept");
      await timed.pass(SHORT_MS);
    };
    expect(await measureCost(heartbeat)).toEqual([3, 15]);
    const end = async () => {
      expect(timed.space.release("c", lease, "op")).toBe("released");
      await timed.pass(SHORT_MS);
    };
    expect(await measureCost(end)).toEqual([3, 9]);
    expect(timed.timers).toBe(0);
  });

  it("are shared by locks that are acquired and released at the same time", async ({ expect }) => {
    const { timed, costOf: measureCost } = await usedSpace();
    const locks = Array.from({ length: 50 }, (_, at) => `l${at}`);
    const leases: string[] = [];
    const acquireAll = async () => {
      leases.push(...(await Promise.all(locks.map((lock) => timed.lease("ann", { lock })))));
      await timed.pass(SHORT_MS);
    };
    expect(await measureCost(acquireAll)).toEqual([3, 3 * (3 + locks.length)]);
    const releaseAll = async () => {
      for (const [at, lock] of locks.entries()) timed.space.release(lock, leases[at] ?? "", "op");
      await timed.pass(SHORT_MS);
    };
    expect(await measureCost(releaseAll)).toEqual([3, 9]);
  });
});
