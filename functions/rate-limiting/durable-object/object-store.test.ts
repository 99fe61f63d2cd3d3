import { describe, it } from "vitest";
import { resetIsolate } from "../../../local/testing/reset-isolate.ts";
import { spyOnLog } from "../../../local/testing/spy-on-log.ts";

const REDIS = { UPSTASH_REDIS_REST_URL: "http://127.0.0.1:1", UPSTASH_REDIS_REST_TOKEN: "token" };
const OBJECTS = { LIMIT_COUNTER: { getByName: () => ({}) } };

describe("a Worker that could count in either store", () => {
  it.for([
    ["Redis was added beside LimitCounter", 1, { ...REDIS, ...OBJECTS }],
    ["it names Redis", 0, { ...REDIS, ...OBJECTS, RATE_LIMIT_STORE: "redis" }],
    ["it names the objects", 0, { ...REDIS, ...OBJECTS, RATE_LIMIT_STORE: "durable-objects" }],
    ["it has only Redis", 0, REDIS],
    ["it has only LimitCounter", 0, OBJECTS],
  ] as const)("when %s, logs %i warnings", async ([, count, env], { expect }) => {
    const warn = spyOnLog("warn");
    resetIsolate();
    const { createLimiter } = await import("../limiter.ts");
    createLimiter({ env });
    createLimiter({ env });
    expect(warn.mock.calls.flat()).toEqual(
      Array(count).fill(expect.stringContaining("Set RATE_LIMIT_STORE to durable-objects")),
    );
  });
});
