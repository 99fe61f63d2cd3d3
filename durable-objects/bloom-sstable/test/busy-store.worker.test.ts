import { runInDurableObject } from "cloudflare:test";
import { env } from "cloudflare:workers";
import { it } from "vitest";
import { seededRandom } from "../../../shared/kernel/seeded-random.ts";
import { sleep } from "../../../shared/kernel/time.ts";
import { workForOneAlarm } from "../compaction/alarm-budget.ts";
import { objectSql } from "../rows/sql.ts";
import { DEFAULT_SIZES } from "../size-settings.ts";
import { TestStore } from "./store.ts";

const KIB = 1_024;
/** The real sizes, divided by 16, so a table has as many blocks as a real one. */
const settings = {
  ...DEFAULT_SIZES,
  memtableBytes: 128 * KIB,
  logBytes: 512 * KIB,
  blockBytes: KIB / 2,
  tableBytes: 128 * KIB,
  level1Bytes: 1_024 * KIB,
};
const clock = () => Date.UTC(2026, 0, 1);

/** workerd fires an object's timers one at a time, with all queued calls in between. So each timer is a turn of the callers. */
it("a busy store keeps level 0 small, and no write waits for many turns of other callers", ({
  expect,
}) =>
  runInDurableObject(
    env.SSTABLE_STORE.getByName(`busy ${crypto.randomUUID()}`),
    async (_, state) => {
      const random = seededRandom(1);
      let [turns, writes, longestWait, mostTables] = [0, 0, 0, 0];
      let alarms = Promise.resolve();
      const takeTurn = async () => {
        await sleep(0);
        turns += 1;
        await store.get(`${turns}`);
      };
      const store: TestStore = new TestStore({
        sql: objectSql(state.storage),
        settings,
        clock,
        sleep: takeTurn,
        onWork() {
          alarms = alarms.then(() => workForOneAlarm(store.lsm, { clock, sleep: takeTurn }));
        },
      });
      const results = new Set<string>();
      const write = async () => {
        for (; writes < 6_000; writes += 1) {
          const before = turns;
          results.add((await store.put(`${random()}`, "x".repeat(500))).kind);
          longestWait = Math.max(longestWait, turns - before);
          mostTables = Math.max(mostTables, store.lsm.internals.state.levels[0]?.length ?? 0);
        }
      };
      await Promise.all(Array.from({ length: 64 }, write));
      await store.runUntilIdle();
      await alarms;
      expect(store.lsm.internals.stalls).toBeGreaterThan(0);
      expect(store.lsm.internals.state.levels.length).toBeGreaterThan(2);
      expect(longestWait).toBeLessThan(10);
      expect([...results]).toEqual(["written"]);
      expect(mostTables).toBeLessThan(16);
    },
  ));
