import { describe, it } from "vitest";
import { firstIndexes } from "../../protocol/tasks.ts";
import {
  CART_ITEM_COUNT,
  expectedSessions,
  FIELD_COUNT,
  planRequest,
  SESSION_COUNT,
  sessionViolations,
} from "./sessions.ts";

const SHARES = [0.5, 0.3, 0.1, 0.05, 0.05];
const [PATCH, ADD] = [1, 2];
const REQUESTS = 10_000;
const RUN = { seed: 1, indexes: firstIndexes(REQUESTS) };

describe("the expected result of the session journey", () => {
  const { writers, carts, changes } = expectedSessions(RUN, SHARES, { patch: PATCH, add: ADD });

  it("counts exactly the edits and additions of the run", ({ expect }) => {
    let [patches, adds] = [0, 0];
    for (let index = 0; index < REQUESTS; index += 1) {
      const { operation, session, field } = planRequest(RUN.seed, index, SHARES);
      if (operation === ADD) adds += 1;
      if (operation !== PATCH) continue;
      patches += 1;
      expect(writers[session]?.[field]?.has(index)).toBe(true);
    }
    const sum = (numbers: readonly number[]) => numbers.reduce((a, b) => a + b, 0);
    expect(sum(writers.flat().map((requests) => requests.size))).toBe(patches);
    expect(sum(carts.flat())).toBe(adds);
    expect(sum(changes)).toBe(patches + adds);
  });

  it("writes to nearly every session, to most fields at most once, and to some fields repeatedly", ({
    expect,
  }) => {
    expect(changes).toHaveLength(SESSION_COUNT);
    expect(changes.filter((times) => times > 0).length).toBeGreaterThan(0.9 * SESSION_COUNT);
    expect(writers[0]).toHaveLength(FIELD_COUNT);
    expect(carts[0]).toHaveLength(CART_ITEM_COUNT);
    const sizes = writers.flat().map((requests) => requests.size);
    expect(sizes.filter((size) => size > 1).length).toBeGreaterThan(0);
    expect(sizes.filter((size) => size === 1).length).toBeGreaterThan(REQUESTS / 5);
    expect(carts.flat().some((quantity) => quantity > 1)).toBe(true);
  });
});

describe("a session after an edit and an addition, and one more of each with an unknown outcome", () => {
  const changes = (edit: number) => ({ writers: [[new Set([edit])]], carts: [[1]], changes: [2] });
  const expected = { applied: changes(7), unknown: changes(8) };

  it.for([
    ["neither was applied", 7, 1, "3", true],
    ["both were applied", 8, 2, "5", true],
    ["the edit was overwritten", 7, 1, "4", true],
    ["the version misses a change", 8, 2, "4", false],
    ["the version has a change too many", 7, 1, "5", false],
    ["the addition counted twice", 7, 3, "5", false],
    ["the acknowledged addition is lost", 7, 0, "3", false],
    ["the acknowledged edit is lost", undefined, 1, "3", false],
  ] as const)("is judged correctly if %s", ([, f0, quantity, version, isValid], { expect }) => {
    const stored = { data: { f0 }, cart: { "article-0": quantity }, version };
    expect(sessionViolations(0, stored, expected).length === 0).toBe(isValid);
  });
});
