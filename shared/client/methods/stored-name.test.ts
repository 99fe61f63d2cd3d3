import * as fc from "fast-check";
import { describe, it, onTestFinished, vi } from "vitest";
import { NAME, PLAIN_NAME } from "../../kernel/name-rule.ts";
import { originalName, storedName } from "./stored-name.ts";

const LONG = `https://example.com/${"a".repeat(200)}`;

it.for(["=41", "=C3", "=FED83D=FEDE00", "a%7C"])(
  "finds no original name for %s, which the library never stores",
  (stored, { expect }) => {
    expect(originalName(stored)).toBeNull();
  },
);

describe("storedName", () => {
  it.for([
    ["checkout:ann@example.com", "checkout:ann@example.com"],
    ["x".repeat(128), "x".repeat(128)],
    ["...", "..."],
    ["auth0|62c1", "auth0=7C62c1"],
    ["auth0=7C62c1", "auth0=3D7C62c1"],
    ["ä/😀", "=C3=A4=2F=F0=9F=98=80"],
    [".", "=2E"],
    ["..", "=2E."],
    ["a\ud83d", "a=FED83D"],
    [
      LONG,
      "https:=2F=2Fexample.com=2Faaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa=FF8a1bffac459fbbec10936e1d2532b58ecfc3b08de8c02f5db96afe30266637ca",
    ],
  ] as const)(
    "stores %j under the same name in every version",
    async ([name, stored], { expect }) => {
      expect(await storedName(name)).toBe(stored);
    },
  );

  it("gives different strings different valid names, and escaped ones never a plain name", async ({
    expect,
  }) => {
    const unit = fc.constantFrom(..."a.=F/ä😀\n", "\ud83d", "\udc00", "\ufffd", "x".repeat(59));
    const strings = await fc.sample(fc.string({ unit, minLength: 1, maxLength: 8 }), {
      seed: 1,
      numRuns: 1_000,
    });
    // Someone who has seen a stored name may pass it as their own id.
    const names = [...new Set([...strings, ...(await Promise.all(strings.map(storedName)))])];
    const stored = await Promise.all(names.map(storedName));
    expect(stored.map(originalName)).toEqual(
      names.map((name, i) => (stored[i]?.includes("=FF") ? null : name)),
    );
    expect(new Set(stored).size).toBe(names.length);
    expect(stored.filter((name) => !NAME.test(name))).toEqual([]);
    expect(stored.filter((name, i) => name !== names[i] && PLAIN_NAME.test(name))).toEqual([]);
  });
});

it("names the cause when a page without HTTPS cannot hash a long name", async ({ expect }) => {
  vi.stubGlobal("crypto", {});
  onTestFinished(() => void vi.unstubAllGlobals());
  expect(await storedName("auth0|62c1")).toBe("auth0=7C62c1");
  await expect(storedName(LONG)).rejects.toThrow("a page without HTTPS");
});
