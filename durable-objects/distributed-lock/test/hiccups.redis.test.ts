import { describe, it } from "vitest";
import { memorySql } from "../../../local/testing/stores/memory-sql.ts";
import { useDirectRedis } from "../../../local/testing/stores/use-test-stores.ts";
import { failure } from "../../../shared/kernel/test/manual-clock.ts";
import { spaceKeys } from "../../../shared/protocols/distributed-lock/redis-keys.ts";
import { runStepsOnRedis } from "../redis-node.ts";
import { TimedSpace } from "./timed-space.ts";

const redis = useDirectRedis();

/** Longer than a step waits for its batch. */
const SHORT_MS = 20;
const FREE = [null, null, null];

/** A space whose lock `a` is held. Its three nodes share one Redis, and drop connections while they are in `down`. */
async function heldLock() {
  const instance = crypto.randomUUID();
  const nodes = ["0", "1", "2"].map((space) => spaceKeys({ instance, tenant: "t", space }));
  const network = { down: [] as number[] };
  const timed = new TimedSpace(
    memorySql(),
    nodes.map((keys, node) => (object) => async (steps, timeoutMs) => {
      if (network.down.includes(node)) throw failure("unreachable", "unknown");
      return await runStepsOnRedis(redis, { keys, object }, steps, timeoutMs);
    }),
  );
  const lease = await timed.lease("ann");
  await timed.pass(SHORT_MS);
  timed.requests = 0;
  const stored = () => redis.command(["MGET", ...nodes.map((keys) => keys.lock("a"))]);
  return { timed, network, lease, stored, release: () => timed.space.release("a", lease, "op") };
}

describe("a release", () => {
  it.for([350, 30_000])("reaches the nodes after a stall of %i ms", async (ms, { expect }) => {
    const { timed, lease, stored, release } = await heldLock();
    release();
    await timed.pass(0);
    expect(await stored()).toEqual([lease, lease, lease]);
    timed.stall(ms);
    await timed.pass(0);
    expect(await stored()).toEqual(FREE);
  });

  it("reaches nodes that were unreachable for three seconds", async ({ expect }) => {
    const { timed, network, lease, stored, release } = await heldLock();
    network.down = [1, 2];
    release();
    await timed.pass(3_000);
    expect(await stored()).toEqual([null, lease, lease]);
    network.down = [];
    await timed.pass(1_000);
    expect(await stored()).toEqual(FREE);
    expect(timed.timers).toBe(0);
  });

  it("leaves a newer lease alone when it is retried", async ({ expect }) => {
    const { timed, network, stored, release } = await heldLock();
    network.down = [0, 1, 2];
    release();
    await timed.pass(SHORT_MS);
    network.down = [];
    const newer = await timed.lease("bob");
    await timed.pass(20_000);
    expect(await stored()).toEqual([newer, newer, newer]);
  });

  it.for([
    { down: [2], rounds: 1 },
    { down: [0, 1, 2], rounds: 10 },
  ])("ends after $rounds rounds if nodes $down stay down", async ({ down, rounds }, { expect }) => {
    const { timed, network, release } = await heldLock();
    network.down = down;
    release();
    await timed.pass(60_000);
    expect([timed.requests, timed.timers]).toEqual([3 * rounds, 0]);
  });
});
