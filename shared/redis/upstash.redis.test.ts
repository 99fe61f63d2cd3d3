import { once } from "node:events";
import { createServer, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import { describe, it, onTestFinished } from "vitest";
import type { FaultSpec } from "../../local/stack/faults/fault.ts";
import { holdDelays } from "../../local/testing/faults/hold-delays.ts";
import { inTime } from "../../local/testing/faults/within-deadline.ts";
import { useTestStores } from "../../local/testing/stores/use-test-stores.ts";
import { deadlineAfter } from "../kernel/deadline.ts";
import { UpstreamError } from "../kernel/errors.ts";
import { GLITCH_MS } from "../kernel/store-calls/outage-rule.ts";
import { storeTraffic } from "../kernel/store-calls/store-traffic.ts";
import type { RedisPort } from "./port.ts";
import { list, text } from "./reply.ts";
import { defineScript } from "./script.ts";
import { upstashDatabase } from "./upstash.ts";

const CANARY = "canary-7f3a-secret-value";
const LATE_MS = 2_000;
const { redis: stores, direct } = useTestStores("redis");

interface ConnectOptions {
  readonly url?: string;
  readonly token?: string;
  readonly isReplica?: boolean;
  readonly clock?: () => number;
}

function connect({ url, token, isReplica = false, clock = Date.now }: ConnectOptions = {}) {
  const address = { url: url ?? stores.url, token: token ?? stores.token };
  const database = upstashDatabase({ ...address, isReplica }, clock);
  const portFor = (deadlineMs: number) => {
    const traffic = storeTraffic(() => performance.now());
    const port = database.port({ traffic, deadline: deadlineAfter(clock, deadlineMs) });
    return { port, traffic };
  };
  return { outage: database.outage, portFor, port: portFor(10_000).port };
}

/** Connects to a server that misbehaves in ways that Redis never does. */
async function connectTo(behaviour: RequestListener) {
  const server = createServer(behaviour);
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => {
    server.closeAllConnections();
    server.close();
  });
  return connect({ url: `http://127.0.0.1:${(server.address() as AddressInfo).port}` });
}

function inject(fault: Omit<FaultSpec, "target">): void {
  stores.faults.add({ target: "main", ...fault });
}

async function catchError(work: Promise<unknown>): Promise<UpstreamError> {
  const error = await work.then(
    (reply) => new Error(`got ${String(reply)}`),
    (thrown: unknown) => thrown,
  );
  if (error instanceof UpstreamError) return error;
  throw error;
}

const incr = (port: RedisPort, key: string) => port.command(["INCR", key]);
const requests = () => Object.values(stores.http.counters())[0]?.requests ?? 0;

describe("the Upstash adapter", () => {
  it("returns text as text, even if it looks like a number", async ({ expect }) => {
    const { port } = connect();
    for (const value of [
      "1",
      "true",
      "null",
      '{"a":1}',
      "",
      "OK",
      "ü\u2028€\u0000",
      "T0s=",
      "1.10",
    ]) {
      await port.command(["SET", "text", value]);
      expect(await port.command(["GET", "text"])).toBe(value);
    }
    await port.command(["DEL", "list"]);
    expect(await port.command(["RPUSH", "list", 1, "two"])).toBe(2);
    expect(await port.command(["LRANGE", "list", 0, -1])).toEqual(["1", "two"]);
    expect(await port.command(["GET", "no such key"])).toBeNull();
  });

  it("sends one request for a call, and one more for a script that Redis has not cached", async ({
    expect,
  }) => {
    const source = "#!lua flags=allow-key-locking\nreturn {KEYS[1], ARGV[1], 'adapter'}\n";
    const echo = defineScript<[string], [string], string[]>(source, (reply) =>
      list(reply).map(text),
    );
    const { portFor } = connect();
    await direct.script("FLUSH");
    const trips = [];
    for (let i = 0; i < 2; i += 1) {
      const { port, traffic } = portFor(10_000);
      const before = requests();
      expect(await echo(port, ["k"], ["v"])).toEqual(["k", "v", "adapter"]);
      trips.push([requests() - before, traffic.spent().trips]);
    }
    expect(trips).toEqual([
      [2, 2],
      [1, 1],
    ]);
  });

  it("sends EVALSHA_RO only to replicas", async ({ expect }) => {
    const source = "#!lua flags=no-writes,allow-key-locking\nreturn redis.call('GET', KEYS[1])\n";
    const read = defineScript<[string], [], string>(source, text);
    await direct.set("readable", "yes");
    await direct.config("RESETSTAT");
    const { port } = connect({ isReplica: true });
    for (let time = 0; time < 2; time += 1) expect(await read(port, ["readable"], [])).toBe("yes");
    expect(await direct.info("commandstats")).toContain("cmdstat_evalsha_ro:calls=2");
    expect(await read(connect().port, ["readable"], [])).toBe("yes");
    expect(await direct.info("commandstats")).toContain("cmdstat_evalsha:calls=1");
  });

  describe("when the network to the store fails", () => {
    const unanswered = { outcome: "unknown", storeCode: null, dependency: "redis" };
    type Injected = Omit<FaultSpec, "target" | "count">;
    const cases: readonly [name: string, Injected, fault: string, applied: boolean][] = [
      ["a refused connection", { kind: "refuse" }, "unreachable", false],
      ["a request that is lost", { kind: "drop-request" }, "unreachable", false],
      ["an answer that is lost", { kind: "drop-response" }, "unreachable", true],
      ["a request that is late", { kind: "delay", delayMs: 1 }, "timeout", true],
      ["an answer that is late", { kind: "delay-response", delayMs: 1 }, "timeout", true],
      ["an answer that is not JSON", { kind: "garbage" }, "garbage", true],
      ["a front that fails", { kind: "error", status: 503, message: "no" }, "unreachable", false],
    ];
    for (const [name, injected, fault, isApplied] of cases) {
      it(`classifies ${name} as ${fault}, with outcome unknown`, async ({ expect }) => {
        const { port } = connect();
        const key = `fault:${injected.kind}`;
        await direct.del(key);
        inject({ ...injected, count: 1 });
        const release = holdDelays(stores.faults);
        const sent = port.command(["INCR", key], { timeoutMs: LATE_MS / 2 });
        const error = await inTime(LATE_MS, catchError(sent));
        expect(error).toMatchObject({ fault, ...unanswered });
        release();
        if (isApplied) await expect.poll(() => direct.get(key)).toBe("1");
      });
    }
  });

  describe("when the store replies with an error", () => {
    const cases: readonly [message: string, storeCode: string, outcome: string][] = [
      ["OOM command not allowed when used memory > 'maxmemory'.", "OOM", "not_applied"],
      ["LOADING Redis is loading the dataset in memory", "LOADING", "not_applied"],
      ["READONLY You can't write against a read only replica.", "READONLY", "not_applied"],
      ["ERR value is not an integer or out of range", "ERR", "unknown"],
    ];
    for (const [message, storeCode, outcome] of cases) {
      it(`keeps the code of "${message}" and reports the outcome ${outcome}`, async ({
        expect,
      }) => {
        const { port } = connect();
        inject({ kind: "error", count: 1, status: 400, message });
        const error = await catchError(incr(port, "k"));
        const fault = storeCode === "LOADING" ? "unreachable" : "refused";
        expect(error).toMatchObject({ fault, storeCode, outcome });
      });
    }

    it("reports a wrong token as such", async ({ expect }) => {
      const { port } = connect({ token: "wrong" });
      expect(await catchError(incr(port, "k"))).toMatchObject({
        fault: "refused",
        storeCode: "WRONGPASS",
        outcome: "not_applied",
      });
    });
  });

  it("puts no command, value or store message into an error", async ({ expect }) => {
    const faults: Omit<FaultSpec, "target">[] = [
      { kind: "refuse" },
      { kind: "drop-response" },
      { kind: "garbage" },
      { kind: "error", status: 400, message: `ERR near ${CANARY}` },
      { kind: "error", status: 500, message: CANARY },
      { kind: "hang" },
    ];
    for (const fault of faults) {
      stores.faults.clear();
      inject(fault);
      const work = connect().port.command(["SET", CANARY, CANARY], { timeoutMs: 100 });
      const error = await catchError(work);
      const all = [error.message, error.stack, error.cause, JSON.stringify(error)].join("\n");
      expect(all).not.toContain(CANARY);
      expect(all).not.toContain(stores.token);
    }
  });

  it("treats an incomplete response as a timeout", async ({ expect }) => {
    const { port } = await connectTo((_, response) => {
      response.writeHead(200, { "Content-Length": "100" }).write('{"result":');
    });
    const error = await catchError(port.command(["PING"], { timeoutMaxMs: 100 }));
    expect(error).toMatchObject({ fault: "timeout", outcome: "unknown" });
  });

  it("gives each of several concurrent calls its own timeout", async ({ expect }) => {
    const { port } = connect();
    inject({ kind: "delay", delayMs: 1 });
    const release = holdDelays(stores.faults);
    const [first, patient, last] = [50, 9_000, 60].map((ms) =>
      port
        .command(["PING"], { timeoutMs: ms, timeoutMaxMs: ms })
        .catch((error: UpstreamError) => error.fault),
    );
    expect([await first, await last]).toEqual(["timeout", "timeout"]);
    release();
    expect(await patient).toBe("PONG");
  });

  it("ends a call at the caller's deadline, and sends none after it", async ({ expect }) => {
    let nowMs = 0;
    const { portFor } = connect({ clock: () => nowMs });
    const { port } = portFor(100);
    inject({ kind: "hang", count: 1 });
    expect(await inTime(LATE_MS, catchError(incr(port, "late")))).toMatchObject({
      fault: "timeout",
      outcome: "unknown",
    });
    await expect.poll(() => stores.faults.list()).toEqual([]);
    nowMs = 100;
    const before = requests();
    expect(await catchError(incr(port, "late"))).toMatchObject({
      fault: "timeout",
      outcome: "not_applied",
    });
    expect(requests()).toBe(before);
  });

  it("probes a dead store instead of sending a write, and serves the first call after it has returned", async ({
    expect,
  }) => {
    let nowMs = 0;
    const { port, portFor } = connect({ clock: () => nowMs });
    inject({ kind: "drop-response", count: 3 });
    for (nowMs of [0, GLITCH_MS]) await catchError(port.command(["PING"]));
    const rejected = { fault: "circuit_open", outcome: "not_applied" };
    expect(await catchError(incr(port, "probed"))).toMatchObject(rejected);
    expect(await incr(portFor(10_000).port, "probed")).toBe(1);
  });

  it("aborts requests that get no response", async ({ expect }) => {
    const aborted: boolean[] = [];
    const { port } = await connectTo((_, response) => {
      const which = aborted.push(false) - 1;
      // The second response hangs in the middle of its body.
      if (which === 1) response.writeHead(200, { "Content-Length": "100" }).write('{"result":');
      response.once("close", () => {
        aborted[which] = true;
      });
    });
    const timeouts = { timeoutMs: 500, timeoutMaxMs: 500 };
    for (let i = 0; i < 3; i += 1) await catchError(port.command(["PING"], timeouts));
    await expect.poll(() => aborted, { timeout: 20_000 }).toEqual([true, true, true]);
  });

  it("does not count error replies as an outage", async ({ expect }) => {
    let nowMs = 0;
    const { port, outage } = connect({ clock: () => nowMs });
    await direct.set("string", "x");
    for (nowMs of [0, GLITCH_MS]) {
      expect((await catchError(port.command(["LPUSH", "string", "y"]))).storeCode).toBe(
        "WRONGTYPE",
      );
    }
    expect(outage.state()).toBe("up");
  });
});
