import { beforeEach, expect, it, vi } from "vitest";
import { after } from "../../../shared/kernel/time.ts";
import { HEDGE_AFTER_MS, withSharedReads } from "./shared-reads.ts";

const BYTES = Uint8Array.of(1);

beforeEach(() => {
  vi.useFakeTimers();
  return () => vi.useRealTimers();
});

/** Tables whose reads end when the test says so. */
function heldTables() {
  const sent: { resolve(bytes: Uint8Array): void; reject(error: Error): void }[] = [];
  const send = () => new Promise((resolve, reject) => sent.push({ resolve, reject }));
  const tables = withSharedReads(Object({ read: send }), after);
  return { sent, tables, read: () => tables.read("a", 0, 1) };
}

it("shares only reads of the same bytes from the same source", async () => {
  const { sent, tables, read } = heldTables();
  const others = [
    ["b", 0, 1, false],
    ["a", 1, 1, false],
    ["a", 0, 2, false],
    ["a", 0, 1, true],
  ] as const;
  const reads = [
    read(),
    read(),
    ...others.map(([id, at, size, bypass]) => tables.read(id, at, size, bypass)),
  ];
  for (const [index, { resolve }] of sent.entries()) resolve(Uint8Array.of(index));
  expect((await Promise.all(reads)).map(([index]) => index)).toEqual([0, 0, 1, 2, 3, 4]);
  expect(vi.getTimerCount()).toBe(0);
});

it("does not retain a failure", async () => {
  const { sent, read } = heldTables();
  const failing = Promise.all([read(), read()]);
  sent[0]?.reject(new Error("down"));
  await expect(failing).rejects.toThrow("down");
  const retry = read();
  sent[1]?.resolve(BYTES);
  expect(await retry).toBe(BYTES);
});

it.each([
  ["hangs", 1],
  ["is only slow", 0],
])("serves those who joined a read that %s", async (_, responding) => {
  const { sent, read } = heldTables();
  void read();
  const joined = Promise.all([read(), read()]);
  await vi.advanceTimersByTimeAsync(HEDGE_AFTER_MS);
  expect(sent).toHaveLength(2);
  sent[responding]?.resolve(BYTES);
  expect(await joined).toEqual([BYTES, BYTES]);
});

it("sends a later caller's read at once if the pending one hangs", async () => {
  const { sent, read } = heldTables();
  const hanging = read();
  await vi.advanceTimersByTimeAsync(3 * HEDGE_AFTER_MS);
  const later = read();
  expect(sent).toHaveLength(2);
  sent[1]?.resolve(BYTES);
  expect([await hanging, await later]).toEqual([BYTES, BYTES]);
});
