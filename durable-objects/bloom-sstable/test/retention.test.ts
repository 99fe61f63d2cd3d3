import { expect, it } from "vitest";
import { nodeSql } from "../../../local/testing/stores/node-sql.ts";
import { PROBE_VERSION } from "../../../shared/protocols/records/write-conditions.ts";
import type { Precondition } from "../../../shared/protocols/records/write-types.ts";
import { CALLER_OPS_MAX } from "../write/idempotency-cache.ts";
import { TestStore } from "./store.ts";

const GROUP_SIZE = 500;
const GROUP_INTERVAL_MS = 500;
const DEADLINE_MS = 2_000;

it("a busy store never claims to remember an evicted write, even after an interrupted flush between two restarts", {
  tags: ["exhaustive"],
}, async () => {
  let nowMs = 1_000_000;
  let store = new TestStore({ sql: nodeSql(), clock: () => nowMs });
  const arrivalsMs: number[] = [];
  const send = (id: string, condition: Precondition) => {
    const op = { id, body: "b", nonce: `.${nowMs}` };
    return store.lsm.write({
      key: "k",
      content: null,
      op,
      condition,
      expiresAtMs: nowMs + DEADLINE_MS,
    });
  };
  async function writeGroups(count: number) {
    for (let group = 0; group < count; group += 1) {
      nowMs += GROUP_INTERVAL_MS;
      arrivalsMs.push(nowMs);
      const write = (_: unknown, index: number) => send(`${nowMs}-${index}`, { kind: "none" });
      await Promise.all(Array.from({ length: GROUP_SIZE }, write));
    }
  }
  /** Probes for one write of each group, and returns how many of them were evicted. */
  async function countEvicted() {
    let evicted = 0;
    for (const arrivalMs of arrivalsMs) {
      const result = await send(`${arrivalMs}-${GROUP_SIZE - 1}`, {
        kind: "version",
        version: PROBE_VERSION,
      });
      if (result.kind !== "refused") continue;
      evicted += 1;
      expect(result.remembersMs).toBeLessThan(nowMs - arrivalMs);
      expect(result.remembersMs).toBeGreaterThan(15_000);
    }
    return evicted;
  }

  await writeGroups(CALLER_OPS_MAX / GROUP_SIZE);
  await store.lsm.flush();

  // The object is reset when its next flush has copied the older half of the results again.
  const countRows = () => store.sql.all("SELECT 1 FROM ops").length;
  const resetAtRows = 1.5 * countRows();
  store = store.restarted({
    async sleep() {
      if (countRows() >= resetAtRows) await new Promise(() => {});
    },
  });
  await store.put("other", "1");
  void store.lsm.flush();
  await expect.poll(countRows).toBe(resetAtRows);

  store = store.restarted({ sleep: async () => {} });
  await writeGroups(22);
  expect(await countEvicted()).toBe(22);
  await store.lsm.flush();
  store = store.restarted();
  expect(await countEvicted()).toBe(22);
});
