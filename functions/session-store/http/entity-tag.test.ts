import { describe, it } from "vitest";
import { entityTag, parseVersion } from "./entity-tag.ts";

const ANN = "a".repeat(22);
const BOB = "b".repeat(22);

describe("the entity tag of a session", () => {
  it("identifies a version of only that session", ({ expect }) => {
    const tag = entityTag({ publicId: ANN, version: "4" });
    expect(parseVersion(tag, ANN)).toBe("4");
    expect(parseVersion(tag, BOB)).not.toMatch(/^\d*$/);
  });

  it("can be the plain version, for any session", ({ expect }) => {
    expect([parseVersion("4", ANN), parseVersion("4", BOB)]).toEqual(["4", "4"]);
  });

  it("never matches every version", ({ expect }) => {
    for (const tag of [`${ANN}.`, `${BOB}.`, ".", ANN]) expect(parseVersion(tag, ANN)).toBe(tag);
  });
});
