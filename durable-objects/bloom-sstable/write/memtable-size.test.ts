import { it } from "vitest";
import { Memtable } from "./memtable.ts";

function liveHeapBytes(): number {
  if (gc === undefined) throw new Error("This test needs --expose-gc.");
  gc();
  return process.memoryUsage().heapUsed;
}

it("a memtable of tiny entries takes about the memory that it counts", ({ expect }) => {
  const memtable = new Memtable();
  const bytesBefore = liveHeapBytes();
  for (let sequence = 1; sequence <= 100_000; sequence += 1) {
    const content = { type: "application/json", value: new Uint8Array(1) };
    memtable.put(`key-${sequence}`, { sequence, content });
  }
  const ratio = (liveHeapBytes() - bytesBefore) / memtable.bytes;
  // Objects are somewhat larger in Node.js than in workerd, which compresses pointers.
  expect(ratio).toBeLessThan(1.25);
  expect(ratio).toBeGreaterThan(0.75);
});
