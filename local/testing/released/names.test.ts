import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, it } from "vitest";
import { createTempDir } from "../temp-dir.ts";
import { appendRelease, findBreaks } from "./names.ts";

const HEADING = "heading docs/recovery.md Lost nodes";
const RELEASED = [
  "value . patterns",
  "type . Access",
  "required . Access.token",
  "optional . Access.key",
  "option import --scale",
  HEADING,
];

const changed = ({ remove = "", add = [] }: { remove?: string; add?: readonly string[] }) => ({
  promised: [...RELEASED.filter((name) => name !== remove), ...add],
  manual: [],
});

describe("a change", () => {
  it.for(RELEASED)("must not remove: %s", (remove, { expect }) => {
    expect(findBreaks(RELEASED, changed({ remove }))).toEqual([expect.stringContaining("is gone")]);
  });

  it.for([
    { add: ["required . Access.added"] },
    { add: ["required . Access.key"], remove: "optional . Access.key" },
  ])("must not add $add", (change, { expect }) => {
    expect(findBreaks(RELEASED, changed(change))).toEqual([
      expect.stringContaining("Make it optional"),
    ]);
  });

  it("may add routes, optional members, and types with required members", ({ expect }) => {
    const add = ["route GET /a", "optional . Access.added", "type . New", "required . New.id"];
    expect(findBreaks(RELEASED, changed({ add }))).toEqual([]);
  });

  it("may make a member optional, which it then stays", ({ expect }) => {
    const change = { remove: "required . Access.token", add: ["optional . Access.token"] };
    expect(findBreaks(RELEASED, changed(change))).toEqual([]);
    expect(findBreaks([...RELEASED, ...change.add], changed({}))).toHaveLength(1);
  });

  it("may stop referring to a heading", ({ expect }) => {
    const current = { ...changed({ remove: HEADING }), manual: [HEADING] };
    expect(findBreaks(RELEASED, current)).toEqual([]);
  });
});

it("a release appends only its new names, and nothing if it has a break", ({ expect }) => {
  const file = join(createTempDir(), "names.txt");
  const before = `# 1.0.0\n${RELEASED.join("\n")}\n`;
  writeFileSync(file, before);
  for (const change of [{ remove: "value . patterns" }, { add: ["required . Access.added"] }])
    expect(() => appendRelease(file, "1.1.0", changed(change))).toThrow("released");
  appendRelease(file, "1.1.0", changed({ add: ["error new"] }));
  expect(readFileSync(file, "utf8")).toBe(`${before}# 1.1.0\nerror new\n`);
});
