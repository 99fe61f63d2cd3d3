import type { RedisReply } from "../../../shared/redis/port.ts";
import type { Fixture } from "./fixture.ts";

const KEYS_MAX = 1_000;

/** All keys of a deployment without their common prefix, with their TTL in milliseconds (-1: none). */
export async function storedKeys(fixture: Fixture): Promise<Map<string, number>> {
  const redis = fixture.inspect();
  const prefix = fixture.keys("x").board.replace(/x:board$/, "");
  const found = new Map<string, number>();
  let cursor = "0";
  for (let pages = 0; pages < KEYS_MAX; pages += 1) {
    const reply = await redis.command(["SCAN", cursor, "MATCH", `${prefix}*`, "COUNT", KEYS_MAX]);
    const [next, keys] = reply as [string, readonly RedisReply[]];
    const ttls = await Promise.all(keys.map((key) => redis.command(["PTTL", String(key)])));
    for (const [at, key] of keys.entries())
      found.set(String(key).slice(prefix.length), Number(ttls[at]));
    cursor = next;
    if (cursor === "0") return found;
  }
  throw new Error("more keys than a test makes");
}
