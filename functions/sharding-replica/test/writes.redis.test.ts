import { memorySql } from "../../../local/testing/stores/memory-sql.ts";
import { describeWrites, firstWrite } from "../../../local/testing/write-contract.ts";
import { createFixture, newSession } from "./fixture.ts";

const shards = ["a", "b"].map((id) => ({ id, primary: "main", replicas: [] }));

describeWrites("a write of a key", {
  cost: { roundTrips: 1, requests: 1 },
  async open(link, redis) {
    const worker = createFixture({
      sql: memorySql(),
      shards,
      redisNamed: () => link.redis(redis),
      directoryRedis: () => redis,
      workerClock: link.clock,
      sleep: link.sleep,
    }).isolate();
    const next = async () => {
      const key = crypto.randomUUID();
      return firstWrite({
        async put(deadlineMs) {
          const result = await worker.put(newSession(), key, "1", { deadlineMs });
          if (result.kind === "failed") throw result.error;
          return result.kind === "decided" ? result.written : result.outcome;
        },
        async version() {
          const read = await worker.get(newSession(), key, "primary");
          if (read.kind !== "read") throw new Error(read.kind);
          return read.found?.version ?? null;
        },
      });
    };
    return { next };
  },
});
