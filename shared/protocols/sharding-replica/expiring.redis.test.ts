import { describe, it } from "vitest";
import { useDirectRedis } from "../../../local/testing/stores/use-test-stores.ts";
import { list, text } from "../../redis/reply.ts";
import { defineScript } from "../../redis/script.ts";
import { parseMemberName, withExpiring } from "./expiring.ts";

const redis = useDirectRedis();

const INDEX = `#!lua flags=allow-key-locking
index_expiring(KEYS[1], ARGV[1], index_entry(ARGV[2], ARGV[3], ARGV[4], 1000, 5000))
return redis.call('ZRANGE', KEYS[1], 0, -1)
`;
const SWEEP = `#!lua flags=allow-key-locking
sweep_expiring(KEYS[1], tonumber(ARGV[1]))
return redis.call('ZRANGE', KEYS[1], 0, -1)
`;
const members = (source: string) =>
  defineScript<[string], (string | number)[], readonly string[]>(withExpiring(source), (reply) =>
    list(reply).map(text),
  );
const [index, sweep] = [members(INDEX), members(SWEEP)];

let keys = 0;
const newKey = () => `expiring:${Date.now()}:${++keys}`;

describe("the expiry index", () => {
  it("lives as long as the last of its records, fencing tokens included", async ({ expect }) => {
    const key = newKey();
    const atMs = Date.now() + 60_000;
    const endsAt = () => redis.command(["PEXPIRETIME", key]);
    await index(redis, [key], [1, "t:a", atMs, ""]);
    expect(await endsAt()).toBe(atMs + 1_000);
    await index(redis, [key], [2, "t:b", atMs - 10_000, ""]);
    expect(await endsAt()).toBe(atMs + 1_000);
    const entries = await index(redis, [key], [3, "t:c", atMs, "s/lock,,,9,fenced,7;"]);
    expect(await endsAt()).toBe(atMs + 5_000);
    expect(entries.map(parseMemberName)).toEqual(["t:a", "t:b", "t:c"]);
  });

  it("drops the entries of deleted records while other records are written", async ({ expect }) => {
    const key = newKey();
    // The time selects the range that is swept. Writes sweep only at multiples of 16 ms.
    const atMs = Date.UTC(2100, 0);
    for (let at = 0; at < 300; at += 1) {
      await index(redis, [key], [at, `t:${at}`, at % 3 === 0 ? atMs + 60_000 : atMs, ""]);
    }
    let left = 300;
    for (let turn = 1; turn <= 200; turn += 1) {
      left = (await sweep(redis, [key], [atMs + 2_000 + 16 * turn])).length;
    }
    expect(left).toBe(100);
  });
});
