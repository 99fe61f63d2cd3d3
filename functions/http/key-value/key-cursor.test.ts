import { describe, it } from "vitest";
import { keyCursor, parseKeyCursor, parsePageStart } from "./key-cursor.ts";

describe("the cursor of a list of keys", () => {
  it("is valid for its own list only, and exactly as it was given", ({ expect }) => {
    for (const key of ["a", "ü/ ", "1", ""]) {
      const cursor = keyCursor("ann", key);
      expect(parseKeyCursor("ann", cursor)).toBe(key);
      for (const wrong of [`${cursor}b`, cursor.slice(1), key]) {
        expect([wrong, parseKeyCursor("ann", wrong)]).toEqual([wrong, null]);
      }
      expect(parseKeyCursor("bob", cursor)).toBeNull();
    }
  });

  it("starts a page only within its list and prefix", ({ expect }) => {
    const cursor = keyCursor("ann", "ab");
    expect(parsePageStart("ann", { cursor: "", prefix: "a" })).toEqual({ after: null });
    expect(parsePageStart("ann", { cursor, prefix: "a" })).toEqual({ after: "ab" });
    expect(parsePageStart("ann", { cursor, prefix: "b" })).toBeNull();
    expect(parsePageStart("bob", { cursor, prefix: "" })).toBeNull();
  });
});
