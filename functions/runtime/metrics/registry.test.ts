import { describe, it } from "vitest";
import { COUNTERS_MAX, SUBJECTS_MAX } from "../../../shared/protocols/metrics/totals.ts";
import { type CountedReply, metricsRegistry } from "./registry.ts";

const REPLY: CountedReply = { status: 200, code: null, durationMs: 4, trips: 1, requests: 2 };

describe("counting in an isolate", () => {
  it("counts status, code, latency, trips and requests by operation", ({ expect }) => {
    const metrics = metricsRegistry();
    metrics.countReply("a.get", REPLY);
    metrics.countReply("a.get", {
      ...REPLY,
      status: 503,
      code: "redis_unavailable",
      durationMs: 0.4,
    });
    metrics.countReply("b.put", { ...REPLY, durationMs: 20_000, trips: 0, requests: 0 });
    expect(metrics.drain()).toEqual({
      "a.get": {
        "status:200": 1,
        "status:503": 1,
        "code:redis_unavailable": 1,
        "le:0.0005": 1,
        "le:0.005": 1,
        durationMs: 4.4,
        trips: 2,
        requests: 4,
      },
      "b.put": { "status:200": 1, "le:+Inf": 1, durationMs: 20_000, trips: 0, requests: 0 },
    });
  });

  it("counts a latency that equals a bound in the bucket of that bound", ({ expect }) => {
    const metrics = metricsRegistry();
    metrics.countReply("a.get", { ...REPLY, durationMs: 5 });
    metrics.countReply("a.get", { ...REPLY, durationMs: 5.01 });
    expect(metrics.drain()).toMatchObject({ "a.get": { "le:0.005": 1, "le:0.0075": 1 } });
  });

  it("counts background work and events beside replies", ({ expect }) => {
    const metrics = metricsRegistry();
    metrics.countBackground("a.drain", "done", 3);
    metrics.countBackground("a.drain", "failed", 1);
    metrics.countEvent("a", "hits");
    metrics.countEvent("a", "hits", 4);
    expect(metrics.drain()).toEqual({
      "a.drain": { "background:done": 1, "background:failed": 1, backgroundRequests: 4 },
      a: { "event:hits": 5 },
    });
  });

  it("gives each count to the delivery once", ({ expect }) => {
    const metrics = metricsRegistry();
    metrics.countReply("a.get", REPLY);
    expect(metrics.drain()).not.toBeNull();
    expect(metrics.drain()).toBeNull();
  });

  it("limits the number of series without losing a count", ({ expect }) => {
    const metrics = metricsRegistry();
    for (let i = 0; i < SUBJECTS_MAX + 10; i += 1) metrics.countReply(`op.${i}`, REPLY);
    for (let i = 0; i < COUNTERS_MAX + 50; i += 1) metrics.countEvent("op.1", `e${i}`);
    const delta = new Map(Object.entries(metrics.drain() ?? {}));
    expect(delta.size).toBeLessThanOrEqual(SUBJECTS_MAX + 1);
    expect(delta.get("other")).toMatchObject({ "status:200": 10 });
    const one = delta.get("op.1") ?? {};
    expect(Object.keys(one).length).toBeLessThanOrEqual(COUNTERS_MAX + 1);
    expect(one).toMatchObject({ "status:200": 1, trips: 1, requests: 2, durationMs: 4 });
  });
});

it("keeps the first and the last due time of a topic's delayed sends", ({ expect }) => {
  const registry = metricsRegistry();
  for (const ms of [1, 3, 2])
    registry.note({ kind: "delayed", of: "main/a", dueAtMs: ms, lastDueAtMs: ms });
  expect(registry.drainSigns()).toMatchObject([{ dueAtMs: 1, lastDueAtMs: 3 }]);
});

it.for([
  { tenants: 1, polls: 1_000 },
  { tenants: 5_000, polls: 2_000 },
])(
  "keeps a send beside the polls of $tenants tenants, and reports what it drops",
  (one, { expect }) => {
    const registry = metricsRegistry();
    const poll = { kind: "read", group: "mails", atMs: 1, silentMs: 0, isBusy: false } as const;
    const send = { kind: "sent", of: "shop/orders", atMs: 2 } as const;
    for (const _ of ["first delivery", "second delivery"]) {
      for (let n = 0; n < 5_000; n += 1) registry.note({ ...poll, of: `t${n % one.tenants}/${n}` });
      registry.note(send);
      expect(registry.drainSigns().slice(one.polls)).toEqual([
        send,
        { kind: "dropped", of: expect.stringMatching(/\/4999$/) },
      ]);
    }
    expect(registry.drainSigns()).toEqual([]);
  },
);

it("keeps a new dead letter beside any number of routine signals", ({ expect }) => {
  const registry = metricsRegistry();
  const routine = { kind: "dead_letters", of: "shop/orders", group: "mails" } as const;
  for (let n = 0; n < 5_000; n += 1) registry.note({ ...routine, of: `t${n}/orders` });
  registry.note({ ...routine, newLetter: "certain" });
  registry.note(routine);
  expect(registry.drainSigns()).toContainEqual({ ...routine, newLetter: "certain" });
});

describe("the signals of outboxes", () => {
  it("are kept for each lane, so that one that sends does not hide one that is stalled", ({
    expect,
  }) => {
    const registry = metricsRegistry();
    const stalled = { kind: "outbox", of: "main/orders", laneId: "a", isStalled: true } as const;
    const sending = { ...stalled, laneId: "b", isStalled: false };
    registry.note(stalled);
    registry.note(sending);
    expect(registry.drainSigns()).toEqual([stalled, sending]);
  });
});
