import { describe, it } from "vitest";
import { firstIndexes } from "../../protocol/tasks.ts";
import {
  CART_ITEM_COUNT,
  expectedSessions,
  FIELD_COUNT,
  planRequest,
  SESSION_COUNT,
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
