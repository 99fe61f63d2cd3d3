import { it } from "vitest";
import { currentNames } from "./current-names.ts";
import { findBreaks, NAMES_FILE, readReleased } from "./names.ts";

it("has every released name, and no new required member in a released type", ({ expect }) => {
  const released = readReleased(NAMES_FILE);
  expect(released).not.toEqual([]);
  expect(findBreaks(released, currentNames())).toEqual([]);
});
