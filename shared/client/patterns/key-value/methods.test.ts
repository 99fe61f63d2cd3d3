import { afterEach, beforeEach, describe, it, vi } from "vitest";
import type { Service } from "../../call/call.ts";
import { createValues } from "./methods.ts";

beforeEach(() => void vi.useFakeTimers().setTimerTickMode("nextTimerAsync"));
afterEach(() => void vi.useRealTimers());

/** A service that records its requests. Its clock stands still, so that no group closes early. */
function recordingService() {
  const requests: string[] = [];
  const service: Service = {
    url: "http://x",
    key: "key",
    deadlineMs: 10_000,
    clock: () => 0,
    random: () => 0,
    async perform({ method, url }) {
      const { search } = new URL(url);
      requests.push(method + search);
      if (method === "PUT") return {};
      return { error: { code: "not_found", status: 404, retryable: false, detail: "" } };
    },
    fetch,
  };
  return { service, requests };
}

interface Difference {
  readonly service?: Partial<Service>;
  readonly options?: object;
  readonly both?: object;
}

async function writesOfTwoUpdates({ service: other, options, both }: Difference) {
  const { service, requests } = recordingService();
  const keysOf = (own: Service) => createValues(own, "/sharding-replica/keys/{key}");
  await Promise.all([
    keysOf(service).update("a", () => 1, both),
    keysOf({ ...service, ...other }).update("a", () => 2, options ?? both),
  ]);
  return requests.filter((request) => request.startsWith("PUT")).length;
}

describe("`update`", () => {
  it("shares a write between two clients with equal options", async ({ expect }) => {
    expect(await writesOfTwoUpdates({ both: { ttlMs: 5 } })).toBe(1);
    expect(await writesOfTwoUpdates({ options: { signal: new AbortController().signal } })).toBe(1);
  });

  it.for(
    Object.entries<Difference>({
      "another env": { service: { env: {} } },
      "another API key": { service: { key: "other" } },
      "another service binding": { service: { fetch: (url) => fetch(url) } },
      "another TTL": { options: { ttlMs: 5 } },
      "another keepTtl": { options: { keepTtl: false } },
      "another replica": { options: { read: "any" } },
      "another deadline": { options: { deadlineMs: 5_000 } },
      "a lock": { both: { held: { proof: "main/a/1" } } },
      "an idempotency key": { both: { idempotencyKey: "kv-minute-a" } },
      "a TTL that has passed": { both: { ttlMs: 0 } },
    }),
  )("shares no write with %s", async ([, difference], { expect }) => {
    expect(await writesOfTwoUpdates(difference)).toBe(2);
  });

  it("retries a resent write after contention, under the same idempotency key", async ({
    expect,
  }) => {
    const failures = [
      { code: "subrequests", status: 503, outcome: "unknown" },
      { code: "contended", status: 409, outcome: "not_applied" },
    ] as const;
    const sent: unknown[] = [];
    const service: Service = {
      ...recordingService().service,
      isFinal: ({ code }) => code === "subrequests",
      async perform({ method, idempotencyKey }) {
        if (method === "GET")
          return { error: { code: "not_found", status: 404, retryable: false, detail: "" } };
        const failure = failures[sent.push(idempotencyKey) - 1];
        return failure ? { error: { ...failure, retryable: true, detail: "" } } : {};
      },
    };
    const keys = createValues(service, "/quorum-consistency/keys/{key}");
    const updates = [1, 2].map((n) => keys.update("a", () => n).catch(({ outcome }) => outcome));
    expect(await Promise.all(updates)).toEqual([1, "unknown"]);
    expect(sent).toEqual(Array(3).fill(`${sent[0]}`));
  });

  it("outlives its request", async ({ expect }) => {
    const keepAlive = vi.fn((work) => work);
    const service = { ...recordingService().service, keepAlive };
    await createValues(service, "/sharding-replica/keys/{key}").update("a", () => 7);
    expect(keepAlive).toHaveResolvedWith(7);
  });
});
