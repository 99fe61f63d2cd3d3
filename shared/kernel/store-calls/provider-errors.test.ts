import { globSync, readFileSync } from "node:fs";
import { describe, it } from "vitest";
import { spyOnLog } from "../../../local/testing/spy-on-log.ts";
import { logProviderError, maskUserData } from "./provider-errors.ts";

describe("an unrecognized error of a provider", () => {
  it.for([
    [
      "ERR We couldn't reach the region, and won't retry",
      "ERR We couldn't reach the region, and won't retry",
    ],
    ["ERR limit of 512 reached by app:scores:ann", "ERR limit of 512 reached by ***"],
    ["ERR bad member ann, bad value c2VjcmV0IHZh...", "ERR bad member *** bad value ***"],
    ["ERR no city Köln", "ERR no city ***"],
    [`ERR stored 'Bob's note' is not "a b"`, "ERR stored *** is not ***"],
    ['invalid input "a stored value that was cut', "invalid input ***"],
    ["ERR script failed\nstack traceback: stored value", "ERR script failed"],
  ])("shows no user data: %s", ([text = "", masked], { expect }) => {
    expect(maskUserData(text, ["app:scores:ann", "c2VjcmV0IHZhbHVl", "Köln", 7])).toBe(masked);
  });

  it.for([
    ["ERR Command is not available: 'XINFO GROUPS'. See the docs"],
    ["ERR wrong number of arguments for 'xgroup|create' command"],
    ["ERR unsupported command HGET"],
    [
      "ERR Error running script: @user_script:7: bad 7",
      "ERR Error running script: @user_script:7: bad ***",
    ],
    [
      "ERR failed script: e1391e42, on @user_script:7.",
      "ERR failed script: *** on @user_script:7.",
    ],
    ["ERR unknown command 'HGET', with args: 'get'", "ERR unknown command 'HGET', with args: ***"],
    ["ERR unknown command 'SECRET'", "ERR unknown command ***"],
    ["ERR unknown command 'GET ann'", "ERR unknown command ***"],
    [`ERR stored "command 'GET' at user_script:9"`, "ERR stored ***"],
  ])("shows commands and script lines: %s", ([text = "", masked = text], { expect }) => {
    expect(maskUserData(text, ["e1391e42", 7, "HGET", "user:ann"])).toBe(masked);
  });

  it("hides a value that looks like a script line", ({ expect }) => {
    expect(maskUserData("ERR bad user_script:4711", ["user_script:4711"])).toBe("ERR bad ***");
  });

  it("may name any command of a script", ({ expect }) => {
    const errors = globSync("{durable-objects,functions,shared}/**/*.lua")
      .flatMap((path) => [...readFileSync(path, "utf8").matchAll(/call\(\s*'([A-Z]+)'/g)])
      .map(([, name]) => `ERR unknown command '${name}'`);
    expect(errors.length).toBeGreaterThan(100);
    expect(errors.filter((text) => maskUserData(text, []) !== text)).toEqual([]);
  });

  it("is logged once a minute, even if its numbers change", ({ expect }) => {
    const warn = spyOnLog("warn");
    for (const text of ["ERR usage 1", "ERR usage 2", "ERR moved"]) {
      logProviderError({ provider: "P", text }, 0);
    }
    logProviderError({ provider: "P", text: "ERR usage 3" }, 60_000);
    expect(warn.mock.calls.flat()).toEqual(
      ["usage 1", "moved", "usage 3"].map((text) => `P returned an error: ERR ${text}`),
    );
  });
});
