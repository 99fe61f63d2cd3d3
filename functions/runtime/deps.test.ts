import { describe, it, onTestFinished, vi } from "vitest";
import { inOtherIsolate } from "../../shared/testing/other-isolate.ts";
import { depsFor } from "./deps.ts";
import { appRedis } from "./main-redis.ts";

describe("a middleware and an endpoint with the same env", () => {
  it("share what they know about an outage", async ({ expect }) => {
    const env = inOtherIsolate({
      UPSTASH_REDIS_REST_URL: "http://127.0.0.1:1",
      UPSTASH_REDIS_REST_TOKEN: "token",
    });
    const { isolate, clock } = depsFor(env, { deadlineMs: 1_000, waitUntil: () => {} });
    vi.useFakeTimers({ toFake: ["Date"] });
    onTestFinished(() => void vi.useRealTimers());
    isolate.redis?.outage.failed("dead", clock() - 5_000);
    const ping = appRedis(env).forWork(60_000).redis.command(["PING"]);
    await expect(ping).rejects.toMatchObject({ storeCode: "STORE_DOWN" });
  });
});
