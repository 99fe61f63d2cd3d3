import { setTimeout as sleep } from "node:timers/promises";
import { Redis } from "ioredis";
import { describe, it, onTestFinished } from "vitest";
import { startRedisServer } from "../../testing/stores/redis-server.ts";
import { startReplicationRelay } from "./replication-relay.ts";

/** A primary and its replica with a relay between them, in sync. */
async function laggingPair() {
  let delayMs = 0;
  const primary = await startRedisServer({ args: ["--repl-diskless-sync-delay", "0"] });
  onTestFinished(() => primary.stop());
  const relay = await startReplicationRelay({
    port: 0,
    primary: { host: "127.0.0.1", port: primary.port },
    delayMs: () => delayMs,
  });
  onTestFinished(() => relay.close());
  const replica = await startRedisServer({ args: ["--replicaof", "127.0.0.1", `${relay.port}`] });
  onTestFinished(() => replica.stop());
  const writer = new Redis(primary.port);
  const reader = new Redis(replica.port);
  onTestFinished(() => writer.disconnect());
  onTestFinished(() => reader.disconnect());
  await writer.set("seed", "planted");
  const sees = async (key: string, value: string) => {
    while ((await reader.get(key)) !== value) await sleep(2);
    return performance.now();
  };
  await sees("seed", "planted");
  // That write came with the snapshot. The primary streams later writes once the replica has acknowledged it, up to a
  // second later.
  await writer.set("live", "yes");
  await sees("live", "yes");
  return {
    primary,
    writer,
    reader,
    sees,
    lag: (ms: number) => {
      delayMs = ms;
    },
  };
}

describe("startReplicationRelay", () => {
  it("replicates without delay when there is none", async ({ expect }) => {
    const { writer, sees } = await laggingPair();
    // Retry until the machine is quiet for a moment.
    for (let n = 0, tookMs = 500; tookMs >= 500; n += 1) {
      const wroteMs = performance.now();
      await writer.set("k", `${n}`);
      tookMs = (await sees("k", `${n}`)) - wroteMs;
      expect(n).toBeLessThan(10);
    }
  });

  it("keeps the replica behind by the delay", async ({ expect }) => {
    const { writer, reader, sees, lag } = await laggingPair();
    await writer.set("k", "old");
    await sees("k", "old");
    lag(60_000);
    const wroteMs = performance.now();
    await writer.set("k", "new");
    expect(await reader.get("k")).toBe("old");
    lag(400);
    expect((await sees("k", "new")) - wroteMs).toBeGreaterThanOrEqual(399);
  });

  it("preserves the order of writes while the lag changes", async ({ expect }) => {
    const { writer, reader, sees, lag } = await laggingPair();
    for (let n = 1; n <= 300; n += 1) {
      lag(n % 3 === 0 ? 30 : 0);
      await writer.rpush("list", n);
    }
    await writer.set("done", "1");
    await sees("done", "1");
    expect(await reader.lrange("list", 0, -1)).toEqual(
      Array.from({ length: 300 }, (_, index) => String(index + 1)),
    );
  });

  it("catches up at once when the lag ends", async ({ expect }) => {
    const { writer, reader, sees, lag } = await laggingPair();
    lag(60_000);
    await writer.set("k", "1");
    expect(await reader.get("k")).toBeNull();
    lag(0);
    const endedMs = performance.now();
    expect((await sees("k", "1")) - endedMs).toBeLessThan(30_000);
  });

  it("loses the delayed writes when the primary dies", async ({ expect }) => {
    const { primary, writer, reader, lag } = await laggingPair();
    lag(60_000);
    await writer.set("k", "1");
    await primary.kill();
    lag(0);
    const linkIsUp = async () => (await reader.info("replication")).includes("link_status:up");
    while (await linkIsUp()) await sleep(2);
    expect(await reader.get("k")).toBeNull();
  });
});
