import { evictDurableObject, runInDurableObject } from "cloudflare:test";
import { env } from "cloudflare:workers";
import { describe, it, vi } from "vitest";
import { deadlineAfter } from "../../../../shared/kernel/deadline.ts";
import { storeTraffic } from "../../../../shared/kernel/store-calls/store-traffic.ts";
import type { After } from "../../../../shared/kernel/time.ts";
import { createObjectLookup, type ObjectLookup } from "../../../runtime/durable-object-call.ts";
import { streamMonitor } from "../../../runtime/stream-monitors.ts";

/** Not a round number, so that a test can tell this poll's timers from those of other objects. */
const WAIT_MS = 19_873;

/** A topic's monitor, with Worker timers that the test fires manually. */
function stage(objects = createObjectLookup(env)) {
  const topic = crypto.randomUUID();
  const stub = env.STREAM_MONITOR.getByName(`i/t/${topic}`);
  const ends: (() => void)[] = [];
  const after: After = (ms, work) => {
    if (ms === WAIT_MS) ends.push(work);
    return { cancel() {} };
  };
  const scope = {
    traffic: storeTraffic(Date.now),
    deadline: deadlineAfter(Date.now, 60_000),
    after,
  };
  const monitor = streamMonitor(objects, { instance: "i", tenant: "t" }, scope);
  const waiterOf = (waiter: string) => ({ topic, group: "g", waiter });
  return {
    topic,
    stub,
    monitor,
    ends,
    waiterOf,
    /** Resolves when its socket is open. */
    async wait(name: string) {
      const before = ends.length;
      await monitor.register(waiterOf(name), name);
      const wake = monitor.next(waiterOf(name), WAIT_MS, null);
      await vi.waitUntil(() => ends.length > before, 10_000);
      return { wake };
    },
  };
}

describe("a poll that waits", () => {
  it("lets the object hibernate, and is then woken, dismissed or timed out", async ({ expect }) => {
    const { topic, stub, monitor, ends, wait } = stage();
    const [ann, bob, cid] = [await wait("ann"), await wait("bob"), await wait("cid")];
    await evictDurableObject(stub);
    ends[0]?.();
    expect(await ann.wake).toBe("over");
    await monitor.dismiss(topic, "g", "bob");
    expect(await bob.wake).toBe("dismissed");
    await monitor.appended(topic);
    expect(await cid.wake).toBe("look");
  });

  it("leaves no timer in the object, whose time would be billed", async ({ expect }) => {
    const { topic, monitor, wait } = stage();
    // The object runs in the isolate of the test.
    const set = vi.spyOn(globalThis, "setTimeout");
    const { wake } = await wait("ann");
    const delays = set.mock.calls.map(([, ms = 0]) => ms);
    set.mockRestore();
    expect(delays.filter((ms) => ms >= WAIT_MS && ms % 1_000 === WAIT_MS % 1_000)).toEqual([]);
    await monitor.appended(topic);
    await wake;
  });

  it("has to register again when the object restarts", async ({ expect }) => {
    const { stub, wait } = stage();
    const { wake } = await wait("ann");
    await evictDurableObject(stub, { webSockets: "close" });
    expect(await wake).toBe("unknown");
  });

  it("gets no wake-up after its socket has closed", async ({ expect }) => {
    const { stub, wait } = stage();
    const { wake } = await wait("ann");
    await runInDurableObject(stub, (object, state) => {
      for (const socket of state.getWebSockets()) object.webSocketClose(socket);
    });
    expect(await wake).toBe("over");
    expect(await stub.next("g", "ann", WAIT_MS, null)).toBe("unknown");
  });

  it("is woken by an object of an earlier version, which does not accept sockets", async ({
    expect,
  }) => {
    const earlier = () => (name: string) => {
      const stub = env.STREAM_MONITOR.getByName(name);
      const next: typeof stub.next = (...wait) => stub.next(...wait);
      return { next, fetch: () => Promise.reject(new Error("no fetch")) };
    };
    const { stub, monitor, waiterOf } = stage(earlier as ObjectLookup);
    await stub.register("g", "ann");
    const wake = monitor.next(waiterOf("ann"), WAIT_MS, null);
    await stub.appended();
    expect(await wake).toBe("look");
  });
});
