import { describe, it } from "vitest";
import { keyCursor, parseKeyCursor } from "./key-cursor.ts";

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
});
