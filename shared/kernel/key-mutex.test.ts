import { describe, it } from "vitest";
import { Simulation } from "../testing/simulation/simulation.ts";
import { KeyMutex } from "./key-mutex.ts";
import { KEYS_MAX } from "./wait-queue.ts";

describe("writers of one key", () => {
  const begin = () => {
    const world = new Simulation(1, setImmediate);
    const { clock, sleep } = world;
    const turns = new KeyMutex();
    const order: string[] = [];
    const write = (name: string, key: string, ms: number) =>
      turns.take(key, { clock, sleep, waitMsMax: 10_000, job: null }, async () => {
        order.push(`${name} begins`);
        await sleep(ms);
        order.push(`${name} ends`);
      });
    return { world, turns, order, write };
  };

  it("take turns in the order of their arrival, and do not wait for writers of other keys", async ({
    expect,
  }) => {
    const { world, order, write } = begin();
    await world.run(Promise.all([write("a", "k", 50), write("b", "k", 10), write("c", "l", 20)]));
    expect(order).toEqual(["a begins", "c begins", "c ends", "a ends", "b begins", "b ends"]);
  });

  it("do not skip a writer that is merely far from the store", async ({ expect }) => {
    const { world, order, write } = begin();
    const names = ["a", "b", "c"];
    await world.run(Promise.all(names.map((name) => write(name, "k", 1_050))));
    expect(order).toEqual(names.flatMap((name) => [`${name} begins`, `${name} ends`]));
  });

  it("skip a writer that never finishes", async ({ expect }) => {
    const { world, order, write } = begin();
    await world.run(write("earlier", "k", 10));
    order.length = 0;
    void write("a", "k", 60_000);
    await world.run(write("b", "k", 10));
    expect(order).toEqual(["a begins", "b begins", "b ends"]);
    expect(world.clock()).toBeLessThan(1_001_400);
  });

  it("keep their places when a newcomer runs first after a burst of computing", async ({
    expect,
  }) => {
    const { world, turns } = begin();
    let computedMs = 0;
    const clock = () => world.clock() + computedMs;
    const order: string[] = [];
    const write = (name: string) =>
      turns.take("k", { clock, sleep: world.sleep, waitMsMax: 10_000, job: null }, async () => {
        order.push(name);
        await world.sleep(50);
      });
    const waiting = ["a", "b", "c"].map(write);
    computedMs = 3_000;
    await world.run(Promise.all([...waiting, write("newcomer")]));
    expect(order).toEqual(["a", "b", "c", "newcomer"]);
  });

  it("return to their place after being skipped", async ({ expect }) => {
    const { world, turns, order, write } = begin();
    const delaysMs = [500];
    const sleep = (ms: number) => world.sleep(delaysMs.shift() ?? ms);
    const options = { clock: world.clock, sleep, waitMsMax: 10_000, job: null };
    const first = write("a", "k", 300);
    const late = turns.take("k", options, async () => order.push("late begins"));
    await world.run(Promise.all([first, late, write("b", "k", 300), write("c", "k", 300)]));
    const begun = order.filter((event) => event.endsWith("begins"));
    expect(begun).toEqual(["a begins", "b begins", "late begins", "c begins"]);
    expect(order.indexOf("late begins")).toBeGreaterThan(order.indexOf("b ends"));
  });

  it("are evicted if they never finish and their key is not written again", ({ expect }) => {
    const { order, write } = begin();
    for (let key = 0; key <= KEYS_MAX; key += 1) void write("cancelled", `k${key}`, 60_000);
    order.length = 0;
    void write("newest", `k${KEYS_MAX}`, 10);
    void write("oldest", "k0", 10);
    expect(order).toEqual(["oldest begins"]);
  });
});
