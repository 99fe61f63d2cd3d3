import { beforeEach, describe, inject, it } from "vitest";
import { withStoreClock } from "../../../../local/testing/stores/store-clock.ts";
import { callerOperationId } from "../../../../shared/kernel/idempotency.ts";
import { cancel, type NewMessage, produce } from "../../produce.ts";
import { type Calls, createCalls, payloadsOf } from "../calls.ts";
import { createFixture, type Fixture } from "../fixture.ts";

const MINUTE_MS = 60_000;
const HOUR_MS = 3_600_000;
const MISMATCH = { kind: "idempotency_mismatch" };

let fixture: Fixture;
let calls: Calls;
let topic: string;
let aheadMs = 0;
const clock = () => Date.now() + aheadMs;

beforeEach(async () => {
  aheadMs = 0;
  fixture = createFixture(inject("redis"), {
    wrap: (port) => withStoreClock(port, () => aheadMs),
    clock,
  });
  calls = createCalls(fixture);
  topic = await calls.newTopic();
  await calls.newGroup(topic, { visibilityMs: HOUR_MS });
});

function send(times: readonly Partial<NewMessage>[], key = "once") {
  const messages = times.map((time, which) => ({ key: null, payload: `"m${which}"`, ...time }));
  return produce(fixture.request(), topic, messages, key);
}

async function takeAfter(ms: number): Promise<string[]> {
  aheadMs += ms;
  return payloadsOf(await calls.take(topic));
}

describe("the retry of a delayed send", () => {
  it.for(["once", "kv-minute-once"])(
    "is recognised when its delays have shrunk, down to 0, with the key %s",
    async (key, { expect }) => {
      const first = await send([{ delayMs: 5_000 }, { delayMs: 40_000 }], key);
      const replay = { ...first, isReplay: true };
      aheadMs += 10_000;
      expect(await send([{ delayMs: 0 }, { delayMs: 30_000 }], key)).toEqual(replay);
      aheadMs += 35_000;
      expect(await send([{ delayMs: 0 }, { delayMs: 0 }], key)).toEqual(replay);
      expect(await takeAfter(0)).toEqual(["m0", "m1"]);
    },
  );

  it("is distinguished from a send with a different time or payload", async ({ expect }) => {
    await send([{ delayMs: HOUR_MS }]);
    for (const delayMs of [2 * HOUR_MS, HOUR_MS / 2, 0]) {
      expect(await send([{ delayMs }])).toEqual(MISMATCH);
    }
    expect(await send([{ delayMs: HOUR_MS - 1, payload: "1" }])).toEqual(MISMATCH);
    expect(await send([{ delayMs: HOUR_MS - 1 }, { delayMs: HOUR_MS }])).toEqual(MISMATCH);
  });

  it("is rejected once the send was cancelled", async ({ expect }) => {
    await send([{ delayMs: HOUR_MS }]);
    await cancel(fixture.request(), topic, "once");
    expect(await send([{ delayMs: HOUR_MS - 500 }])).toEqual({ kind: "already_cancelled" });
  });

  it("is recognised if an earlier release made the first send", async ({ expect }) => {
    const first = await send([{ delayMs: HOUR_MS }]);
    const redis = fixture.inspect();
    const key = fixture.keys(topic).operation(callerOperationId("messages", "once"));
    const positions = String(await redis.command(["GET", key]))
      .split(" ")
      .slice(2)
      .join(" ");
    const released = `e50adb29421162e6cdb2c18359052bac delayed:3600000:Vq3fJ0c1uYk8Zp2sLw9xTg ${positions}`;
    await redis.command(["SET", key, released, "KEEPTTL"]);
    aheadMs += MINUTE_MS;
    for (const delayMs of [HOUR_MS, HOUR_MS - MINUTE_MS]) {
      expect(await send([{ delayMs }])).toEqual({ ...first, isReplay: true });
    }
  });
});

describe("`deliverAt`", () => {
  it("is the due time, and a retry is a replay even after it", async ({ expect }) => {
    const deliverAtMs = clock() + HOUR_MS;
    const first = await send([{ deliverAtMs }]);
    expect(first).toMatchObject({ positions: [{ streamId: `${deliverAtMs}-1` }] });
    expect(await send([{ deliverAtMs: deliverAtMs + 1 }])).toEqual(MISMATCH);
    expect(await takeAfter(HOUR_MS - MINUTE_MS)).toEqual([]);
    expect(await takeAfter(2 * MINUTE_MS)).toEqual(["m0"]);
    expect(await send([{ deliverAtMs }])).toEqual({ ...first, isReplay: true });
    expect(await takeAfter(0)).toEqual([]);
  });

  it("means now if it has passed", async ({ expect }) => {
    await send([{ deliverAtMs: clock() - HOUR_MS }]);
    expect(await takeAfter(0)).toEqual(["m0"]);
  });

  it("can be cancelled for as long as the message waits", async ({ expect }) => {
    await send([{ deliverAtMs: clock() + 72 * HOUR_MS }]);
    const key = fixture.keys(topic).operation(callerOperationId("messages", "once"));
    expect(await fixture.inspect().command(["PTTL", key])).toBeGreaterThan(95 * HOUR_MS);
    expect(await cancel(fixture.request(), topic, "once")).toMatchObject({ cancelled: 1 });
  });
});
