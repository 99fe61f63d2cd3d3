import { describe, it } from "vitest";
import { CLAIM_MS_MAX, MemoryBudget } from "./memory-budget.ts";

const budget = () => new MemoryBudget({ bytesMax: 100, reservedBytes: 20, largeBytes: 10 });

describe("the memory of an isolate", () => {
  it("is granted to claims as long as there is room", ({ expect }) => {
    const memory = budget();
    const [first, second] = [memory.begin(0), memory.begin(0)];
    expect(memory.resize(first, 50, 0)).toBe(true);
    expect(memory.resize(second, 31, 0)).toBe(false);
    expect(memory.resize(second, 30, 0)).toBe(true);
    expect(memory.resize(first, 51, 0)).toBe(false);
    expect(memory.resize(first, 40, 0)).toBe(true);
    expect(memory.usedBytes).toBe(70);
  });

  it("has room for small claims while large claims are rejected", ({ expect }) => {
    const memory = budget();
    expect(memory.resize(memory.begin(0), 80, 0)).toBe(true);
    expect(memory.resize(memory.begin(0), 11, 0)).toBe(false);
    for (const isGranted of [true, true, false]) {
      expect(memory.resize(memory.begin(0), 10, 0)).toBe(isGranted);
    }
  });

  it("is released only once per claim", ({ expect }) => {
    const memory = budget();
    const [first, second] = [memory.begin(0), memory.begin(0)];
    memory.resize(first, 50, 0);
    memory.resize(second, 30, 0);
    for (let times = 0; times < 2; times += 1) memory.release(first);
    expect(memory.usedBytes).toBe(30);
  });

  describe("when it runs out", () => {
    /** Each claim's name is its tenant's letter and a number. */
    function scene() {
      const memory = budget();
      const evicted: string[] = [];
      const open = (name: string, isUpload: boolean) =>
        Object.assign(memory.begin(0), {
          tenant: name.charAt(0),
          evict: isUpload ? () => evicted.push(name) : undefined,
        });
      const upload = (name: string, bytes: number, nowMs = 0) =>
        memory.resize(open(name, true), bytes, nowMs);
      const run = (name: string, bytes: number) => memory.resize(open(name, false), bytes, 0);
      return { memory, evicted, open, upload, run };
    }

    it("is taken from the uploads of the tenant that holds most, and no more than needed", ({
      expect,
    }) => {
      const { memory, evicted, upload, run } = scene();
      for (const name of ["a1", "a2", "a3"]) upload(name, 15);
      upload("b1", 35);
      expect([run("c1", 15), evicted]).toEqual([true, ["a3"]]);
      expect([run("d1", 15), evicted]).toEqual([true, ["a3", "b1"]]);
      expect(memory.usedBytes).toBe(60);
    });

    it("is not taken from anyone if that would not be enough", ({ expect }) => {
      const { evicted, upload, run } = scene();
      run("a1", 60);
      upload("b1", 20);
      expect([run("c1", 21), evicted]).toEqual([false, []]);
    });

    it("is not taken for a tenant that already holds more", ({ expect }) => {
      const { evicted, upload, run } = scene();
      run("a1", 60);
      upload("b1", 20);
      expect([run("a2", 20), evicted]).toEqual([false, []]);
    });

    it("is taken from a tenant's stalled upload before its newer ones", ({ expect }) => {
      const { evicted, upload } = scene();
      upload("a1", 40, 0);
      upload("a2", 40, 1_000);
      expect([upload("a3", 20, 1_000), evicted]).toEqual([true, ["a1"]]);
    });

    it("is taken from a tenant's large upload before its small ones", ({ expect }) => {
      const { evicted, upload } = scene();
      upload("a1", 80);
      for (const name of ["a2", "a3"]) upload(name, 10);
      expect([upload("a4", 10), evicted]).toEqual([true, ["a1"]]);
    });

    it("is kept by the older of a tenant's competing uploads", ({ expect }) => {
      const { evicted, upload } = scene();
      for (const name of ["a1", "a2"]) upload(name, 40);
      expect([upload("a3", 20), evicted]).toEqual([false, ["a3"]]);
    });

    it("lets as many competing uploads finish as there is room for", ({ expect }) => {
      const { memory, evicted, open } = scene();
      const names = ["a1", "a2", "a3", "a4", "b1", "b2", "b3", "b4"];
      const uploads = names.map((name) => open(name, true));
      for (let bytes = 1; bytes <= 20; bytes += 1) {
        for (const claim of uploads) memory.resize(claim, bytes, 0);
      }
      expect([evicted.length, memory.usedBytes]).toEqual([4, 80]);
      expect(evicted.filter((name) => name.startsWith("a"))).toHaveLength(2);
    });
  });

  it("is reclaimed from requests that were silently cancelled", ({ expect }) => {
    const memory = budget();
    const [lost, running] = [memory.begin(0), memory.begin(1)];
    memory.resize(lost, 50, 0);
    memory.resize(running, 30, 1);
    const next = memory.begin(CLAIM_MS_MAX);
    expect(memory.resize(next, 50, CLAIM_MS_MAX - 1)).toBe(false);
    expect(memory.resize(next, 50, CLAIM_MS_MAX)).toBe(true);
    memory.release(lost);
    expect(memory.usedBytes).toBe(80);
  });
});
