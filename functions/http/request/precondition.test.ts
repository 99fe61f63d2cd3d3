import { describe, it } from "vitest";
import { IF_MATCH, IF_NONE_MATCH } from "./headers.ts";
import { isUnchanged, parsePrecondition, versionOfTag } from "./precondition.ts";

const callWith = (headers: Record<string, string>) => ({ header: (name: string) => headers[name] });

describe("a precondition", () => {
  const cases: readonly [headers: Record<string, string>, precondition: unknown][] = [
    [{}, { kind: "none" }],
    [{ "If-Match": '"7"' }, { kind: "version", version: "7" }],
    [{ "If-Match": 'W/"7"' }, { kind: "version", version: "7" }],
    [{ "If-Match": ', "7" ,' }, { kind: "version", version: "7" }],
    [{ "If-Match": "*" }, { kind: "exists" }],
    [{ "If-None-Match": "*" }, { kind: "absent" }],
    [{ "If-None-Match": '"7"' }, null],
    [{ "If-Match": '"7"', "If-None-Match": "*" }, null],
  ];
  for (const [headers, precondition] of cases) {
    it(`of ${JSON.stringify(headers)} is ${JSON.stringify(precondition)}`, ({ expect }) => {
      expect(parsePrecondition(callWith(headers))).toEqual(precondition);
    });
  }

  it("reads a weak tag like the strong one", ({ expect }) => {
    expect([versionOfTag('"W/x"'), versionOfTag('W/"x"')]).toEqual(["W/x", "x"]);
  });

  it("of a write is one version, not a list and not empty", ({ expect }) => {
    for (const good of ["*", '"7"', 'W/"7"', ',"7", ', '"a,b"']) {
      expect([good, IF_MATCH.pattern.test(good)]).toEqual([good, true]);
    }
    for (const bad of ["", ",", "7", '""', '"7", "8"', '"7" "8"', '*, "7"', 'w/"7"', '"7']) {
      expect([bad, IF_MATCH.pattern.test(bad)]).toEqual([bad, false]);
    }
  });
});

describe("a read with If-None-Match", () => {
  const isKnown = (header: string) => isUnchanged(callWith({ "If-None-Match": header }), "7");

  it("returns 304 if one of the tags matches the version, weak or not", ({ expect }) => {
    for (const known of [
      "*",
      '"7"',
      'W/"7"',
      '"6", "7"',
      '"6",W/"7"',
      ', "6" ,, "7",',
      '"6,", "7"',
    ]) {
      expect([known, IF_NONE_MATCH.pattern.test(known)]).toEqual([known, true]);
      expect([known, isKnown(known)]).toEqual([known, true]);
    }
    for (const other of ["", " , ", '"6"', '"6", "8"', '"77"', '"6,7"', '""']) {
      expect([other, IF_NONE_MATCH.pattern.test(other)]).toEqual([other, true]);
      expect([other, isKnown(other)]).toEqual([other, false]);
    }
  });

  it("is rejected if the header is not a list of tags", ({ expect }) => {
    for (const bad of ["7", '"7', '"6" "7"', '*, "7"', '"a b"', `${" ,".repeat(10_000)}x`]) {
      expect([bad, IF_NONE_MATCH.pattern.test(bad)]).toEqual([bad, false]);
    }
  });
});
