import { describe, it } from "vitest";
import { spyOnLog } from "../../../local/testing/spy-on-log.ts";
import { useTestStores } from "../../../local/testing/stores/use-test-stores.ts";
import { endpoint } from "../../http/endpoint.ts";
import { ErrorReply } from "../../http/problems/problem.ts";
import { createTestService } from "../../http/test/app-fixture.ts";
import type { Readiness } from "../readiness.ts";

const { redis, direct } = useTestStores("redis");

const spec = { operation: "test.run", summary: "", scope: null, mutates: false, replies: {} };

/** Fails like a pattern with several nodes, which reports only that too few of them responded. */
const withoutMajority = endpoint("GET /nodes", spec, async ({ deps }) => {
  await deps.redis.command(["PING"], { timeoutMs: 30_000 }).catch(() => null);
  return new ErrorReply({ status: 503, code: "too_few_replicas", title: "", detail: "Too few." });
});

function newIsolate() {
  const bindings = { UPSTASH_REDIS_REST_URL: redis.url, UPSTASH_REDIS_REST_TOKEN: redis.token };
  spyOnLog("error");
  return createTestService({ env: {} as Env, bindings, key: "", routes: [withoutMajority] });
}

describe("/health/ready", () => {
  it("warns while eviction is on", async ({ expect }) => {
    const warnings = async () => {
      const { notPromised } = (await newIsolate().call("/health/ready")).json() as Readiness;
      return notPromised.filter((line) => line.includes("Eviction"));
    };
    await direct.config("SET", "maxmemory-policy", "volatile-lru");
    await expect
      .poll(warnings, { timeout: 30_000 })
      .toEqual([expect.stringContaining("Eviction is on for redis.")]);
    await direct.config("SET", "maxmemory-policy", "noeviction");
    expect(await warnings()).toEqual([]);
  });
});

describe("an error about missing nodes", () => {
  const errorWith = async (message: string) => {
    redis.faults.add({ target: "main", kind: "error", status: 400, message });
    return (await newIsolate().call("/t/nodes")).json();
  };

  it("says if their database is full", async ({ expect }) => {
    expect(await errorWith("ERR DB capacity quota exceeded")).toMatchObject({
      detail: expect.stringMatching(/^Too few\. .* is full and rejects writes\. Upgrade/),
    });
  });

  it("is final if their database rejects all commands", async ({ expect }) => {
    expect(await errorWith("Your database has been temporarily rate-limited")).toMatchObject({
      detail: expect.stringContaining("rate-limited"),
      retryable: false,
      overQuota: true,
    });
  });
});
