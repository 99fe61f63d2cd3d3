import { describe, it } from "vitest";
import { memorySql } from "../../../local/testing/stores/memory-sql.ts";
import { NODES, STORE_MODES } from "./simulated-space.ts";
import { newSpace, TTL_MS } from "./space-fixture.ts";

const DAY_MS = 86_400_000;
const BEAT_MS = 100_000;
const LONG_TTL_MS = 300_000;

describe.for(STORE_MODES)("%s, a lock held for a day", (form) => {
  it("is renewed by heartbeats until its maxHoldMs elapses, and then goes to the next waiter", async ({
    expect,
  }) => {
    const { world, space, take, granted, beat } = newSpace(memorySql, form);
    const scenario = async () => {
      const startedMs = world.clock();
      const job = await granted(take("job", { ttlMs: LONG_TTL_MS, maxHoldMs: DAY_MS }));
      while (world.clock() - startedMs < DAY_MS - LONG_TTL_MS) {
        await world.sleep(BEAT_MS);
        expect((await beat(job.lease, LONG_TTL_MS)).kind).toBe("kept");
        // A Durable Object rarely stays in memory that long.
        if (world.chance(0.1)) space.restart();
      }
      await world.sleep(startedMs + DAY_MS - 10_000 - world.clock());
      const last = await beat(job.lease, LONG_TTL_MS);
      expect(last).toMatchObject({ kind: "kept" });
      if (last.kind === "kept") expect(last.expiresInMs).toBeLessThanOrEqual(10_000);
      const next = await granted(take("next", { waitMs: 25_000 }));
      expect(world.clock() - startedMs).toBeGreaterThan(DAY_MS - LONG_TTL_MS / 50);
      expect(next.fence).toBeGreaterThan(job.fence);
      // The job hangs, and has not noticed the loss of its lease.
      expect((await beat(job.lease, LONG_TTL_MS)).kind).toBe("hold_limit");
      expect((await beat(next.lease, 2 * TTL_MS)).kind).toBe("kept");
    };
    await world.run(scenario());
  });
});

describe("a lock that another Redlock client took after the nodes lost it", () => {
  it("is lost at the next heartbeat", async ({ expect }) => {
    const { world, space, take, granted, beat, foreign } = newSpace(memorySql);
    const scenario = async () => {
      const { lease } = await granted(take("job"));
      await world.sleep(1_000);
      for (const id of NODES) space.nodes.get(id)?.empty();
      foreign("set");
      expect((await beat(lease)).kind).toBe("not_held");
    };
    await world.run(scenario());
  });
});
