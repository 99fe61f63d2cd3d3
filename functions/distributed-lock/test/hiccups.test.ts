import { describe, expect, it } from "vitest";
import { validityMs } from "../../../durable-objects/distributed-lock/lease.ts";
import { memorySql } from "../../../local/testing/stores/memory-sql.ts";
import { forceRelease, readState } from "../lock-calls.ts";
import { NODES } from "./simulated-space.ts";
import { createScenarioRunner, type Space, TTL_MS } from "./space-fixture.ts";

const run = createScenarioRunner(memorySql, "with Redis");

const DEADLINE_MS = 2_000;
const read = ({ context }: Space) => readState(context(DEADLINE_MS), "a");
const force = ({ context }: Space) =>
  forceRelease(context(DEADLINE_MS), { lock: "a", byKey: "operator" });

function stopNodes({ world, network }: Space, forMs: number): void {
  for (const id of NODES) {
    network.stop(id);
    world.after(forMs, () => network.start(id));
  }
}

function pauseNodes({ network }: Space, forMs: number): void {
  for (const id of NODES) network.pause(id, forMs);
}

describe.for([
  ["drop connections", stopNodes],
  ["hang", pauseNodes],
] as const)("while the nodes %s,", ([, disturb]) => {
  it("a read and a forced release wait for them", () =>
    run(async (space) => {
      disturb(space, 800);
      expect(await force(space)).toMatchObject({ kind: "ended" });
      space.foreign("set");
      disturb(space, 800);
      expect(await read(space)).toMatchObject({ state: "held" });
    }));

  it("a forced release gives up by its deadline, and evicts nobody later", () =>
    run(async (space) => {
      const { world } = space;
      space.foreign("set");
      disturb(space, DEADLINE_MS);
      const startedMs = world.clock();
      expect(await force(space)).toMatchObject({ kind: "too_few_nodes", outcome: "not_applied" });
      expect(world.clock() - startedMs).toBeLessThan(DEADLINE_MS);
      await world.sleep(5_000);
      expect(await read(space)).toMatchObject({ state: "held" });
    }));
});

it("a forced release spares a holder that arrives between its attempts", () =>
  run(async (space) => {
    stopNodes(space, 900);
    const forced = force(space);
    await space.world.sleep(901);
    const first = await Promise.race([forced, space.take("ann")]);
    expect([first.kind, (await forced).kind]).toEqual(["granted", "ended"]);
    expect(await read(space)).toMatchObject({ state: "held", holder: "ann" });
  }));

it("a forced release spares another Redlock client that arrives between its attempts", () =>
  run(async (space) => {
    stopNodes(space, 900);
    space.world.after(500, () => space.foreign("set"));
    expect(await force(space)).toMatchObject({ outcome: "not_applied", mayBeNewHolder: true });
    expect(await read(space)).toMatchObject({ state: "held" });
    expect(await force(space)).toMatchObject({ kind: "ended" });
    expect(await read(space)).toMatchObject({ state: "free" });
  }));

it("no call waits for a hanging third node", () =>
  run(async (space) => {
    const { world, network, granted, take, beat } = space;
    const { lease } = await granted(take("ann", { lock: "b" }));
    network.cut("object", "n3");
    const startedMs = world.clock();
    expect(await read(space)).toMatchObject({ state: "free" });
    space.foreign("set");
    expect(await force(space)).toMatchObject({ kind: "ended", trips: 2 });
    expect(await beat(lease, TTL_MS, "b")).toMatchObject({ kind: "kept", trips: 1 });
    expect(world.clock() - startedMs).toBeLessThan(150);
  }));

it("a slow renewal counts from before its request was sent", () =>
  run(async ({ network, granted, take, beat }) => {
    const { lease } = await granted(take("ann"));
    for (const id of NODES) network.slow(id, 500);
    const renewal = await beat(lease);
    expect(renewal.kind === "kept" && renewal.expiresInMs).toBeLessThan(validityMs(TTL_MS) - 500);
  }));
