import { it } from "vitest";
import { useDirectRedis } from "../../../local/testing/stores/use-test-stores.ts";
import { shardKeys } from "../../../shared/protocols/sharding-replica/keys.ts";
import { readDigests } from "../redis/migration-scripts.ts";

const redis = useDirectRedis();
const SEQUENCE = 8 * 1_800_000_000_000;
const FROM_MS = 5_000;

/** Each index maps its members to how far their sequences are above `SEQUENCE`. */
async function digestOf(live: Record<string, number>, expiring: Record<string, number>) {
  const keys = shardKeys(`digest-${crypto.randomUUID()}`, "a");
  const fill = async (index: string, members: Record<string, number>) => {
    for (const [member, offset] of Object.entries(members)) {
      await redis.command(["ZADD", index, SEQUENCE + offset, member]);
    }
  };
  await fill(keys.live(0), live);
  await fill(keys.expiring(0), expiring);
  return (await readDigests({ redis, keys }, [0], FROM_MS))[0];
}

it("the digest of a slot depends on the last change of each key, except expired ones", async ({
  expect,
}) => {
  const digest = await digestOf({ a: 1, b: 4 }, { "9000 c": 5 });
  expect(await digestOf({ a: 1, b: 4 }, { "9000 c": 5, "1000 d": 6 })).toBe(digest);
  expect(await digestOf({ a: 1 }, { "9000 c": 5 })).not.toBe(digest);
  expect(await digestOf({ a: 2, b: 3 }, { "9000 c": 5 })).not.toBe(digest);
  expect(await digestOf({ a: 1, b: 4 }, { "9000 c": 6 })).not.toBe(digest);
});
