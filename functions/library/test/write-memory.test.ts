/** @module The memory that large writes hold while their Durable Object does not respond. */
import { setImmediate } from "node:timers/promises";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { beforeEach, expect, it, vi } from "vitest";
import { spyOnLog } from "../../../local/testing/spy-on-log.ts";
import { bloomSstable } from "../../bloom-sstable/index.ts";
import { patternsOf } from "../patterns-of.ts";

setFlagsFromString("--expose-gc");
const collectGarbage: () => void = runInNewContext("gc");

const VALUE_BYTES = 250_000;
const newValue = () => Buffer.alloc(VALUE_BYTES, "x").toString();

/** Like the runtime, this holds each pending response, but not the arguments of its call. */
let responses: unknown[];

function openStore() {
  const hang = () => new Promise((resolve) => responses.push(resolve));
  const getByName = () => ({ write: hang, applyBatch: hang });
  return patternsOf(bloomSstable)({ SSTABLE_STORE: { getByName } }).store("hanging");
}

async function liveBytes(): Promise<number> {
  await setImmediate();
  collectGarbage();
  collectGarbage();
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return heapUsed + arrayBuffers;
}

/** Starts the writes, and returns a function that measures how many copies of its value each one holds. */
async function start(count: number, write: (key: string) => Promise<unknown>) {
  const before = await liveBytes();
  for (let n = 0; n < count; n += 1) write(`key-${n}`).catch(() => undefined);
  await vi.advanceTimersByTimeAsync(1);
  return async () => ((await liveBytes()) - before) / count / VALUE_BYTES;
}

beforeEach(() => {
  responses = [];
  spyOnLog("error");
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "Date", "performance"] });
  return async () => {
    await vi.runAllTimersAsync();
    vi.useRealTimers();
  };
});

it("a write holds only its JSON and its bytes", async () => {
  const store = openStore();
  const copies = await start(20, (key) => store.set(key, newValue()));
  expect(responses).toHaveLength(20);
  expect(await copies()).toBeLessThan(2.8);
});

it("the budget also counts the caller's copies", async () => {
  const store = openStore();
  await start(50, (key) => store.set(key, newValue()));
  expect(responses).toHaveLength(Math.floor((64 * 2 ** 20) / (6 * VALUE_BYTES)));
});

it("a write that has timed out holds nothing, although its response is still pending", async () => {
  const [store, checks] = [openStore(), [{ key: "closed", ifAbsent: true }]];
  const copies = await start(10, (key) =>
    store.batch([{ put: { key, value: newValue() } }], { checks }),
  );
  expect(responses).toHaveLength(10);
  await vi.runAllTimersAsync();
  expect(await copies()).toBeLessThan(0.8);
});
