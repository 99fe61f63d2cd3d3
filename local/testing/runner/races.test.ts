import { describe, it } from "vitest";
import { isRace } from "./races.ts";

const source = `const twice = (call: Call) => Promise.allSettled([call(), call()]);
function crowd() { return twice(buy); }
describe("stock", () => {
  it("is read", async () => { await read(); });
  it("is sold once", async () => { await Promise.all([buy(), buy()]); });
  it.for([1,
    2])("is sold to one of many", async () => { await crowd(); });
  sharedContract();
});`;
const PLAIN = { name: "stock.test.ts > traces a read", tags: ["linux"], source, line: 4 };

describe("isRace", () => {
  it("is false for a sequential test in a file with races", ({ expect }) => {
    expect(isRace(PLAIN)).toBe(false);
  });

  it.for([
    ["has the tag", { tags: ["race"] }],
    ["says so in its name", { name: "stock.test.ts > concurrent buyers" }],
    ["says so in its path", { name: "test/histories.redis.test.ts > hold" }],
    ["starts several calls", { line: 5 }],
    ["starts them through helpers", { line: 7 }],
    ["is declared by another module", { line: 8 }],
    ["has no known line", { line: undefined }],
  ] as const)("is true for a test that %s", ([, difference], { expect }) => {
    expect(isRace({ ...PLAIN, ...difference })).toBe(true);
  });
});
