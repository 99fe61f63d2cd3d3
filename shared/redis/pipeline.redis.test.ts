import { setImmediate as nextTick } from "node:timers/promises";
import { afterEach, describe, it, vi } from "vitest";
import type { FaultSpec } from "../../local/stack/faults/fault.ts";
import { holdDelays } from "../../local/testing/faults/hold-delays.ts";
import { useTestStores } from "../../local/testing/stores/use-test-stores.ts";
import { attemptRead } from "../kernel/attempts.ts";
import { deadlineAfter } from "../kernel/deadline.ts";
import type { UpstreamError } from "../kernel/errors.ts";
import { storeTraffic } from "../kernel/store-calls/store-traffic.ts";
import { type Clock, sleep } from "../kernel/time.ts";
import { REDUCED_LIMIT_DURATION_MS } from "./pipeline.ts";
import type { RedisPort } from "./port.ts";
import { text } from "./reply.ts";
import { defineScript } from "./script.ts";
import { upstashDatabase } from "./upstash.ts";

const PATIENT = { timeoutMs: 30_000 };
const TOO_LARGE = {
  kind: "error",
  status: 400,
  message: "ERR max request size exceeded.",
} as const;

const { redis: stores, direct } = useTestStores("redis");

afterEach(() => void vi.restoreAllMocks());

function connect(clock: Clock = Date.now) {
  const database = upstashDatabase(stores, clock);
  const portFor = (deadlineMs = 600_000, traffic = storeTraffic(clock)) =>
    database.port({ traffic, deadline: deadlineAfter(clock, deadlineMs) });
  const { calls } = vi.spyOn(globalThis, "fetch").mock;
  /** The command names of each request so far. */
  const sent = (): string[][] =>
    calls.map(([url, init]) => {
      const body = JSON.parse(String(init?.body));
      return (String(url).endsWith("/pipeline") ? body : [body]).map(([name]: string[]) => name);
    });
  const sizes = () => sent().map(({ length }) => length);
  return { database, portFor, port: portFor(), sent, sizes };
}

function inject(fault: Omit<FaultSpec, "target">): void {
  stores.faults.add({ target: "main", count: 1, ...fault });
}

const times = <Result>(count: number, call: (index: number) => Promise<Result>) =>
  Promise.all(Array.from({ length: count }, (_, index) => call(index)));

const summary = ({ fault, storeCode, outcome }: UpstreamError) =>
  `${storeCode ?? fault} ${outcome}`;

const echo = (port: RedisPort, value: unknown) => port.command(["ECHO", String(value)], PATIENT);

describe("the calls of one tick", () => {
  it("share a request through different ports, and each gets its own reply or error", async ({
    expect,
  }) => {
    const { portFor, sent } = connect();
    await direct.set("string", "x");
    const results = await Promise.all([
      echo(portFor(), "first"),
      portFor().command(["LPUSH", "string", "y"], PATIENT).catch(summary),
      echo(portFor(0), "past its deadline").catch(summary),
      portFor().command(["GET", "no such key"], PATIENT),
    ]);
    expect(results).toEqual(["first", "WRONGTYPE unknown", "timeout not_applied", null]);
    expect(sent()).toEqual([["ECHO", "LPUSH", "GETEX"]]);
  });

  it("share no request with the next tick, and a lone call is a plain command", async ({
    expect,
  }) => {
    const { port } = connect();
    const first = echo(port, 1);
    await nextTick();
    await Promise.all([first, echo(port, 2)]);
    expect(vi.mocked(fetch).mock.calls.map(([url, init]) => [url, init?.body])).toEqual([
      [stores.url, '["ECHO","1"]'],
      [stores.url, '["ECHO","2"]'],
    ]);
  });

  it("count as one request in total, and as a round trip for each caller", async ({ expect }) => {
    const { portFor } = connect();
    const counts = [storeTraffic(Date.now), storeTraffic(Date.now)];
    const callers = counts.map(async (traffic) => {
      const port = portFor(60_000, traffic);
      await times(10, (index) => echo(port, index).then(() => echo(port, index)));
      const { trips, requests } = traffic.spent();
      return { trips, requests };
    });
    expect(await Promise.all(callers)).toEqual([
      { trips: 2, requests: 2 },
      { trips: 2, requests: 0 },
    ]);
  });

  it("are split by number and by size, and a slow command is sent alone", async ({ expect }) => {
    const { port, sizes } = connect();
    const count = 66;
    const indexes = Array.from({ length: count }, (_, index) => String(index));
    expect(await times(count, (index) => echo(port, index))).toEqual(indexes);
    await times(3, () => port.command(["SET", "big", "x".repeat(400_000)], PATIENT));
    await Promise.all([
      echo(port, 1),
      port.command(["SCAN", 0], { ...PATIENT, mayBeBehind: true }),
      echo(port, 2),
    ]);
    expect(sizes()).toEqual([64, 2, 2, 1, 2, 1]);
  });

  it("time out individually, without aborting the shared request", async ({ expect }) => {
    const { port, sizes } = connect();
    inject({ kind: "delay-response", delayMs: 1 });
    const release = holdDelays(stores.faults);
    const hasty = port.command(["PING"], { timeoutMaxMs: 20 }).catch(summary).finally(release);
    expect(await Promise.all([hasty, echo(port, "waited")])).toEqual(["timeout unknown", "waited"]);
    expect(sizes()).toEqual([2]);
  });
});

describe("a lost pipeline", () => {
  it("fails all its calls, but is not an outage", async ({ expect }) => {
    const { port, database } = connect();
    inject({ kind: "drop-response", count: 1 });
    const results = await times(20, (index) => echo(port, index).catch(summary));
    expect(new Set(results)).toEqual(new Set(["unreachable unknown"]));
    expect(database.outage.state()).toBe("up");
  });

  it.for([{ kind: "drop-response" }, { kind: "delay-response", delayMs: 60_000 }] as const)(
    "is retried as one pipeline after $kind",
    async (fault, { expect }) => {
      const { port, sizes } = connect();
      const deadline = deadlineAfter(Date.now, 60_000);
      const attempts = { deadline, clock: Date.now, random: Math.random, sleep };
      inject(fault);
      await times(20, () => {
        const timeouts = [50];
        return attemptRead(attempts, () =>
          port.command(["PING"], { ...PATIENT, timeoutMaxMs: timeouts.shift() ?? 30_000 }),
        );
      });
      expect(sizes()).toEqual([20, 20]);
    },
  );
});

describe("a pipeline with scripts that Redis has not cached", () => {
  const script = (name: string) =>
    defineScript<[], [number], string>(
      `#!lua flags=allow-key-locking\nreturn '${name}' .. ARGV[1]\n`,
      text,
    );

  it("is followed by one that carries each source once", async ({ expect }) => {
    const { port, sent } = connect();
    const [a, b] = [script("a"), script("b")];
    const calls = [a, b, a, b].map((run, index) => run(port, [], [index], PATIENT));
    expect(await Promise.all([...calls, echo(port, "e")])).toEqual(["a0", "b1", "a2", "b3", "e"]);
    expect(sent()[1]).toEqual(["EVAL", "EVAL", "EVALSHA", "EVALSHA"]);
  });

  it("reports the script's own error to each call if it cannot be loaded", async ({ expect }) => {
    const { port } = connect();
    const broken = script("' is no Lua '");
    const results = await times(2, (index) => broken(port, [], [index], PATIENT).catch(summary));
    expect(results).toEqual(["ERR unknown", "ERR unknown"]);
  });
});

describe("a pipeline whose response is too large", () => {
  it("has its reads resent in smaller pipelines, which stay small for a while", async ({
    expect,
  }) => {
    let nowMs = 0;
    const { port, sizes } = connect(() => nowMs);
    await direct.set("value", "v");
    const readAll = () => times(8, () => port.command(["GET", "value"], PATIENT));
    inject(TOO_LARGE);
    expect(await readAll()).toEqual(Array(8).fill("v"));
    nowMs += REDUCED_LIMIT_DURATION_MS;
    await readAll();
    expect(sizes()).toEqual([8, 2, 2, 2, 2, 8]);
  });

  it("counts as a lost response for its writes, which may be retried", async ({ expect }) => {
    const { port } = connect();
    const write = () => port.command(["INCR", "count"], PATIENT).catch(summary);
    inject({ ...TOO_LARGE, count: 2 });
    expect(await times(2, write)).toEqual(Array(2).fill("PIPELINE_SIZE unknown"));
    expect(await write()).toBe("MAX_REQUEST_SIZE not_applied");
  });
});
