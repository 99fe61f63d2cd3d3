import { expect, it } from "vitest";
import { createMemberTally } from "./member-tally.ts";

/** Reads a ranking in two pages until the tally has a verdict. `change` runs before each page. */
function read(change: (ranking: string[], page: number) => unknown) {
  const ranking = Array.from({ length: 40 }, (_, at) => `m${at}`);
  const tally = createMemberTally();
  let cursor = "";
  for (let page = 0; ; page += 1) {
    change(ranking, page);
    const isFirst = page % 2 === 0;
    const members = isFirst ? ranking.slice(0, 20) : ranking.slice(ranking.indexOf(cursor) + 1);
    cursor = members.at(-1) ?? "";
    const verdict = tally({ members, total: ranking.length, isFirst, isLast: !isFirst });
    if (verdict !== "continue") return verdict;
  }
}

it("accepts a ranking that members keep joining", () => {
  const join = (ranking: string[], page: number) => {
    ranking.unshift(`high${page}`);
    ranking.push(`low${page}`);
  };
  expect(read(join)).toBe("complete");
});

it("accepts a ranking that members keep leaving", () => {
  expect(read((ranking) => ranking.shift())).toBe("complete");
});

it("rejects a ranking in which a member crosses the cursor in every pass", () => {
  const dodge = (ranking: string[], page: number) => {
    ranking.splice(ranking.indexOf("m0"), 1);
    ranking.splice(page % 2 === 0 ? ranking.length : 0, 0, "m0");
  };
  expect(read(dodge)).toBe("incomplete");
});
