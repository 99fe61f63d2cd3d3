import { evictDurableObject, runInDurableObject } from "cloudflare:test";
import { env } from "cloudflare:workers";
import { describe, it, vi } from "vitest";
import { spyOnLog } from "../../../local/testing/spy-on-log.ts";
import { deadlineAfter } from "../../../shared/kernel/deadline.ts";
import { storeTraffic } from "../../../shared/kernel/store-calls/store-traffic.ts";
import { type After, after } from "../../../shared/kernel/time.ts";
import type { MonitorObject } from "../../../shared/protocols/waiting/monitor.ts";
import { patterns } from "../../library/index.ts";
import { clientOf, newName, TRANSPORTS } from "../../library/test/transports.ts";
import { createObjectLookup } from "../../runtime/durable-object-call.ts";
import { streamMonitor } from "../../runtime/stream-monitors.ts";

const PATTERNS = [
  ["ring", "coordinator-ring"],
  ["quorum", "quorum-consistency"],
  ["shards", "sharding-replica"],
] as const;
type Pattern = (typeof PATTERNS)[number][1];

const kv = clientOf();
const PATIENT = { timeout: 30_000 };
const newKey = () => `watched:${newName()}`;
const monitorOf = (pattern: Pattern) =>
  env.STREAM_MONITOR.getByName(`${env.INSTANCE}/test//${pattern}`);

const socketsOf = (state: DurableObjectState, key: string) =>
  state.getWebSockets().filter((socket) => socket.deserializeAttachment()?.group === key);

const untilWaiting = (pattern: Pattern, key: string, count = 1) =>
  vi.waitUntil(
    () =>
      runInDurableObject(monitorOf(pattern), (_, state) => socketsOf(state, key).length === count),
    PATIENT,
  );

/** Sends one long poll. Without a wake-up, it returns the result of its first read. */
async function wait(
  pattern: Pattern,
  key: string,
  { version = "", waitMs = 20_000, client = kv } = {},
) {
  const { data, error } = await client.request(`GET /${pattern}/keys/{key}/watch`, {
    path: { key },
    query: { waitMs },
    headers: version === "" ? {} : { "If-None-Match": `"${version}"` },
  });
  return error?.code ?? (data?.status === 304 ? "unchanged" : await data?.text());
}

type Calls = Partial<MonitorObject & Pick<Fetcher, "fetch">>;

/** An `env` in which these calls of the monitor are replaced. */
function envWith(replaced: (stub: ReturnType<typeof monitorOf>) => Calls): object {
  const getByName = (name: string) => {
    const stub = env.STREAM_MONITOR.getByName(name);
    const real: Calls = {
      register: (...given) => stub.register(...given),
      fetch: (...given) => stub.fetch(...given),
      done: (...given) => stub.done(...given),
      changed: (keys) => stub.changed(keys),
    };
    return { ...real, ...replaced(stub) };
  };
  return { ...env, STREAM_MONITOR: { getByName } };
}

describe("a wait for a change", () => {
  it.for(PATTERNS)(
    "ends for all waiters on a write, and on a deletion: %s",
    async ([name, pattern], { expect }) => {
      const key = newKey();
      // The first call may have to create the ring.
      await kv[name].get(key, { deadlineMs: 50_000 });
      const waits = [wait(pattern, key), wait(pattern, key)];
      await untilWaiting(pattern, key, 2);
      const { version } = await kv[name].set(key, 1);
      expect(await Promise.all(waits)).toEqual(["1", "1"]);
      const waiting = wait(pattern, key, { version });
      await untilWaiting(pattern, key);
      await kv[name].delete(key);
      expect(await waiting).toBe("not_found");
    },
  );

  it("ends with a write of many keys, also after the monitor has hibernated", async ({
    expect,
  }) => {
    const key = newKey();
    const waiting = wait("sharding-replica", key);
    await untilWaiting("sharding-replica", key);
    await evictDurableObject(monitorOf("sharding-replica"));
    const items = [newName(), key].map((key) => ({
      key,
      valueBase64: btoa("1"),
      contentType: "text/plain",
    }));
    await kv.request("POST /sharding-replica/mset", { body: { items } });
    expect(await waiting).toBe("1");
  });

  it("finds a write between its read and the beginning of the wait", async ({ expect }) => {
    const key = newKey();
    const told = vi.fn();
    const own: object = envWith((stub) => ({
      changed: (keys) => stub.changed(keys).then(told),
      async fetch(...given) {
        await clientOf(own).quorum.set(key, 1);
        await vi.waitUntil(() => told.mock.calls.length > 0, PATIENT);
        return await stub.fetch(...given);
      },
    }));
    expect(await wait("quorum-consistency", key, { client: clientOf(own) })).toBe("1");
  });

  it("ends when the value expires, when its time is over, and at once after a change", async ({
    expect,
  }) => {
    const [key, brief] = [newKey(), newKey()];
    const { version } = await kv.quorum.set(key, 1);
    expect(await wait("quorum-consistency", key, { version, waitMs: 1 })).toBe("unchanged");
    const client = clientOf(envWith(() => ({ fetch: () => expect.unreachable() })));
    expect(await wait("quorum-consistency", key, { version: "old", client })).toBe("1");
    expect(await wait("quorum-consistency", brief, { version, client })).toBe("not_found");
    const expiring = await kv.shards.set(brief, 1, { ttlMs: 500 });
    const ends = await wait("sharding-replica", brief, expiring);
    expect(ends).toBe("not_found");
  });

  it("is rejected for an unwatched key, an excessive wait, or too many waiters", async ({
    expect,
  }) => {
    expect(await wait("quorum-consistency", "flags")).toBe("bad_key");
    expect(await wait("quorum-consistency", newKey(), { waitMs: 50_001 })).toBe("bad_query");
    const client = clientOf(envWith(() => ({ register: async () => "too_many_waiters" })));
    expect(await wait("quorum-consistency", newKey(), { client, waitMs: 1 })).toBe(
      "too_many_waiters",
    );
  });

  it("reports a change even if the monitor is full or unavailable", async ({ expect }) => {
    const key = newKey();
    await kv.quorum.set(key, 1);
    const full: Calls = { register: async () => "too_many_waiters" };
    const away: Calls = { register: () => Promise.reject(new Error("away")) };
    for (const calls of [full, away]) {
      const client = clientOf(envWith(() => calls));
      expect(await wait("quorum-consistency", key, { version: "old", client })).toBe("1");
    }
  });

  it("adds no cost to writes of other keys, and wakes no other tenant", async ({ expect }) => {
    const key = newKey();
    const getByName = vi.fn((name: string) => env.STREAM_MONITOR.getByName(name));
    const { quorum } = patterns({ ...env, STREAM_MONITOR: { getByName } }, { tenant: "other" });
    await quorum.set(newName(), 1);
    expect(getByName).not.toHaveBeenCalled();
    await quorum.set(key, 1);
    expect(getByName.mock.calls.map(([name]) => name)).toEqual([
      `${env.INSTANCE}/other//quorum-consistency`,
    ]);
  });
});

describe("many waits for one key", () => {
  const pattern = "sharding-replica";

  it("are woken 32 at a time, and all get the value", async ({ expect }) => {
    const key = newKey();
    const waits = Array.from({ length: 40 }, () => wait(pattern, key, { waitMs: 50_000 }));
    await untilWaiting(pattern, key, 40);
    // Wait until none is still queued for its first read.
    const probe = () => monitorOf(pattern).register(key, "probe", "", true);
    await vi.waitUntil(async () => (await probe()) === "registered", PATIENT);
    await monitorOf(pattern).done(key, "probe", false);
    await untilWaiting(pattern, key, 40);
    await clientOf(envWith(() => ({ changed: async () => {} }))).shards.set(key, 1);
    const stillWaiting = await runInDurableObject(monitorOf(pattern), async (object, state) => {
      await object.changed([key]);
      return socketsOf(state, key).length;
    });
    expect(stillWaiting).toBe(8);
    expect(await Promise.all(waits)).toEqual(Array(40).fill("1"));
  });

  it("read only in their turn, and pass it on only after reading", async ({ expect }) => {
    const key = newKey();
    const requests = vi.spyOn(globalThis, "fetch");
    const reads = () =>
      requests.mock.calls.filter(([, init]) => String(init?.body).includes(key.slice(-12))).length;
    const seen: string[] = [];
    const own = envWith((stub) => ({
      async register(group, waiter, consumer, mayQueue) {
        await stub.register(group, waiter, consumer);
        return mayQueue ? "queued" : "registered";
      },
      async fetch(...given) {
        seen.push(`waits after ${reads()} reads`);
        await stub.changed([key]);
        return await stub.fetch(...given);
      },
      async done(...given) {
        seen.push(`leaves after ${reads()} reads`);
        await stub.done(...given);
      },
    }));
    await wait(pattern, key, { client: clientOf(own) });
    requests.mockRestore();
    expect(seen).toEqual(["waits after 0 reads", "waits after 1 reads", "leaves after 2 reads"]);
  });

  it("reconnect with jitter proportional to their number when the monitor restarts", async ({
    expect,
  }) => {
    const [group, topic, delays] = [newKey(), "/restarted", [] as number[]];
    const recorded: After = (ms, work) => {
      delays.push(ms);
      return after(ms, work);
    };
    const deadline = deadlineAfter(Date.now, 60_000);
    const scope = { traffic: storeTraffic(Date.now), deadline, after: recorded };
    const monitor = streamMonitor(createObjectLookup(env), { instance: "i", tenant: "t" }, scope);
    const object = env.STREAM_MONITOR.getByName(`i/t/${topic}`);
    for (const waiter of ["a", "b", "c", "d"]) await object.register(group, waiter);
    const random = vi.spyOn(Math, "random").mockReturnValue(0.5);
    const wake = monitor.next({ topic, group, waiter: "a" }, 50_000, null);
    await vi.waitUntil(() => delays.includes(50_000), PATIENT);
    await runInDurableObject(object, (_, state) => socketsOf(state, group)[0]?.close(1012));
    expect(await wake).toBe("unknown");
    // The call's timeout may have started another step since.
    expect(delays.slice(delays.indexOf(50_000))).toContain(15);
    random.mockRestore();
  });
});

describe.for(Object.entries(TRANSPORTS))("`watch` %s", ([, transport]) => {
  it("survives a failure and a lost wake-up, reports each value once, and deregisters when stopped", async ({
    expect,
  }) => {
    spyOnLog("error");
    const [key, stop, pattern] = [newKey(), new AbortController(), "quorum-consistency" as const];
    const [values, errors] = [[] as unknown[], [] as unknown[]];
    const own = envWith((stub) => ({
      changed: async () => {},
      register: (...given) =>
        errors.length === 0 ? Promise.reject(new Error("away")) : stub.register(...given),
    }));
    const { quorum } = transport(own);
    /** Simulates the end of the wait. */
    const endWait = async () => {
      await untilWaiting(pattern, key);
      await runInDurableObject(monitorOf(pattern), (object, state) => {
        for (const socket of socketsOf(state, key)) object.webSocketMessage(socket);
      });
    };
    const watching = quorum.watch(key, (value) => values.push(value), {
      signal: stop.signal,
      onError: (error) => errors.push(error),
    });
    await endWait();
    await untilWaiting(pattern, key);
    await quorum.set(key, { beta: true });
    await endWait();
    await endWait();
    await untilWaiting(pattern, key);
    stop.abort();
    await watching;
    expect(values).toEqual([null, { beta: true }]);
    expect(errors).toMatchObject([{ code: "durable_object_unavailable" }]);
    await untilWaiting(pattern, key, 0);
  });
});
