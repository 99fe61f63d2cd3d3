import { describe, it } from "vitest";
import { deadlineAfter } from "../../shared/kernel/deadline.ts";
import { Simulation } from "../../shared/testing/simulation/simulation.ts";
import { KeyMutex } from "./key-mutex.ts";

describe("writers of one key", () => {
  const begin = () => {
    const world = new Simulation(1, setImmediate);
    const { clock, sleep } = world;
    const turns = new KeyMutex();
    const order: string[] = [];
    const write = (name: string, key: string, ms: number) =>
      turns.take(key, { clock, sleep, deadline: deadlineAfter(clock, 2_000) }, async () => {
        order.push(`${name} begins`);
        await sleep(ms);
        order.push(`${name} ends`);
      });
    return { world, order, write };
  };

  it("take turns in the order of their arrival, and do not wait for writers of other keys", async ({
    expect,
  }) => {
    const { world, order, write } = begin();
    await world.run(Promise.all([write("a", "k", 50), write("b", "k", 10), write("c", "l", 20)]));
    expect(order).toEqual(["a begins", "c begins", "c ends", "a ends", "b begins", "b ends"]);
  });

  it("skip one that never ends", async ({ expect }) => {
    const { world, order, write } = begin();
    void write("a", "k", 60_000);
    await world.run(write("b", "k", 10));
    expect(order).toEqual(["a begins", "b begins", "b ends"]);
    expect(world.clock()).toBeLessThan(1_000_600);
  });
});
