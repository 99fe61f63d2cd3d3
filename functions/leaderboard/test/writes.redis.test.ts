import { expect } from "vitest";
import { describeWrites } from "../../../local/testing/write-contract.ts";
import { readRanks } from "../read-ranking.ts";
import { ALL_TIME, createCalls, withIdempotencyKey } from "./calls.ts";
import { createFixture } from "./fixture.ts";

for (const hasKey of [false, true]) {
  describeWrites(`a submit ${hasKey ? "with" : "without"} an idempotency key`, {
    cost: { roundTrips: 1, requests: 1 },
    async open(link, redis) {
      const fixture = createFixture(link.redis(redis), link);
      const { newBoard, submit } = createCalls(fixture);
      const board = await newBoard({ mode: "increment", tie: "earliest", windows: ["daily"] });
      let members = 0;
      const next = async () => {
        const total = ++members;
        const member = `m${total}`;
        // Each member has a better score than the previous ones.
        const previous = 10 * total;
        await submit(board, [[member, previous]]);
        return {
          async send(deadlineMs: number) {
            const options = { deadlineMs, ...(hasKey ? withIdempotencyKey(member) : {}) };
            expect(await submit(board, [[member, 1]], options)).toMatchObject({
              results: [{ previous, score: previous + 1, rank: 1, total }],
              isReplay: false,
            });
            return "applied" as const;
          },
          async timesApplied() {
            const ranks = await readRanks(fixture.request(), board, ALL_TIME, [member]);
            return ranks.kind === "ranks" ? Number(ranks.entries[0]?.score) - previous : Number.NaN;
          },
        };
      };
      return { next };
    },
  });
}
