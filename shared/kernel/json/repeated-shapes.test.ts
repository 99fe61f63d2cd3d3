import { describe, it } from "vitest";
import { measureJson } from "./measure-json.ts";
import { bytesSavedByShapes } from "./repeated-shapes.ts";

const times = (count: number, text: (index: number) => string) =>
  Array.from({ length: count }, (_, index) => text(index)).join();
const objects = (count: number, members: (index: number) => string) =>
  times(count, (index) => `{${members(index)}}`);

function liveHeapBytes(): number {
  if (gc === undefined) throw new Error("This test needs --expose-gc.");
  gc();
  return process.memoryUsage().heapUsed;
}

/** Keeps each parsed value alive while it is measured. */
const parsed: unknown[] = [];

/** Returns the estimate for an array of these elements, divided by the memory that it takes when it is parsed. */
function overestimate(elements: string): number {
  const json = `[${elements}]`;
  const estimate = measureJson(json).structureBytes - bytesSavedByShapes(json);
  parsed.length = 0;
  const bytesBefore = liveHeapBytes();
  parsed.push(JSON.parse(json));
  return estimate / (liveHeapBytes() - bytesBefore);
}

/** Returns a different order of eight names for each index below 40,320. */
function permuted(index: number): string {
  const names = [..."abcdefgh"];
  let rest = index;
  return times(8, () => {
    const position = rest % names.length;
    rest = Math.floor(rest / names.length);
    return `"${names.splice(position, 1)}":1`;
  });
}

describe("the estimate of a parsed value's memory", () => {
  it.for(
    Object.entries({
      flat: (id: number) => `"id":${id},"sku":"A${id}","price":${id / 4},"ok":true,"tag":"new"`,
      nested: (id: number) => `"id" : ${id}, "at": {"x": 1.5, "y": 2.5}, "tags": [{"a": "}:"}]`,
      mixed: (id: number) => `"2fa":true,"\\u00e9":1.5,"kind${id % 50}":null`,
    }),
  )("is close for %s rows", ([, row], { expect }) => {
    const ratio = overestimate(objects(30_000, row));
    expect(ratio).toBeGreaterThan(1);
    expect(ratio).toBeLessThan(2.5);
  });

  it.for(
    Object.entries({
      "permuted names": () => objects(10_000, permuted),
      "wide objects": () => objects(500, () => times(128, (name) => `"n${name}":1`)),
      "the widest rows of doubles": () =>
        objects(2_000, () => times(127, (name) => `"n${name}":1.5`)),
      "small arrays": () => times(100_000, () => "[1]"),
      "indexes as names": () => objects(30_000, () => '"1000":1,"2000":1'),
      "an index among other names": () => objects(30_000, () => '"30":1,"a":1,"b":1'),
      "escaped indexes": () => objects(30_000, () => '"\\u0031000":1,"2\\u003000":1'),
      "rows after too many shapes": () => objects(50_000, (row) => `"n${Math.min(row, 2_000)}":1`),
      "integers that become doubles": () =>
        objects(1_000, (row) =>
          times(
            100,
            (name) => `"n${Math.floor(row / 100)}-${name}":${name === row % 100 ? 1.5 : 1}`,
          ),
        ),
    }),
  )("covers %s", ([, elements], { expect }) => {
    expect(overestimate(elements())).toBeGreaterThan(0.9);
  });
});
