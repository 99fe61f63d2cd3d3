import * as fc from "fast-check";
import { describe, it } from "vitest";
import { findNonIntegerScores, isIntegerLiteral, withExactMetadata } from "./exact-numbers.ts";

describe("scores as they were sent", () => {
  it("count as integers in every notation of an integer", ({ expect }) => {
    const whole = ["0", "-0", "0.0", "0e-400", "7", "-7.00", "1e3", "1.5e1", "1200e-2", "0.07E2"];
    const broken = ["0.5", "-7.01", "1e-400", "9007199254740990.5", "1.5e0", "1201e-2", "0.007e2"];
    expect(whole.filter((number) => !isIntegerLiteral(number))).toEqual([]);
    expect(broken.filter(isIntegerLiteral)).toEqual([]);
  });

  it("count as integers exactly when their value is an integer", async ({ expect }) => {
    const [part, shift] = [fc.integer({ min: 0, max: 9_999 }), fc.integer({ min: -6, max: 6 })];
    await fc.assert(
      fc.property(part, part, shift, (whole, fraction, exponent) => {
        const text = `${whole}.${String(fraction).padStart(4, "0")}e${exponent}`;
        const scaled = BigInt(whole * 10_000 + fraction) * 10n ** BigInt(exponent + 6);
        expect(isIntegerLiteral(text)).toBe(scaled % 10n ** 10n === 0n);
      }),
    );
  });

  it("are not confused with other numbers in the body", ({ expect }) => {
    const body = `{"scores":[
      {"member":"a.b","score":1e0,"metadata":{"score":0.5}},
      {"member":"c","score":9007199254740990.5},
      {"member":"d","score":5,"metadata":[{"score":1e-9}]},
      {"member":"e","score":1e-400}
    ]}`;
    expect(findNonIntegerScores(body)).toEqual([1, 3]);
    expect(findNonIntegerScores('{"member":"a","score":1.0,"metadata":{"score":0.5}}')).toEqual([]);
    expect(findNonIntegerScores('{"member":"a","score":0.5,"metadata":{"score":1}}')).toEqual([0]);
    expect(findNonIntegerScores('{"member":"a","score":5}')).toEqual([]);
  });
});

describe("metadata with long integers", () => {
  it("is matched to its submission by position", ({ expect }) => {
    const scores = ["9007199254740993", "2"].map(
      (id) => `{"member":"m","score":1,"metadata":${id}}`,
    );
    const given = [1, 2].map((metadata) => ({ member: "m", score: 1, metadata }));
    const textOf = (body: string, count: number) =>
      JSON.stringify(
        withExactMetadata(given.slice(0, count), body).map(({ metadata }) => metadata),
      );
    expect(textOf(`{"scores":[${scores}]}`, 2)).toBe("[9007199254740993,2]");
    expect(textOf(scores[0] ?? "", 1)).toBe("[9007199254740993]");
    const without = withExactMetadata(
      [{ member: "m", score: 1 }],
      '{"member":"0000000000000000","score":1}',
    );
    expect(without[0]?.metadata).toBeUndefined();
  });
});
