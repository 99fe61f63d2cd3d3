import { describe, it } from "vitest";
import { ForeignId, Name } from "./names.ts";

describe("a name", () => {
  it("must not be . or .., which URL parsers remove", ({ expect }) => {
    for (const bad of [".", ".."]) expect([bad, Name.safeParse(bad).success]).toEqual([bad, false]);
    for (const good of ["...", ".a", "..a", "a."]) {
      expect([good, Name.safeParse(good).success]).toEqual([good, true]);
    }
  });
});

describe("an id of another system", () => {
  const isTaken = (id: string) => ForeignId.safeParse(id).success;

  it("accepts ids from identity providers and mail systems", ({ expect }) => {
    for (const good of [
      "auth0|62c1d7f0",
      "ann+shop@example.com",
      "CN=Ann Müller,O=Rosen/Töpfe",
      "花子",
      "x".repeat(256),
      "ü".repeat(128),
    ]) {
      expect([good, isTaken(good)]).toEqual([good, true]);
    }
  });

  it("has at most 256 bytes, no control characters, and is not . or ..", ({ expect }) => {
    for (const bad of [
      "",
      ".",
      "..",
      "x".repeat(257),
      "ü".repeat(129),
      "a\nb",
      "a\0",
      "\x7f",
      "\ud800",
    ]) {
      expect([bad, isTaken(bad)]).toEqual([bad, false]);
    }
  });
});
