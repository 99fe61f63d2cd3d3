import * as fc from "fast-check";
import { describe, it } from "vitest";
import { Ledger } from "../../../durable-objects/metrics/ledger.ts";
import type { Batch } from "../../../shared/protocols/metrics/totals.ts";
import { BATCH_RETENTION_MS, BATCHES_MAX, createDeliveryQueue } from "./delivery.ts";
import { metricsRegistry } from "./registry.ts";

function isolate() {
  const registry = metricsRegistry();
  return { registry, deliver: createDeliveryQueue("isolate-1", registry) };
}

const countOf = (batch: Pick<Batch, "delta"> | null | undefined) =>
  Object.values(batch?.delta ?? {})[0]?.["event:x"] ?? 0;

describe("delivering counts", () => {
  it("numbers batches from 1 and sends nothing when nothing was counted", ({ expect }) => {
    const { registry, deliver } = isolate();
    expect(deliver.next(0)).toBeNull();
    registry.countEvent("a", "x");
    expect(deliver.next(0)).toMatchObject({ source: "isolate-1", sequence: 1, earlier: [] });
    deliver.stored(1);
    expect([deliver.isAllStored, deliver.next(0)]).toEqual([true, null]);
    registry.countEvent("a", "x", 2);
    const second = deliver.next(0);
    expect([second?.sequence, countOf(second)]).toEqual([2, 2]);
  });

  it("resends all unconfirmed batches with the new counts", ({ expect }) => {
    const { registry, deliver } = isolate();
    for (const times of [1, 5, 7]) {
      registry.countEvent("a", "x", times);
      deliver.next(0);
    }
    deliver.stored(1);
    const batch = deliver.next(1);
    expect([batch?.sequence, countOf(batch)]).toEqual([3, 7]);
    expect(batch?.earlier?.map(countOf)).toEqual([5]);
    deliver.stored(0);
    expect(deliver.next(1)).toEqual(batch);
  });

  it("retains a bounded number of batches, and then requires the hub to store them", ({
    expect,
  }) => {
    const { registry, deliver } = isolate();
    const next = () => {
      registry.countEvent("a", "x");
      return deliver.next(0);
    };
    for (let sent = 1; sent < BATCHES_MAX; sent += 1) expect(next()?.canWait).toBe(true);
    expect(next()?.canWait).toBe(false);
    expect(next()?.earlier?.length).toBe(BATCHES_MAX - 1);
    deliver.stored(BATCHES_MAX);
    expect(deliver.isAllStored).toBe(false);
    expect(countOf(deliver.next(0))).toBe(1);
  });

  it("drops a batch that was never stored, and counts it as lost", ({ expect }) => {
    const { registry, deliver } = isolate();
    registry.countEvent("a", "x");
    deliver.next(0);
    expect(deliver.next(BATCH_RETENTION_MS - 1)?.sequence).toBe(1);
    expect(deliver.next(BATCH_RETENTION_MS)).toMatchObject({
      sequence: 2,
      earlier: [],
      delta: { metrics: { "event:batches_lost": 1 } },
    });
  });

  it("is counted exactly once by the hub, whatever is lost, late or sent twice, and whenever the hub restarts", async ({
    expect,
  }) => {
    const step = fc.record({
      counted: fc.nat(3),
      arrives: fc.boolean(),
      arrivesAgainLater: fc.boolean(),
      isAnswered: fc.boolean(),
      hub: fc.constantFrom("goes on", "stores", "restarts"),
    });
    await fc.assert(
      fc.property(fc.array(step), (steps) => {
        const { registry, deliver } = isolate();
        const late: Batch[] = [];
        let [text, counted]: [string | null, number] = [null, 0];
        let hub = new Ledger(text);
        const store = () =>
          hub.store(0, (written) => {
            text = written;
          });
        const total = () => hub.totals["a"]?.["event:x"] ?? 0;
        for (const { counted: times, arrives, arrivesAgainLater, isAnswered, hub: does } of steps) {
          if (times > 0) registry.countEvent("a", "x", times);
          counted += times;
          const batch = deliver.next(0);
          if (batch !== null && arrives) hub.add(batch, 0);
          if (batch !== null && arrivesAgainLater) late.push(batch);
          if (does === "stores") store();
          if (batch !== null && arrives && isAnswered)
            deliver.stored(hub.lastStoredSequence(batch.source));
          if (does === "restarts") hub = new Ledger(text);
          const straggler = late.shift();
          if (straggler !== undefined) hub.add(straggler, 0);
          expect(total()).toBeLessThanOrEqual(counted);
        }
        for (const straggler of late) hub.add(straggler, 0);
        const last = deliver.next(0);
        if (last !== null) hub.add(last, 0);
        expect(total()).toBe(counted);
      }),
    );
  });
});
