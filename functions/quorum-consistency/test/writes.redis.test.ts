import { memorySql } from "../../../local/testing/stores/memory-sql.ts";
import { describeWrites, firstWrite } from "../../../local/testing/write-contract.ts";
import { read } from "../../../shared/protocols/quorum-consistency/read.ts";
import { versionOf } from "../../../shared/protocols/quorum-consistency/record.ts";
import { write } from "../../../shared/protocols/quorum-consistency/write.ts";
import { Fixture, NODES } from "./fixture.ts";

const content = { valueBase64: "", contentType: "" };

describeWrites("a write of a key", {
  cost: { roundTrips: 2, requests: 5 },
  preparingRequests: 2,
  async open(link, redis) {
    // The voters have keys of their own, so that one Redis can be all three.
    await redis.command(["FLUSHALL"]);
    const fixture = new Fixture(new Map(NODES.map((id) => [id, link.redis(redis)])), memorySql());
    await fixture.settle();
    fixture.after = link.after;
    const next = async () => {
      const key = crypto.randomUUID();
      const op = { id: key.slice(0, 32), body: "", nonce: "" };
      return firstWrite({
        async put(deadlineMs) {
          const quorum = {
            ...fixture.quorum({ nodeMs: 250 }),
            attempts: link.attempts(deadlineMs),
          };
          return (await write(quorum, key, { content, op, condition: { kind: "none" } })).result;
        },
        version: async () => versionOf((await read(fixture.quorum(), key)).record),
      });
    };
    return { next };
  },
});
