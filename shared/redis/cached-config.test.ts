import { describe, it } from "vitest";
import { boundedCache } from "../kernel/bounded-cache.ts";
import { createManualClock } from "../kernel/test/manual-clock.ts";
import { type CachedConfig, withConfig } from "./cached-config.ts";
import type { RedisPort } from "./port.ts";
import { MalformedReply } from "./reply.ts";

/** A configuration is a positive integer. This version cannot parse anything else. */
function parse(text: string): number {
  const config = Number(text);
  if (!(config > 0)) throw new MalformedReply();
  return config;
}

/** A store with one configuration, and an isolate that has cached a different one. */
function cachedOver(stored: string | null, cachedConfig: number) {
  const { attempts } = createManualClock({ deadlineMs: 1_000 });
  const cache = boundedCache<number>({ entriesMax: 10, ttlMs: 60_000 });
  cache.set("k", cachedConfig, attempts.clock());
  const cached: CachedConfig<number> = { cache, key: "k", command: ["GET", "k"], parse };
  // Never called: the cache is filled, and `send` stands in for the script.
  const redis = {} as RedisPort;
  const used: number[] = [];
  const call = () =>
    withConfig({ redis, attempts }, cached, {}, async (config) => {
      used.push(config);
      return String(config) === stored ? { kind: "done" } : { kind: "stale", text: stored };
    });
  return { call, used };
}

describe("a call with a cached configuration", () => {
  it("is made once when the cache is current", async ({ expect }) => {
    const { call, used } = cachedOver("1", 1);
    expect([await call(), used]).toEqual([{ kind: "done" }, [1]]);
  });

  it("is retried with the stored configuration when the cache is stale", async ({ expect }) => {
    const { call, used } = cachedOver("2", 1);
    expect([await call(), used]).toEqual([{ kind: "done" }, [1, 2]]);
    expect([await call(), used]).toEqual([{ kind: "done" }, [1, 2, 2]]);
  });

  it("returns null when the configuration has been deleted", async ({ expect }) => {
    expect(await cachedOver(null, 1).call()).toBeNull();
  });

  it("fails like a broken store when this version cannot read the configuration", async ({
    expect,
  }) => {
    const failure = { name: "UpstreamError", fault: "garbage", outcome: "not_applied" };
    await expect(cachedOver("v2", 1).call()).rejects.toMatchObject(failure);
  });
});
