import { it, onTestFinished, vi } from "vitest";
import { memorySql } from "../../../local/testing/stores/memory-sql.ts";
import { startReplicatedShards } from "../../../local/testing/stores/replicated-shards.ts";
import { readReplicaLags } from "../shard-states.ts";
import { createFixture } from "./fixture.ts";

it("monitoring calls each database once for the lags, and skips shards without replicas", async ({
  expect,
}) => {
  const pairs = await startReplicatedShards(["a", "b"]);
  onTestFinished(() => pairs.stop());
  const redisNamed = vi.fn(pairs.redisNamed);
  const shards = pairs.shards.map((shard) =>
    shard.id === "a" ? shard : { ...shard, replicas: [] },
  );
  const worker = createFixture({ sql: memorySql(), shards, redisNamed }).isolate();
  const map = await worker.request().fetchMap();
  const readLags = () => {
    redisNamed.mockClear();
    return readReplicaLags(worker.request(), map);
  };
  await expect.poll(readLags, { timeout: 30_000 }).toEqual([{ database: "a/replica", lagMs: 0 }]);
  expect(redisNamed.mock.calls.flat()).toEqual(["a/primary", "a/replica"]);
});
