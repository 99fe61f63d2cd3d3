import { describe, it } from "vitest";
import { UpstreamError } from "../../kernel/errors.ts";
import { Network, type NetworkConditions, RELIABLE_NETWORK } from "./network.ts";
import { Simulation } from "./simulation.ts";

const STORM: NetworkConditions = {
  lostRequest: 0.1,
  lostResponse: 0.1,
  duplicated: 0.2,
  late: 0.2,
  travelMs: [1, 20],
  lateMs: 500,
};

/** The values that ten callers of one counter see over a faulty network, in order. */
async function storm(seed: number): Promise<string[]> {
  const world = new Simulation(seed, setImmediate);
  const network = new Network(world);
  network.conditions = STORM;
  const seen: string[] = [];
  let counter = 0;
  const caller = async (name: string) => {
    for (let call = 0; call < 5; call += 1) {
      await world.sleep(world.between(0, 50));
      const reply = await network
        .call({ from: name, to: "node", timeoutMs: 100, action: () => ++counter })
        .catch((error: unknown) => (error instanceof UpstreamError ? error.fault : "bug"));
      seen.push(`${Math.round(world.clock())} ${name} ${reply}`);
    }
  };
  await world.run(Promise.all(["a", "b", "c"].map(caller)));
  return seen;
}

describe("a simulation", () => {
  it("runs the same way for the same seed, and differently for another seed", async ({
    expect,
  }) => {
    const runs = await Promise.all([storm(7), storm(7), storm(8)]);
    expect(runs[0]).toEqual(runs[1]);
    expect(runs[0]).not.toEqual(runs[2]);
    expect(runs[0]?.some((line) => line.endsWith("timeout"))).toBe(true);
  });

  it("passes time only between events, in order", async ({ expect }) => {
    const world = new Simulation(1, setImmediate);
    const seen: string[] = [];
    const startMs = world.clock();
    const note = async (name: string, ms: number) => {
      await world.sleep(ms);
      seen.push(`${name} ${world.clock() - startMs}`);
    };
    const waits = [note("c", 30), note("a", 10), note("b", 10), note("d", 20)];
    await world.run(Promise.all(waits));
    expect(seen).toEqual(["a 10", "b 10", "d 20", "c 30"]);
  });

  it("reports code that waits for something that never happens", async ({ expect }) => {
    const world = new Simulation(1, setImmediate);
    await expect(world.run(new Promise(() => {}))).rejects.toThrow("no event is scheduled");
  });
});

describe("a simulated network", () => {
  const between = () => {
    const world = new Simulation(3, setImmediate);
    const network = new Network(world);
    let calls = 0;
    const call = (timeoutMs = 100) =>
      network.call({ from: "worker", to: "node", timeoutMs, action: () => ++calls });
    return { world, network, call, calls: () => calls };
  };

  it("fails calls to a stopped node immediately, and drops messages over a cut link", async ({
    expect,
  }) => {
    const { world, network, call, calls } = between();
    network.stop("node");
    await expect(world.run(call())).rejects.toMatchObject({ fault: "unreachable" });
    network.start("node");
    network.cut("node", "worker");
    await expect(world.run(call())).rejects.toMatchObject({ fault: "timeout" });
    expect(calls()).toBe(0);
    network.heal("worker", "node");
    expect(await world.run(call())).toBe(1);
  });

  it("lets a paused callee act after its caller has given up", async ({ expect }) => {
    const { world, network, call, calls } = between();
    network.pause("node", 500);
    await expect(world.run(call())).rejects.toMatchObject({ fault: "timeout" });
    expect(calls()).toBe(0);
    await world.run(world.sleep(500));
    expect(calls()).toBe(1);
  });

  it("delivers a response to a paused caller after the pause", async ({ expect }) => {
    const { world, network, call } = between();
    const startMs = world.clock();
    network.pause("worker", 50);
    await world.run(call());
    expect(world.clock() - startMs).toBe(50);
  });

  it("delivers a duplicated request twice and responds once", async ({ expect }) => {
    const { world, network, call, calls } = between();
    network.conditions = { ...RELIABLE_NETWORK, duplicated: 1, lateMs: 100 };
    expect(await world.run(call(1_000))).toBe(1);
    await world.run(world.sleep(200));
    expect(calls()).toBe(2);
  });

  it("can lose requests and responses independently", async ({ expect }) => {
    const { world, network, call, calls } = between();
    network.conditions = { ...RELIABLE_NETWORK, lostRequest: 1 };
    await expect(world.run(call())).rejects.toThrow();
    expect(calls()).toBe(0);
    network.conditions = { ...RELIABLE_NETWORK, lostResponse: 1 };
    await expect(world.run(call())).rejects.toThrow();
    expect(calls()).toBe(1);
  });
});
