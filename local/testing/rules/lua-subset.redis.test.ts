import { describe, it, vi } from "vitest";
import { useDirectRedis } from "../stores/use-test-stores.ts";
import { withSubsetChecks } from "./lua-subset.ts";

const redis = useDirectRedis();

/** Returns the result of a Lua expression, or its error. */
const evaluate = (expression: string) =>
  redis.command([
    "EVAL",
    withSubsetChecks(`#!lua\nreturn (select(2, pcall(function() return (${expression}) end)))`),
    0,
  ]);

describe("the checks for the Lua subset", () => {
  it("reject a string where gopher-lua needs a number, and report the line", async ({ expect }) => {
    for (const wrong of ["math.min(3, '2')", "string.format('%s %% %015.0f', 'a', '12')"]) {
      expect(await evaluate(wrong)).toMatch(/user_script:2: .* needs tonumber\(\)/);
    }
  });

  it("reject an exclusive start of XPENDING", async ({ expect }) => {
    const wrong = "redis.call('XPENDING', 's', 'g', '(1-0', '+', 1)";
    expect(await evaluate(wrong)).toContain("needs an inclusive start");
  });

  it("change nothing else", async ({ expect }) => {
    expect(await evaluate("math.min(math.huge, math.floor(2.5))")).toBe(2);
    expect(await evaluate("string.format('%s %% %03d', string.upper('a'), 7)")).toBe("A % 007");
  });

  it("reject redis.sha1hex", ({ expect }) => {
    expect(() => withSubsetChecks("#!lua\nreturn redis.sha1hex('')")).toThrow("sha1hex");
  });

  it("are applied to the scripts that tests import", async ({ expect }) => {
    const script = await vi.importActual("../../../functions/cache-aside/redis/lease.lua");
    expect(script["default"]).toContain("needs tonumber()");
  });
});
