import { expect, it } from "vitest";
import { memorySql } from "../../local/testing/stores/memory-sql.ts";
import { nodeKeys } from "../../shared/protocols/coordinator-ring/redis/node-keys.ts";
import { redisMaintenance } from "../../shared/protocols/coordinator-ring/redis/redis-maintenance.ts";
import { NodeHealthMonitor } from "./node-health.ts";
import { RingRows } from "./ring-rows.ts";

it.for([
  { slow: ["a"], timeoutMs: 300 },
  { slow: ["a", "b"], timeoutMs: 900 },
  { slow: ["a", "b", "c"], timeoutMs: 900 },
])("allows a probe $timeoutMs ms after $slow responded late", ({ slow, timeoutMs }) => {
  const rows = new RingRows(memorySql());
  rows.setMetadata({ assignment: [["a", "b", "c"]] });
  for (const node of slow) rows.saveNode(node, { ...rows.node(node), state: "suspect" });
  const health = new NodeHealthMonitor({
    rows,
    nodes: redisMaintenance({ keysOf: nodeKeys("i"), redisOf: () => expect.unreachable() }),
    clock: () => 0,
    expectedMs: (node) => (slow.includes(node) ? 900 : 5),
  });
  expect(health.timeoutMs()).toBe(timeoutMs);
});
