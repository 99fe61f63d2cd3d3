import { setTimeout as sleep } from "node:timers/promises";
import { describe, it, onTestFinished, vi } from "vitest";
import { inTime } from "../../../testing/faults/within-deadline.ts";
import { startRedisServer } from "../../../testing/stores/redis-server.ts";
import { RedisConnection } from "../redis-connection.ts";
import { startRedisHttp } from "../server.ts";
import { type Fixture, NODE, startFixture } from "./fixture.ts";

async function setUp(): Promise<Fixture> {
  const fixture = await startFixture();
  onTestFinished(() => fixture.stop());
  return fixture;
}

/** Resolves once this many commands have been sent to Redis. */
async function sent({ http }: Fixture, commands: number): Promise<void> {
  while (http.counters()[NODE]?.commands !== commands) {
    await new Promise((resolve) => setImmediate(resolve));
  }
}

/** The outcome is known by then: either a result or an error. */
const ANSWERED_WITHIN_MS = 1_000;

describe("redis-http without its Redis", () => {
  it("reports immediately that nothing was sent, for each kind of request, and never hangs", async ({
    expect,
  }) => {
    const { command, sendHttp, server } = await setUp();
    await command("SET", "k", "1");
    await server.kill();
    const pair = '[["SET","k","1"],["GET","k"]]';
    const sendEach = async () => [
      await command("GET", "k"),
      await sendHttp({ path: "/pipeline", body: pair }),
      await sendHttp({ path: "/multi-exec", body: pair }),
      await sendHttp({ body: '["PING"]', headers: { "upstash-response-format": "resp2" } }),
      await sendHttp({ path: "/subscribe/c", headers: { accept: "text/event-stream" } }),
      await command("WAIT", 0, 0),
    ];
    const responses = await inTime(ANSWERED_WITHIN_MS, sendEach());
    for (const { status, json } of responses) {
      expect([status, json()]).toEqual([
        503,
        {
          error: expect.stringMatching(/^this node's Redis is unreachable.*nothing was sent$/),
        },
      ]);
    }
  });

  it("serves again within a second of its return", async ({ expect }) => {
    const { command, server, redis } = await setUp();
    redis.disconnect();
    await server.kill();
    expect((await command("PING")).status).toBe(503);
    const again = await startRedisServer({ port: server.port });
    onTestFinished(() => again.stop());
    // Count attempts instead of measuring time: the reconnect timer is in this process, and stalls whenever this loop
    // does.
    for (let pauses = 0; (await command("PING")).status !== 200; pauses += 1) {
      expect(pauses).toBeLessThan(10);
      await sleep(100);
    }
  });

  it("reports that a command may have been applied when its connection dies, and never resends it", async ({
    expect,
  }) => {
    const fixture = await setUp();
    const { command, sendHttp, server, redis } = fixture;
    await command("PING");
    await sendHttp({ body: '["PING"]', headers: { "upstash-response-format": "resp2" } });
    redis.disconnect();
    fixture.http.resetCounters();
    process.kill(server.pid, "SIGSTOP");
    const lost = Promise.all([
      command("INCR", "n"),
      sendHttp({ path: "/pipeline", body: '[["INCR","n"]]' }),
      sendHttp({ path: "/multi-exec", body: '[["INCR","n"]]' }),
      sendHttp({ body: '["INCR","n"]', headers: { "upstash-response-format": "resp2" } }),
    ]);
    await sent(fixture, 4);
    await server.kill();
    for (const { status, json } of await lost) {
      expect([status, json()]).toEqual([
        502,
        { error: expect.stringMatching(/^the connection to Redis .* may have been applied$/) },
      ]);
    }
    const again = await startRedisServer({ port: server.port });
    onTestFinished(() => again.stop());
    while ((await command("PING")).status !== 200);
    expect((await command("GET", "n")).json()).toEqual({ result: null });
  });

  it("completes pending commands when a paused Redis resumes", async ({ expect }) => {
    const fixture = await setUp();
    const { command, server } = fixture;
    fixture.http.resetCounters();
    process.kill(server.pid, "SIGSTOP");
    const paused = command("INCR", "n");
    await sent(fixture, 1);
    process.kill(server.pid, "SIGCONT");
    expect((await paused).json()).toEqual({ result: 1 });
  });

  it("times out on an unresponsive Redis, and the next command gets its own reply", async ({
    expect,
  }) => {
    const server = await startRedisServer();
    onTestFinished(() => server.stop());
    vi.useFakeTimers({ toFake: ["setInterval", "clearInterval", "performance"] });
    onTestFinished(() => void vi.useRealTimers());
    const store = new RedisConnection({ host: "127.0.0.1", port: server.port });
    onTestFinished(() => store.close());
    expect(await store.ready(2_000)).toBe(true);
    process.kill(server.pid, "SIGSTOP");
    const unanswered = store.send([{ name: "INCR", args: ["n"] }]);
    vi.advanceTimersByTime(31_000);
    await expect(unanswered).rejects.toMatchObject({ failure: "slow" });
    process.kill(server.pid, "SIGCONT");
    expect(await store.send([{ name: "INCR", args: ["n"] }])).toEqual([Buffer.from(":2\r\n")]);
  });

  it("keeps waiting for its Redis after a stall", async ({ expect }) => {
    const { server } = await setUp();
    const store = new RedisConnection({ host: "127.0.0.1", port: server.port });
    onTestFinished(() => store.close());
    vi.useFakeTimers({ toFake: ["performance"] });
    onTestFinished(() => void vi.useRealTimers());
    process.kill(server.pid, "SIGSTOP");
    const ready = store.ready(2_000);
    vi.advanceTimersByTime(3_000);
    await sleep(150);
    process.kill(server.pid, "SIGCONT");
    expect(await ready).toBe(true);
  });

  it("starts before its Redis and serves once that is up", async ({ expect }) => {
    const reserved = await startRedisServer();
    await reserved.stop();
    const http = await startRedisHttp({
      nodes: [
        { id: "late", redis: { host: "127.0.0.1", port: reserved.port }, port: 0, token: "t" },
      ],
    });
    onTestFinished(() => http.close());
    expect(http.isReady("late")).toBe(false);
    const server = await startRedisServer({ port: reserved.port });
    onTestFinished(() => server.stop());
    const ping = () =>
      fetch(`${http.nodes.get("late")?.url}/ping`, { headers: { authorization: "Bearer t" } });
    while ((await ping()).status !== 200);
    expect(http.isReady("late")).toBe(true);
  });

  it("authenticates to a Redis with a password, and reports a wrong one", async ({ expect }) => {
    const server = await startRedisServer({ args: ["--requirepass", "secret word/?#"] });
    onTestFinished(() => server.stop());
    const { port } = server;
    const url = `redis://:${encodeURIComponent("secret word/?#")}@127.0.0.1:${port}/3`;
    const http = await startRedisHttp({
      nodes: [
        {
          id: "parts",
          redis: { host: "127.0.0.1", port, password: "secret word/?#" },
          port: 0,
          token: "t",
        },
        { id: "url", redis: { url }, port: 0, token: "t" },
        { id: "wrong", redis: { host: "127.0.0.1", port, password: "guess" }, port: 0, token: "t" },
      ],
    });
    onTestFinished(() => http.close());
    const sendHttp = async (id: string, path: string) => {
      const headers = { authorization: "Bearer t" };
      const response = await fetch(`${http.nodes.get(id)?.url}${path}`, { headers });
      return { status: response.status, text: await response.text() };
    };
    expect(await sendHttp("parts", "/set/k/0")).toMatchObject({ status: 200 });
    expect(await sendHttp("url", "/get/k")).toEqual({ status: 200, text: '{"result":null}' });
    const wrong = await sendHttp("wrong", "/get/k");
    expect(wrong.status).toBe(503);
    expect(wrong.text).toContain("WRONGPASS");
    expect(wrong.text).not.toContain("guess");
  });

  it("names the port that is in use and leaves nothing open", async ({ expect }) => {
    const { server, http } = await setUp();
    const redis = { host: "127.0.0.1", port: server.port };
    const port = http.nodes.get("main")?.port ?? 0;
    await expect(
      startRedisHttp({
        nodes: [
          { id: "a", redis, port: 0, token: "t" },
          { id: "b", redis, port, token: "t" },
        ],
      }),
    ).rejects.toMatchObject({ code: "EADDRINUSE", port });
  });
});

describe("redis-http on a replica", () => {
  it("runs flagged read-only scripts, and rejects writes until the replica is promoted", async ({
    expect,
  }) => {
    const { server, redis, command: onPrimary } = await setUp();
    await redis.config("SET", "repl-diskless-sync-delay", "0");
    const replica = await startRedisServer({
      args: ["--replicaof", "127.0.0.1", `${server.port}`],
    });
    onTestFinished(() => replica.stop());
    const http = await startRedisHttp({
      nodes: [
        {
          id: "r",
          port: 0,
          token: "t",
          isReplica: true,
          redis: { host: "127.0.0.1", port: replica.port },
        },
      ],
    });
    onTestFinished(() => http.close());
    const run = async (...command: unknown[]) => {
      const response = await fetch(http.nodes.get("r")?.url ?? "", {
        method: "POST",
        headers: { authorization: "Bearer t" },
        body: JSON.stringify(command),
      });
      return (await response.json()) as unknown;
    };
    await onPrimary("MSET", "a", "1", "b", "2");
    const flags = "#!lua flags=no-writes,allow-key-locking\n";
    const script = `${flags}return redis.call('M' .. 'GET', KEYS[1], KEYS[2])`;
    const expected = JSON.stringify({ result: ["1", "2"] });
    while (JSON.stringify(await run("EVAL_RO", script, 2, "a", "b")) !== expected);
    expect(await run("EVAL_RO", script, 2, "a", "b")).toEqual({ result: ["1", "2"] });
    expect(await run("EVAL_RO", `${flags}return redis.call('GET','c')`, 1, "a")).toEqual({
      error: expect.stringMatching(/^ERR Dynamic keys are not allowed/),
    });
    expect(await run("SET", "a", "2")).toEqual({
      error: "READONLY You can't write against a read only replica.",
    });
    const unavailable = { error: expect.stringMatching(/^ERR Command is not available/) };
    expect(await run("REPLICAOF", "127.0.0.1", server.port)).toEqual(unavailable);
    expect((await onPrimary("REPLICAOF", "NO", "ONE")).json()).toEqual(unavailable);
    expect(await run("REPLICAOF", "NO", "ONE")).toEqual({ result: "OK" });
    expect(await run("SET", "a", "2")).toEqual({ result: "OK" });
  });

  it("promotes a user's server only while it is a replica, and leaves its configuration alone", async ({
    expect,
  }) => {
    const [{ server }, { redis, command }] = await Promise.all([setUp(), setUp()]);
    const promote = async () => (await command("REPLICAOF", "NO", "ONE")).json();
    await redis.replicaof("127.0.0.1", server.port);
    expect(await promote()).toEqual({ result: "OK" });
    expect(await redis.info("commandstats")).not.toContain("config|rewrite");
    expect(await promote()).toEqual({
      error: expect.stringMatching(/^ERR Command is not available/),
    });
  });
});
