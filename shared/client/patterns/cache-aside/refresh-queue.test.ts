import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { seededRandom } from "../../../kernel/seeded-random.ts";
import { awaitTurn } from "./refresh-queue.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** Queues the refreshes of a new request, each of which runs until the test ends it. */
async function queue(count: number, { key = "", random = seededRandom(1) } = {}) {
  const request = {};
  const started = new Map<number, () => void>();
  const dropped: number[] = [];
  for (let n = 0; n < count; n += 1) {
    void awaitTurn(request, key || `${n}`, random).then((end) =>
      end ? started.set(n, end) : dropped.push(n),
    );
  }
  await vi.advanceTimersByTimeAsync(0);
  return { started, dropped };
}

it("runs two hanging refreshes, and replaces them only after five minutes", async () => {
  const { started } = await queue(20);
  const counts = [];
  for (const ms of [299_999, 1]) {
    await vi.advanceTimersByTimeAsync(ms);
    counts.push(started.size);
  }
  expect(counts).toEqual([2, 4]);
});

it("starts one refresh for each that ends, and leaves no timer behind", async () => {
  const { started } = await queue(4);
  const counts = [];
  for (const end of started.values()) {
    end();
    end();
    await vi.advanceTimersByTimeAsync(0);
    counts.push(started.size);
  }
  expect(counts).toEqual([3, 4, 4, 4]);
  expect(vi.getTimerCount()).toBe(0);
});

it("drops a request's refreshes after four turns, however long the request lasts", async () => {
  const { started, dropped } = await queue(100);
  for (const end of started.values()) {
    end();
    await vi.advanceTimersByTimeAsync(20_000);
  }
  expect([started.size, dropped.length]).toEqual([4, 96]);
});

it("gives a long-running job four turns a minute", async () => {
  const [request, random] = [{}, seededRandom(1)];
  const startedAtS: number[] = [];
  for (let second = 0; second < 120; second += 5) {
    void awaitTurn(request, `${second}`, random).then((end) => {
      if (end) startedAtS.push(second);
      end?.();
    });
    await vi.advanceTimersByTimeAsync(5_000);
  }
  expect(startedAtS.filter((second) => second < 60)).toHaveLength(4);
  expect(startedAtS.filter((second) => second >= 60)).toHaveLength(4);
});

it("reaches every value of a page, even if no request gets past its first two", async () => {
  const [random, reached] = [seededRandom(1), new Set<number>()];
  for (let visit = 0; visit < 40; visit += 1)
    for (const n of (await queue(8, { random })).started.keys()) reached.add(n);
  expect(reached.size).toBe(8);
});

it("lets 32 refreshes with one key share a turn, until the last has ended", async () => {
  const { started } = await queue(70, { key: "items" });
  for (const end of [...started.values()].slice(0, 32)) {
    expect(started.size).toBe(64);
    end();
    await vi.advanceTimersByTimeAsync(0);
  }
  expect(started.size).toBe(70);
});

it("drops what does not fit into the queue", async () => {
  expect((await queue(1_003)).dropped).toHaveLength(3);
});

it("counts the refreshes of two copies of the package together", async () => {
  const [span, onTurn] = [{}, vi.fn()];
  const runtime = { tracing: { getActiveSpan: () => span } };
  for (const bundle of ["entry", "site"]) {
    vi.resetModules();
    const { requestFinder } = await import("../../../kernel/batching/current-request.ts");
    const copy = await import("./refresh-queue.ts");
    const request = await requestFinder(() => runtime)();
    for (const id of [1, 2, 3])
      void copy.awaitTurn(request, `${bundle} ${id}`, seededRandom(1)).then(onTurn);
  }
  await vi.advanceTimersByTimeAsync(5_000);
  expect(onTurn).toHaveBeenCalledTimes(2);
});
