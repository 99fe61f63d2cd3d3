import { RingRows } from "../../../durable-objects/coordinator-ring/ring-rows.ts";
import { memorySql } from "../../../local/testing/stores/memory-sql.ts";
import { describeWrites, firstWrite } from "../../../local/testing/write-contract.ts";
import { RingFixture } from "./fixture.ts";

const content = { valueBase64: "", contentType: "" };

describeWrites("a write of a key", {
  cost: { roundTrips: 2, requests: 3 },
  async open(link, redis) {
    const fixture = new RingFixture(link.redis(redis), () => new RingRows(memorySql()));
    await fixture.settle();
    const worker = fixture.worker();
    worker.attempts = (deadlineMs) => link.attempts(deadlineMs);
    // The writer avoids a leader that has failed, and would not see a record that only the leader has.
    const reader = fixture.worker();
    const next = async () => {
      const key = crypto.randomUUID();
      const op = { id: key.slice(0, 32), body: "", nonce: "" };
      return firstWrite({
        put: (deadlineMs) =>
          worker.send({ key, content, op, condition: { kind: "none" } }, deadlineMs),
        version: async () => (await reader.get(key))?.version ?? null,
      });
    };
    return { next };
  },
});
