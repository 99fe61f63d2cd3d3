/** The one key in Redis by which a lane's retries and late copies are recognized, and the keys of 0.14.0. */
import { describe, inject, it } from "vitest";
import { ByteWriter } from "../../../../durable-objects/bloom-sstable/table/byte-writer.ts";
import { withChecksum } from "../../../../durable-objects/bloom-sstable/table/checksum.ts";
import { useStarted } from "../../../../local/testing/stores/use-test-stores.ts";
import { messagesTo, numbers, startApp, uniqueName } from "./fixture.ts";

const HOUR_MS = 3_600_000;
const KINDS = [
  { kind: "plain", delayMs: 0 },
  { kind: "delayed", delayMs: 1_000 * HOUR_MS },
];

const app = useStarted(
  async () => {
    const started = await startApp({ redis: inject("redis") });
    // No send expires by Redis's clock, so only its turn can stop a late copy.
    await started.control("pass", 10 * HOUR_MS);
    return started;
  },
  (started) => started.stop(),
);

async function redis<Result>(...command: string[]): Promise<Result> {
  const { url, token } = inject("redis");
  const headers = { Authorization: `Bearer ${token}` };
  const response = await fetch(url, { method: "POST", headers, body: JSON.stringify(command) });
  return ((await response.json()) as { result: Result }).result;
}

function openLane(delayMs: number) {
  const [store, topic] = [app.openStore(), uniqueName()];
  const to = store.kv.topic(topic);
  return {
    store,
    topic,
    send: (...payloads: unknown[]) =>
      store.send(messagesTo(topic, payloads).map((message) => ({ ...message, delayMs }))),
    arrived: async () =>
      delayMs === 0
        ? await store.payloads(topic)
        : (await to.delayed()).messages.map(({ payload }) => payload).sort(),
    keys: () => redis<string[]>("KEYS", `*${topic}*:operation:*outbox-*`),
  };
}

/** Returns a function that delivers the latest send's request to Redis again, and returns the reply. */
async function copyLastSend() {
  const { url, headers, body } = await app.control<{
    url: string;
    headers: [string, string][];
    body: string;
  }>("lastSend");
  const plain = headers.filter(([name]) => name !== "upstash-encoding");
  return async () => await (await fetch(url, { method: "POST", headers: plain, body })).text();
}

describe.for(KINDS)("a lane of $kind messages", ({ delayMs }) => {
  it("keeps one key in Redis, for a day", async ({ expect }) => {
    const { send, arrived, keys } = openLane(delayMs);
    for (const payload of numbers(5)) await send(payload);
    expect(await arrived()).toEqual(numbers(5));
    const [key = "", ...others] = await keys();
    expect(others).toEqual([]);
    const ttlMs = (await redis<number>("PEXPIRETIME", key)) - (await app.control<number>("now"));
    expect(Math.round(ttlMs / HOUR_MS)).toBe(24);
  });

  it("recognizes a retry after a lost response and a crash", async ({ expect }) => {
    const { store, topic, send, arrived } = openLane(delayMs);
    await send(0);
    await app.control("failSends", topic, "lost");
    await send(1, 2);
    await send(3);
    await store.crash();
    await app.control("failSends", topic, null);
    await store.ringAll();
    expect(await arrived()).toEqual(numbers(4));
  });

  it.for(["stands still", "is set back", "is behind after a crash"])(
    "rejects a late copy of an older send while the clock %s",
    async (clock, { expect, onTestFinished }) => {
      const { store, send, arrived } = openLane(delayMs);
      await send(0);
      onTestFinished(() => app.control("stopClock", false));
      await app.control("stopClock", clock === "stands still");
      await send(1);
      const deliverCopy = await copyLastSend();
      if (clock !== "stands still") await app.control("pass", -HOUR_MS);
      if (clock === "is behind after a crash") await store.crash();
      await send(2);
      await app.control("stopClock", false);
      await store.ringAll();
      expect(await deliverCopy()).toContain("superseded");
      expect(await arrived()).toEqual(numbers(3));
    },
  );

  it.for(["its commit", "Redis"])(
    "rejects a copy that the next instance has overtaken, if its turn came from %s",
    async (source, { expect }) => {
      const { store, topic, send, arrived } = openLane(delayMs);
      await send(0);
      await app.control("pass", source === "Redis" ? -HOUR_MS : 60_000);
      await app.control("failSends", topic, "hold-after");
      if (source === "its commit") await app.control("failRedis", { rejects: 1e9 });
      await send(1);
      // Redis has now superseded or never seen the first attempt, and sees no further one.
      await app.control("failRedis", { rejects: 1e9 });
      await app.takeLog();
      await app.control("failSends", topic, null);
      await expect.poll(app.takeLog).toContain("will retry");
      await store.ring();
      const deliverCopy = await copyLastSend();
      await store.crash();
      await app.control("failRedis", {});
      expect(await arrived()).toEqual([0]);
      await app.control("pass", -30_000);
      await send(2);
      await store.ringAll();
      expect(await arrived()).toEqual(numbers(3));
      expect(await deliverCopy()).toContain("superseded");
      expect(await arrived()).toEqual(numbers(3));
    },
  );

  it("recognizes a send that 0.14.0 began", async ({ expect }) => {
    const { store, topic, send, arrived, keys } = openLane(delayMs);
    await send(0);
    const lane = `${store.instance}/main/${topic}/${delayMs === 0 ? "" : "delayed"}`;
    const deliverAt = delayMs === 0 ? undefined : Date.now() + delayMs;
    // That release has stored a group of two, and sent it, but has lost the response. The third message waits.
    for (const position of [1, 2, 3]) {
      const envelope = [lane, position, `id${position}`, "k", deliverAt ?? null];
      const writer = new ByteWriter(256);
      writer.bytes(new TextEncoder().encode(`${JSON.stringify(envelope)}\n${position}`));
      const message = Buffer.from(withChecksum(writer)).toString("hex");
      const row = `CAST('${lane}' AS BLOB), ${position}, ${position - 1}, ${position}, 1, 2, NULL, x'${message}'`;
      expect(await store.sql(`INSERT INTO outbox VALUES (${row})`)).toEqual([]);
    }
    const sent = [1, 2].map((payload) => ({ payload, key: "k", ...(deliverAt && { deliverAt }) }));
    await store.kv.topic(topic).sendAll(sent, { idempotencyKey: "outbox-id1-2" });
    await store.crash();
    await store.ringAll();
    await send(4);
    expect(await arrived()).toEqual(numbers(5));
    expect(await keys()).toHaveLength(3);
  });
});
