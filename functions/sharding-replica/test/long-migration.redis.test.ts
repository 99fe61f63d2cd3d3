import { describe, it } from "vitest";
import { DirectoryRows } from "../../../durable-objects/sharding-replica/rows.ts";
import { memorySql } from "../../../local/testing/stores/memory-sql.ts";
import { useDirectRedis } from "../../../local/testing/stores/use-test-stores.ts";
import { shardKeys } from "../../../shared/protocols/sharding-replica/keys.ts";
import { locateSlot } from "../../../shared/protocols/sharding-replica/shard-map.ts";
import type { RedisPort } from "../../../shared/redis/port.ts";
import { toMember } from "../redis/records.ts";
import { createFixture, newSession } from "./fixture.ts";

const SHARDS = ["a", "b"].map((id) => ({ id, primary: id, replicas: [] }));
const SLOT = 7;
/** More than `prune` compares in one call. */
const KEY_COUNT = 300;

const redis = useDirectRedis();

const KEYS: string[] = [];
for (let n = 0; KEYS.length < KEY_COUNT; n += 1) {
  if (toMember("test", `k${n}`).slot === SLOT) KEYS.push(`k${n}`);
}

describe("a migration that outlasts the tombstones of its source", () => {
  for (const step of ["copied", "verified", "switching"]) {
    it(`finishes without copying a key twice if deletions are lost at the step ${step}`, async ({
      expect,
    }) => {
      const sql = memorySql();
      const rows = new DirectoryRows(sql, () => ({ primary: "a", replicas: [] }));
      let nowMs = Date.now();
      const deleted: string[] = [];
      const interrupted: RedisPort = {
        command: redis.command,
        async script(...call) {
          if (deleted.length === 0 && rows.move(SLOT)?.step === step) await deleteAndForget();
          return await redis.script(...call);
        },
      };
      const fixture = createFixture({
        sql,
        shards: SHARDS,
        redisNamed: () => redis,
        directoryRedis: () => interrupted,
        clock: () => nowMs,
      });
      const worker = fixture.isolate();
      const reply = await fixture.directory.map();
      const source = reply.kind === "map" ? locateSlot(reply.map, SLOT).shard.id : "";
      const deleteAndForget = async () => {
        const keys = shardKeys(fixture.instance, source);
        deleted.push(...KEYS.filter((_, index) => index % 3 === 0));
        for (const key of deleted) await worker.delete(newSession(), key);
        // Simulates the TTLs expiring after ten minutes.
        const tombstones = deleted.map((key) => keys.record(toMember("test", key).member));
        await redis.command(["DEL", keys.dead(SLOT), ...tombstones]);
      };
      for (const [index, key] of KEYS.entries()) {
        await worker.put(newSession(), key, key, { ttlMs: index % 2 ? undefined : 3_600_000 });
      }

      const target = source === "a" ? "b" : "a";
      rows.startMigration({ id: "m", kind: "join", shard: target }, [
        { slot: SLOT, source, target },
      ]);
      for (let waitMs: number | null = 0; waitMs !== null; nowMs += waitMs ?? 0) {
        waitMs = await fixture.directory.work();
      }

      expect(deleted).toHaveLength(KEY_COUNT / 3);
      const finished = { phase: "done", copiedKeys: KEY_COUNT, trouble: null };
      expect(fixture.directory.migration("m")).toMatchObject(finished);
      const values = await Promise.all(KEYS.map((key) => worker.textOf(newSession(), key)));
      expect(values).toEqual(KEYS.map((key) => (deleted.includes(key) ? null : key)));
    });
  }
});
