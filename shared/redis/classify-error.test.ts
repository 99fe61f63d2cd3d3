import { describe, it } from "vitest";
import { classifyRedisError } from "./classify-error.ts";

const SCRIPT = " script: e1391e42d1b1f1bfb9ba0d9c0c0d6ddc0e0e0a11, on @user_script:12.";
const VALKEY_SCRIPT = " script: on @user_script:12.";

describe("a store error", () => {
  it("that names a plan limit means that the whole command was rejected", ({ expect }) => {
    const codes = {
      "ERR max requests limit exceeded. Limit: 500000, Usage: 500006. See https://upstash.com/docs for details":
        "MAX_REQUESTS",
      "ERR max daily request limit exceeded. Limit: 10000, Usage: 10001.": "MAX_REQUESTS",
      "ERR max monthly bandwidth limit exceeded": "MAX_REQUESTS",
      "ERR This database has been suspended for exceeding the defined budget limit. Please increase budget or switch to a Fixed plan on Upstash Console":
        "MAX_REQUESTS",
      "ERR max request size exceeded. Limit: 10485760 bytes, Actual: 10485999 bytes":
        "MAX_REQUEST_SIZE",
      "ERR DB capacity quota exceeded. Threshold: 268435456 bytes, Usage: 268447091 bytes.": "OOM",
    };
    for (const [error, storeCode] of Object.entries(codes)) {
      expect(classifyRedisError(error)).toEqual({ storeCode, outcome: "not_applied" });
    }
  });

  it("that aborted a script may follow a partial change", ({ expect }) => {
    for (const suffix of [SCRIPT, VALKEY_SCRIPT]) {
      const full = classifyRedisError(`ERR DB capacity quota exceeded.${suffix}`);
      expect(full).toEqual({ storeCode: "OOM", outcome: "unknown" });
    }
    for (const error of ["ERR max single record size exceeded", "ERR value is not an integer"]) {
      expect(classifyRedisError(error + SCRIPT)).toEqual({ storeCode: "ERR", outcome: "unknown" });
    }
  });

  it("inside a script on Upstash keeps its code, and may follow a partial change", ({ expect }) => {
    const trace = "\nstack traceback:\n\t[G]: in function 'call'\n\t@user_script:2: in main chunk";
    const codes = {
      "ERR DB capacity quota exceeded. Threshold: 268435456 bytes, Usage: 268447091 bytes.": "OOM",
      "@user_script:9: ERR DB capacity quota exceeded.": "OOM",
      "ERR max requests limit exceeded. Limit: 500000, Usage: 500006.": "MAX_REQUESTS",
      "READONLY Write commands are not allowed from read-only scripts": "READONLY",
      "WRONGTYPE Operation against a key holding the wrong kind of value": "WRONGTYPE",
      "attempt to compare nil with string": "ERR",
    };
    for (const [error, storeCode] of Object.entries(codes)) {
      const classified = classifyRedisError(
        `ERR Error running script: @user_script:2: ${error}${trace}`,
      );
      expect(classified, error).toEqual({ storeCode, outcome: "unknown" });
    }
  });

  it("that reports temporary unavailability means that nothing has changed", ({ expect }) => {
    for (const storeCode of ["LOADING", "BUSY", "MASTERDOWN", "READONLY", "OOM"]) {
      expect(classifyRedisError(`${storeCode} why`)).toEqual({ storeCode, outcome: "not_applied" });
    }
  });

  it("is not a Redis error if it has no code", ({ expect }) => {
    for (const error of ["Too many requests", "undefined", ""])
      expect(classifyRedisError(error)).toBeNull();
  });
});
