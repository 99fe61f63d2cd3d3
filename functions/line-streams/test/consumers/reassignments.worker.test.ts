import { describe, it } from "vitest";
import { call, createConsumedTopic, redis, until } from "./fixture.ts";

const HOUR_MS = 3_600_000;

/** A consumer whose only message has failed, and that sleeps for an hour until the retry. */
async function sleepingConsumer() {
  const consumed = createConsumedTopic({
    retryMs: HOUR_MS,
    visibilityMs: HOUR_MS,
    handle({ deliveries }) {
      if (deliveries === 1) throw new Error("busy");
    },
    onError() {},
  });
  await consumed.topic.send(1);
  await until(async () => (await consumed.stats()).failing === 1);
  await consumed.endAnnouncement();
  await until(async () => ((await consumed.alarm()) ?? 0) > Date.now() + HOUR_MS / 2);
  return { ...consumed, path: `${consumed.name}/groups/g` };
}

describe("a sleeping consumer", () => {
  it("retries at once when its messages are reassigned", async ({ expect }) => {
    const { path, seen } = await sleepingConsumer();
    const { body } = await call("POST", `${path}/reassign`, {
      body: { from: "worker", to: "now" },
    });
    expect(body).toEqual({ moved: 1 });
    await until(() => seen.length === 2);
    expect(seen).toMatchObject([{ deliveries: 1 }, { deliveries: 2 }]);
  });

  it("takes over the messages of a consumer that is removed", async ({ expect }) => {
    const { path, seen, groupKeys, expireDeliveries } = await sleepingConsumer();
    await expireDeliveries();
    await redis("HDEL", groupKeys.group, "quiet");
    await call("POST", `${path}/poll`, { body: { consumer: "script", max: 1, waitMs: 0 } });
    expect((await call("DELETE", `${path}/consumers/script`)).body).toEqual({ transferred: 1 });
    await until(() => seen.length === 2);
    expect(seen).toMatchObject([{ deliveries: 1 }, { deliveries: 3 }]);
  });
});

it("a reassignment fails before a declared group's first message", async ({ expect }) => {
  const { name } = createConsumedTopic();
  const { body } = await call("POST", `${name}/groups/g/reassign`, {
    body: { from: "worker", to: "now" },
  });
  expect(body).toMatchObject({ code: "no_such_group" });
});
