import { it } from "vitest";
import { useTestStores } from "../../local/testing/stores/use-test-stores.ts";
import { deadlineAfter } from "../kernel/deadline.ts";
import { storeTraffic } from "../kernel/store-calls/store-traffic.ts";
import { upstashDatabase } from "./upstash.ts";

const { redis: stores, direct } = useTestStores("redis");

it("sends no read that a replica may serve", async ({ expect }) => {
  const traffic = storeTraffic(() => performance.now());
  const deadline = deadlineAfter(Date.now, 10_000);
  const port = upstashDatabase(stores, Date.now).port({ traffic, deadline });
  await direct.del("plain", "plain-hash", "plain-set", "plain-names");
  await direct.set("plain", "1", "EX", 1_000);
  await direct.hset("plain-hash", "a", "1");
  await direct.zadd("plain-set", 2, "b");
  await direct.sadd("plain-names", "c");
  const sent: string[] = [];
  const monitor = await direct.monitor();
  monitor.on("monitor", (_time, args: string[], source) => {
    if (source !== "lua") sent.push(String(args[0]).toUpperCase());
  });
  expect(await port.command(["GET", "plain"])).toBe("1");
  expect(await port.command(["HGET", "plain-hash", "a"])).toBe("1");
  expect(await port.command(["HGETALL", "plain-hash"])).toEqual(["a", "1"]);
  expect(await port.command(["HMGET", "plain-hash", "a", "b"])).toEqual(["1", null]);
  expect(await port.command(["ZRANGE", "plain-set", 0, 0, "WITHSCORES"])).toEqual(["b", "2"]);
  expect(await port.command(["ZSCORE", "plain-set", "b"])).toBe("2");
  expect(await port.command(["ZCARD", "plain-set"])).toBe(1);
  expect(await port.command(["SMEMBERS", "plain-names"])).toEqual(["c"]);
  expect(await port.command(["MGET", "none", "plain", "none"])).toEqual([null, "1", null]);
  expect(await port.command(["EXISTS", "none", "plain"])).toBe(1);
  expect(() => port.command(["STRLEN", "plain"])).toThrow("A replica may serve STRLEN");
  expect(await port.command(["HGET", "plain-hash", "none"])).toBeNull();
  expect(await port.command(["HLEN", "plain-hash"], { mayBeBehind: true })).toBe(1);
  await direct.ping();
  await expect.poll(() => sent).toContain("PING");
  monitor.disconnect();
  expect(new Set(sent)).toEqual(new Set(["GETEX", "EVALSHA", "EVAL", "HLEN", "PING"]));
  expect(await direct.ttl("plain")).toBeGreaterThan(900);
});
