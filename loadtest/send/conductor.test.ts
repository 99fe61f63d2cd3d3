import { describe, it, onTestFinished } from "vitest";
import type { Order, Over, SendOrder } from "../protocol/orders.ts";
import { indexesOf } from "../protocol/orders.ts";
import { type Conductor, type OrderedLoad, startConductor } from "./conductor.ts";

const LOAD: OrderedLoad = { callers: 1, requests: null, forMs: null, perSecond: null };

async function conductor(): Promise<Conductor> {
  const started = await startConductor();
  onTestFinished(() => started.close());
  return started;
}

const next = async ({ url }: Conductor, user: number, sent = 0): Promise<Order> =>
  (await (await fetch(`${url}/next?user=${user}&sent=${sent}`)).json()) as Order;

const over = async ({ url }: Conductor): Promise<Over> =>
  (await (await fetch(`${url}/over`)).json()) as Over;

/** The order of a user who is sure to get one. */
async function sendOrder(order: Promise<Order>): Promise<SendOrder> {
  const got = await order;
  if (got.kind !== "send") throw new Error("there is no order");
  return got;
}

describe("the conductor", () => {
  it("shares the requests of a load among its callers; the others wait", async ({ expect }) => {
    const lab = await conductor();
    const orders = [1, 2, 3].map((user) => next(lab, user));
    await lab.ready(3);
    const load = lab.carryOut({ ...LOAD, callers: 2, requests: 5 });
    const [first, second] = await Promise.all(orders.slice(0, 2).map(sendOrder));
    expect([first, second]).toMatchObject([
      { first: 0, step: 2, count: 3, pace: null },
      { first: 1, step: 2, count: 2, pace: null },
    ]);
    void next(lab, 1, 3);
    void next(lab, 2, 2);
    expect(await load).toMatchObject({ first: 0, end: 5, count: 5, planned: null });
    lab.end(false);
    expect(await orders[2]).toEqual({ kind: "end" });
  });

  it("never gives out a number twice, however unequally the callers were served", async ({
    expect,
  }) => {
    const lab = await conductor();
    const waiting = [next(lab, 1), next(lab, 2)];
    const timed = lab.carryOut({ ...LOAD, callers: 2, forMs: 1_000 });
    await Promise.all(waiting);
    const again = [next(lab, 1, 7), next(lab, 2, 2)];
    expect(await timed).toMatchObject({ first: 0, end: 13, count: 9 });
    const counted = lab.carryOut({ ...LOAD, callers: 2, requests: 4 });
    await Promise.all(again);
    const last = [next(lab, 1, 2), next(lab, 2, 2)];
    expect(await counted).toMatchObject({ first: 13, end: 17, count: 4 });
    const { sent, isStopped } = await over(lab);
    expect(isStopped).toBe(false);
    const indexes = indexesOf(sent);
    expect(indexes).toHaveLength(13);
    expect(new Set(indexes).size).toBe(13);
    lab.end(false);
    await Promise.all(last);
  });

  it("plans the requests of a constant rate evenly over all callers", async ({ expect }) => {
    const lab = await conductor();
    const waiting = [next(lab, 1), next(lab, 2)];
    void lab.carryOut({ ...LOAD, callers: 2, forMs: 1_000, perSecond: 10 });
    const [first, second] = await Promise.all(waiting.map(sendOrder));
    expect(first).toMatchObject({ count: 5, pace: { everyMs: 200 } });
    expect((second?.pace?.startMs ?? 0) - (first?.pace?.startMs ?? 0)).toBe(100);
  });

  it("tells whoever waits that k6 has ended, and the verification that the run was stopped", async ({
    expect,
  }) => {
    const lab = await conductor();
    const waiting = next(lab, 1);
    const load = lab.carryOut({ ...LOAD, requests: 5 });
    await waiting;
    lab.end(true);
    expect(await over(lab)).toEqual({ isStopped: true, keepsData: false, sent: [] });
    lab.abandon(new Error("k6 has ended"));
    await expect(load).rejects.toThrow("k6 has ended");
    await expect(lab.ready(1)).rejects.toThrow("k6 has ended");
  });

  it("answers nobody who does not know its path", async ({ expect }) => {
    const lab = await conductor();
    const { origin } = new URL(lab.url);
    expect((await fetch(`${origin}/next?user=1&sent=0`)).status).toBe(404);
  });
});
