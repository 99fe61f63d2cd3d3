import { expect, it } from "vitest";
import { storedName } from "../../../../shared/client/methods/stored-name.ts";
import { displayName, searchEscapedNames } from "./display-name.ts";

it.for(["a", "é", "注", "🎮", "\ud800"])(
  "shows and finds a long name of %j, wherever it is cut",
  async (character) => {
    for (let padding = 0; padding < 12; padding += 1) {
      const name = "x".repeat(padding) + character.repeat(200);
      const stored = await storedName(name);
      const [start = "", digest] = displayName(stored).split("… ");
      expect([start.length > 4, name.startsWith(start)]).toEqual([true, true]);
      expect(digest).toBe(`(${stored.slice(-64, -56)})`);
      const searches = [start, name.slice(0, padding + 100), name, `y${name}`].map(
        searchEscapedNames,
      );
      const [byStart, byMore, byName, byOther] = await Promise.all(searches);
      expect([byStart, byMore, byName, byOther].map((search) => search?.match(stored))).toEqual([
        "yes",
        "unknown",
        "yes",
        "no",
      ]);
      expect(stored.slice(0, byMore?.prefix.length)).toBe(byMore?.prefix);
    }
  },
);

it("shows a name that no method wrote as it is stored", () => {
  expect(displayName("a=41")).toBe("a=41");
});

it.for(["a=41", "YWI=", "a=3D"])("finds %s as it is shown, and as it is stored", async (name) => {
  const stored = await storedName(name);
  for (const text of [name, stored]) {
    const { match, prefix } = await searchEscapedNames(text);
    expect([match(stored), stored.startsWith(prefix), match("a")]).toEqual(["yes", true, "no"]);
  }
});
