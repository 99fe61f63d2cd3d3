import { exports } from "cloudflare:workers";
import { describe, inject, it, vi } from "vitest";
import {
  LockLost,
  LockRefused,
} from "../../../shared/client/patterns/distributed-lock/lock-errors.ts";
import {
  type LockService,
  withLock,
} from "../../../shared/client/patterns/distributed-lock/with-lock.ts";

const service: LockService = {
  url: "http://x",
  key: inject("apiKey"),
  fetch: (url, init) => exports.default.fetch(url, init),
  clock: () => performance.now(),
  random: Math.random,
};

/** A lease is rightly lost when the machine stalls for most of it, so a short one would test the machine. */
const TTL_MS = 10_000;

const optionsOf = (owner: string, space: string) => ({ space, name: "a", owner, ttlMs: TTL_MS });
const newSpace = () => `w-${crypto.randomUUID()}`;

// These tests run concurrently, because they wait for heartbeats.
describe.concurrent("work under a lock", () => {
  it("is done by one owner at a time, with increasing fencing tokens", async ({ expect }) => {
    const space = newSpace();
    const fences: number[] = [];
    let inside = 0;
    const workers = Array.from({ length: 8 }, (_, worker) =>
      withLock(service, optionsOf(`w${worker}`, space), async ({ fence }) => {
        inside += 1;
        expect(inside).toBe(1);
        await service.fetch("http://x/health/live", {});
        fences.push(fence);
        inside -= 1;
      }),
    );
    await Promise.all(workers);
    expect(fences).toEqual(fences.toSorted((a, b) => a - b));
    expect(new Set(fences).size).toBe(8);
  });

  it("keeps its lock for longer than one lease", async ({ expect }) => {
    const space = newSpace();
    const options = optionsOf("ann", space);
    const isLost = await withLock(service, options, async ({ signal }) => {
      await new Promise((resolve) => setTimeout(resolve, 2 * TTL_MS));
      return signal.aborted;
    });
    expect(isLost).toBe(false);
  });

  it("keeps its lock when a heartbeat hangs, and retries a failed release", async ({ expect }) => {
    const space = newSpace();
    const silent = new Set(["/heartbeat", "/release"]);
    let isRenewed = false;
    const patient: LockService = {
      ...service,
      async fetch(url, init) {
        const [path = ""] = /[/][a-z]+$/.exec(url) ?? [];
        if (!silent.delete(path)) {
          const response = await service.fetch(url, init);
          isRenewed ||= path === "/heartbeat" && response.ok;
          return response;
        }
        if (path === "/release") return Promise.reject(new Error("no connection"));
        return new Promise((_, reject) => {
          init.signal?.addEventListener("abort", () => reject(new Error("aborted")));
        });
      },
    };
    // The hang leaves a third of the lease, which must outlast a stall.
    const options = { ...optionsOf("ann", space), ttlMs: 2.5 * TTL_MS };
    const isLost = await withLock(patient, options, async ({ signal }) => {
      await vi.waitUntil(() => isRenewed || signal.aborted, 6 * TTL_MS);
      return signal.aborted;
    });
    expect([isLost, silent.size]).toEqual([false, 0]);
    const next = await withLock(service, optionsOf("bob", space), async ({ fence }) => fence);
    expect(next).toBeGreaterThan(0);
  });

  it("gets an aborted signal when the lease is lost", async ({ expect }) => {
    const space = newSpace();
    const options = optionsOf("ann", space);
    const running = withLock(service, options, async ({ signal }) => {
      const lost = new Promise((resolve) => signal.addEventListener("abort", resolve));
      const headers = { Authorization: `Bearer ${service.key}` };
      const url = `http://x/distributed-lock/${space}/locks/a`;
      await service.fetch(url, { method: "DELETE", headers });
      await lost;
    });
    await expect(running).rejects.toThrow(LockLost);
  });

  it.for([
    { isForced: false, isTaken: false, expected: "done" },
    { isForced: false, isTaken: true, expected: "done" },
    { isForced: true, isTaken: false, expected: "LockLost" },
    { isForced: true, isTaken: true, expected: "LockLost" },
  ])(
    "ends with $expected if its release arrives twice (forced: $isForced, taken again: $isTaken)",
    async ({ isForced, isTaken, expected }, { expect }) => {
      const space = newSpace();
      const repeating: LockService = {
        ...service,
        async fetch(url, init) {
          if (url.endsWith("/release")) {
            await (await service.fetch(url, init)).text();
            if (isTaken) await withLock(service, optionsOf("bob", space), () => {});
          }
          return await service.fetch(url, init);
        },
      };
      const options = { ...optionsOf("ann", space), ttlMs: 300_000 };
      const running = withLock(repeating, options, async () => {
        const force = { method: "DELETE", headers: { Authorization: `Bearer ${service.key}` } };
        if (isForced) await service.fetch(`http://x/distributed-lock/${space}/locks/a`, force);
        return "done";
      });
      expect(await running.catch((error) => error.name)).toBe(expected);
    },
  );

  it("ends at its maxHoldMs despite heartbeats, and is notified before the next owner starts", async ({
    expect,
  }) => {
    const space = newSpace();
    const notified: unknown[] = [];
    const options = { ...optionsOf("ann", space), maxHoldMs: 1.25 * TTL_MS };
    let next = Promise.resolve();
    const running = withLock(service, options, async ({ signal }) => {
      next = withLock(
        service,
        optionsOf("bob", space),
        async () => void notified.push("bob begins"),
      );
      await new Promise((resolve) => signal.addEventListener("abort", resolve));
      notified.push(signal.reason.message);
      await next;
    });
    await expect(running).rejects.toThrow(LockLost);
    expect(notified).toEqual(["The lock is lost: it was held for maxHoldMs.", "bob begins"]);
  });

  it("does not start when the service rejects the request", async ({ expect }) => {
    const options = { ...optionsOf("ann", newSpace()), ttlMs: 1 };
    await expect(withLock(service, options, async () => {})).rejects.toBeInstanceOf(LockRefused);
  });
});
