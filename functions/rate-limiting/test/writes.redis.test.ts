import { expect } from "vitest";
import { describeWrites } from "../../../local/testing/write-contract.ts";
import { readPolicy } from "../policies.ts";
import { readUsage } from "../usage.ts";
import { createCalls } from "./calls.ts";
import { createFixture, MONTH_MS } from "./fixture.ts";
import { TestObjects } from "./stores/both-stores.ts";

const LIMIT = 10;

// A check is not among these writes: it has no operation ID, and is never retried.
for (const objects of [undefined, new TestObjects()]) {
  describeWrites(`a settlement (${objects ? "objects" : "Redis"})`, {
    cost: { roundTrips: 1, requests: 1 },
    async open(link, redis) {
      const fixture = createFixture(link.redis(redis), {
        ...link,
        carry: link.carry.bind(link),
        objects,
      });
      const { newPolicy, settle } = createCalls(fixture);
      const name = await newPolicy({ limit: LIMIT, windowMs: MONTH_MS });
      const policy = await readPolicy(fixture.request(), name);
      if (policy === null) throw new Error("no policy");
      const next = async () => {
        const key = crypto.randomUUID();
        return {
          async send(deadlineMs: number) {
            const settled = await settle(name, 1, { key, deadlineMs });
            expect(settled).toMatchObject({ isReplay: false, facts: { remaining: LIMIT - 1 } });
            return "applied" as const;
          },
          timesApplied: async () =>
            LIMIT - (await readUsage(fixture.request(), policy, key)).remaining,
        };
      };
      const setFull = async (isFull: boolean) => Object.assign(objects ?? {}, { isFull });
      return { next, ...(objects && { setFull }) };
    },
  });
}
