import { describe, it, onTestFinished, vi } from "vitest";
import { deadlineAfter } from "../../../shared/kernel/deadline.ts";
import { storeTraffic } from "../../../shared/kernel/store-calls/store-traffic.ts";
import { after } from "../../../shared/kernel/time.ts";
import { neonDatabase } from "../../../shared/postgres/neon.ts";
import { upstashDatabase } from "../../../shared/redis/upstash.ts";
import { callObject } from "../durable-object-call.ts";

/** The error that the runtime throws instead of sending a request. */
const LIMIT = "Too many subrequests by single Worker invocation.";

describe("more subrequests than the plan allows", () => {
  it("do not count as a store failure, so each store stays in use for other requests", async ({
    expect,
  }) => {
    onTestFinished(() => void vi.unstubAllGlobals());
    const refuse = () => Promise.reject(new Error(LIMIT));
    vi.stubGlobal("fetch", refuse);
    let nowMs = Date.now();
    const clock = () => nowMs;
    const scope = { traffic: storeTraffic(clock), deadline: deadlineAfter(clock, 60_000), after };
    const redis = upstashDatabase({ url: "http://localhost:1", token: "t" }, clock);
    const postgres = neonDatabase("postgres://u:p@localhost/d", clock);
    const calls: Readonly<Record<string, () => Promise<unknown>>> = {
      redis: () => redis.port(scope).command(["SET", "a", "1"]),
      postgres: () => postgres.port(scope).query("SELECT 1", []),
      "durable-object": () => callObject(scope, { outcome: "unknown" }, refuse),
    };
    for (const [dependency, call] of Object.entries(calls)) {
      for (let times = 0; times < 10; times += 1) {
        nowMs += 500;
        const expected = { dependency, outcome: "not_applied", storeCode: "SUBREQUESTS" };
        await expect(call()).rejects.toMatchObject(expected);
      }
    }
    const stores = [redis, postgres];
    expect(stores.map(({ outage }) => outage.state())).toEqual(["up", "up"]);

    vi.stubGlobal("fetch", () => Promise.reject(new TypeError("fetch failed")));
    for (let times = 0; times < 10; times += 1) {
      nowMs += 500;
      await expect(calls["redis"]?.()).rejects.toMatchObject({ dependency: "redis" });
    }
    expect(redis.outage.state()).toBe("dead");
    nowMs += 1_000;
    vi.stubGlobal("fetch", refuse);
    await expect(calls["redis"]?.()).rejects.toMatchObject({ storeCode: "SUBREQUESTS" });
    expect(redis.outage.state()).toBe("dead");
  });
});

it.for([
  ["the caller's", {}, { outcome: "not_applied", storeCode: "SUBREQUESTS" }],
  ["the object's", { remote: true }, { outcome: "unknown", storeCode: null }],
] as const)(
  "a call that hits %s limit on bindings reports its true outcome",
  async ([, flags, expected], { expect }) => {
    const error = Object.assign(
      new Error("Too many API requests by single worker invocation."),
      flags,
    );
    const scope = {
      traffic: storeTraffic(Date.now),
      deadline: deadlineAfter(Date.now, 60_000),
      after,
    };
    const called = callObject(scope, { outcome: "unknown" }, () => Promise.reject(error));
    await expect(called).rejects.toMatchObject(expected);
  },
);
