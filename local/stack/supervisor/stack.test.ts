import { once } from "node:events";
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { afterAll, beforeAll, describe, it } from "vitest";
import {
  callControl,
  callRedis,
  callSql,
  fetchWorkerStatus,
  requireStack,
} from "../../testing/processes/stack-calls.ts";
import { freeBases, type StartedStack, startStack } from "../../testing/processes/started-stack.ts";
import { useTempDir } from "../../testing/temp-dir.ts";
import { readStack, type StackFile, type StackRedis } from "../stack-file.ts";
import type { PortBases } from "./ports.ts";
import type { ProcessSnapshot } from "./processes/managed-process.ts";
import { childPids, identify } from "./processes/process-identity.ts";
import { type StartArguments, spawnStack } from "./spawned-stack.ts";

/** The contract is 2 s, but a machine that runs all tests at once may take longer, so no test measures it. */
const OFTEN = { interval: 20 };
const STOPPED_WITHIN_MS = 5000;

const dataDir = useTempDir();
const USER_PAGE = join(dataDir, "pages", "index.tsx");
const DEV_VARS = join(dataDir, ".dev.vars");
let bases: PortBases;
let running: StartedStack;

beforeAll(async () => {
  bases = await freeBases();
  mkdirSync(join(dataDir, "pages"));
  writeFileSync(USER_PAGE, "mine");
  writeFileSync(DEV_VARS, "MINE=1\n");
  running = await startStack({ bases, dataDir, more: ["--dev-vars", DEV_VARS] });
});

afterAll(() => running.stop());

const stack = () => requireStack(dataDir);
const redis = callRedis;
const control = (method: string, path: string, body?: unknown) =>
  callControl(stack(), method, path, body);
const sql = (query: string) => callSql(stack(), query);
const workerStatus = () => fetchWorkerStatus(stack());

function everyRedis(): readonly StackRedis[] {
  const { main, nodes, shards } = stack().redis;
  return [main, ...nodes, ...shards.flatMap(({ primary, replicas }) => [primary, ...replicas])];
}

async function everyPid(): Promise<readonly number[]> {
  const { body } = await control("GET", "/processes");
  const { processes } = body as { processes: ProcessSnapshot[] };
  return processes.flatMap(({ pid, workerPid }) => [pid, workerPid]);
}

async function runStart(given: StartArguments) {
  const { process, output } = spawnStack(given);
  const [code] = await once(process, "close");
  return { code, output: output() };
}

const stateOf = async (id: string) => (await control("GET", `/processes/${id}`)).body["state"];
const isAlive = (pid: number) => identify(pid) !== null;

describe("a running stack", () => {
  it("has added its variables to the user's .dev.vars, and kept the user's files", ({ expect }) => {
    const text = readFileSync(DEV_VARS, "utf8");
    expect(text).toContain(`UPSTASH_REDIS_REST_URL='${stack().redis.main.url}'\n`);
    expect(text).toContain("\nMINE=1\n");
    expect(readFileSync(USER_PAGE, "utf8")).toBe("mine");
  });

  it("writes its addresses and tokens to stack.json, which only its owner can read", async ({
    expect,
  }) => {
    expect(statSync(join(dataDir, "stack.json")).mode & 0o777).toBe(0o600);
    expect(stack().pid).toBe(running.process.pid);
    expect(everyRedis().map(({ id }) => id)).toEqual([
      "main",
      "node-1",
      "node-2",
      "node-3",
      "node-4",
      ...[1, 2, 3, 4].flatMap((n) => [`shard-${n}-primary`, `shard-${n}-replica-1`]),
    ]);
    expect(stack().redis.shards.map(({ id }) => id)).toEqual([
      "shard-1",
      "shard-2",
      "shard-3",
      "shard-4",
    ]);
    for (const one of everyRedis()) {
      expect(Object.keys(one).sort()).toEqual(["id", "pid", "port", "token", "url"]);
      expect(isAlive(one.pid)).toBe(true);
      expect(await redis(one, "PING")).toBe("PONG");
    }
    expect(await workerStatus()).toBe(200);
    expect(childPids(stack().pid)).not.toContain(stack().worker.pid);
    expect(isAlive(stack().worker.pid)).toBe(true);
    expect(await sql("SELECT 1")).toEqual([["1"]]);
  });

  it("replicates, and a lag fault keeps a replica behind", async ({ expect }) => {
    const [shard] = stack().redis.shards;
    const replica = shard?.replicas[0];
    if (shard === undefined || replica === undefined) throw new Error("there is no replica");
    await redis(shard.primary, "SET", "r", "1");
    await expect.poll(() => redis(replica, "GET", "r"), OFTEN).toBe("1");
    const lag = { target: replica.id, kind: "lag", delayMs: 60_000 };
    const { id } = (await control("POST", "/faults", lag)).body;
    await redis(shard.primary, "SET", "r", "2");
    await redis(shard.primary, "SET", "r", "3");
    expect(await redis(replica, "GET", "r")).toBe("1");
    expect((await control("DELETE", `/faults/${String(id)}`)).status).toBe(200);
    await expect.poll(() => redis(replica, "GET", "r"), OFTEN).toBe("3");
  });

  it("restarts a killed Redis with its data", async ({ expect }) => {
    const before = stack().redis.nodes[0];
    if (before === undefined) throw new Error("there is no node");
    await redis(before, "SET", "kept", "yes");
    process.kill(before.pid, "SIGKILL");
    await expect.poll(() => stack().redis.nodes[0]?.pid, OFTEN).not.toBe(before.pid);
    await expect.poll(() => redis(before, "GET", "kept"), OFTEN).toBe("yes");
  });

  it("restarts the Worker when workerd dies, and when the process that started workerd dies", async ({
    expect,
  }) => {
    const { pid: runtime } = stack().worker;
    process.kill(runtime, "SIGKILL");
    await expect.poll(() => stack().worker.pid, OFTEN).not.toBe(runtime);
    expect(await workerStatus()).toBe(200);
    const { pid: host } = (await control("GET", "/processes/worker"))
      .body as unknown as ProcessSnapshot;
    const { pid: second } = stack().worker;
    process.kill(host, "SIGKILL");
    await expect.poll(() => isAlive(second), OFTEN).toBe(false);
    await expect.poll(workerStatus, OFTEN).toBe(200);
    expect([runtime, second, host]).not.toContain(stack().worker.pid);
  });

  it("does not restart a process that was killed with hold", async ({ expect }) => {
    const [, node] = stack().redis.nodes;
    if (node === undefined) throw new Error("there is no node");
    expect(await control("POST", "/processes/node-2/kill", { hold: true })).toMatchObject({
      status: 200,
      body: { state: "held" },
    });
    expect(await redis(node, "PING")).toMatch(/^error: /);
    // Another process that dies in the meantime is restarted, so the held one would have been by now.
    await control("POST", "/processes/node-3/kill");
    await expect.poll(() => redis({ ...node, ...stack().redis.nodes[2] }, "PING")).toBe("PONG");
    expect((await control("GET", "/processes/node-2")).body).toMatchObject({ state: "held" });
    expect((await control("POST", "/processes/node-2/start")).body).toMatchObject({ state: "up" });
    await expect.poll(() => redis(node, "PING"), OFTEN).toBe("PONG");
  });

  it("pauses, resumes and wipes a process", async ({ expect }) => {
    const { main } = stack().redis;
    await redis(main, "SET", "wiped", "no");
    expect((await control("POST", "/processes/main/pause")).body).toMatchObject({
      state: "paused",
    });
    const waiting = redis(main, "GET", "wiped");
    expect((await control("POST", "/processes/main/resume")).body).toMatchObject({ state: "up" });
    await waiting;
    expect((await control("POST", "/processes/main/wipe")).body).toMatchObject({ state: "up" });
    await expect.poll(() => redis(main, "GET", "wiped"), OFTEN).toBeNull();
  });

  it("applies an action on postgres to the Postgres server too", async ({ expect }) => {
    await sql("CREATE TABLE kept AS SELECT 1 AS n");
    for (const [action, state, body] of [
      ["pause", "paused"],
      ["resume", "up"],
      ["kill", "held", { hold: true }],
      ["start", "up"],
    ] as const) {
      expect((await control("POST", `/processes/postgres/${action}`, body)).body).toMatchObject({
        state,
      });
      expect(await stateOf("postgres-server")).toBe(state);
    }
    expect(await sql("SELECT n FROM kept")).toEqual([["1"]]);
    await control("POST", "/processes/postgres/wipe");
    expect(await sql("SELECT to_regclass('kept'), count(*) FROM edge_kv_items")).toEqual([
      [null, "0"],
    ]);
  });

  it("restarts neon-http only once its server is ready", async ({ expect }) => {
    const version = join(dataDir, "postgres", "cluster", "PG_VERSION");
    renameSync(version, `${version}.away`);
    const { pid } = (await control("POST", "/processes/postgres/kill")).body;
    const failedTwice = /(postgres-server stopped unexpectedly \(exit code.*){2}/s;
    await expect.poll(running.output, OFTEN).toMatch(failedTwice);
    expect(running.output()).toContain("PG_VERSION");
    expect((await control("GET", "/processes/postgres")).body).toMatchObject({ pid });
    renameSync(`${version}.away`, version);
    await expect.poll(() => stateOf("postgres"), OFTEN).toBe("up");
    expect(await sql("SELECT 1")).toEqual([["1"]]);
  });

  it("keeps a fault active when the process that applies it is restarted", async ({ expect }) => {
    const { main } = stack().redis;
    const spec = { target: "main", kind: "error", message: "ERR on purpose" };
    const { id } = (await control("POST", "/faults", spec)).body;
    expect(await redis(main, "PING")).toBe("error: ERR on purpose");
    expect((await control("GET", "/faults")).body).toMatchObject({ faults: [{ hits: 1 }] });
    await control("POST", "/processes/gateway/restart");
    expect(await redis(main, "PING")).toBe("error: ERR on purpose");
    expect((await control("DELETE", "/faults")).body).toEqual({ removed: 1 });
    expect(await redis(main, "PING")).toBe("PONG");
    expect((await control("DELETE", `/faults/${String(id)}`)).status).toBe(404);
  });

  it("removes a fault that has hit count times", async ({ expect }) => {
    const { main } = stack().redis;
    await control("POST", "/faults", { target: "main", kind: "error", count: 1 });
    expect(await redis(main, "PING")).toMatch(/^error: /);
    await control("POST", "/processes/gateway/kill");
    await control("POST", "/processes/gateway/start");
    expect(await redis(main, "PING")).toBe("PONG");
    expect((await control("GET", "/faults")).body).toEqual({ faults: [] });
    expect((await control("DELETE", "/faults")).body).toEqual({ removed: 0 });
    expect(await redis(main, "PING")).toBe("PONG");
  });

  it("counts requests by target", async ({ expect }) => {
    expect((await control("POST", "/counters/reset")).status).toBe(200);
    const { nodes } = stack().redis;
    if (nodes[0] !== undefined) await redis(nodes[0], "PING");
    await sql("SELECT 1");
    const { counters } = (await control("GET", "/counters")).body as {
      counters: Record<string, { requests: number }>;
    };
    expect(counters).toMatchObject({
      "node-1": { requests: 1, commands: 1 },
      "node-4": { requests: 0 },
      postgres: { requests: 1 },
    });
  });
});

describe("the control endpoint", () => {
  it.for([
    ["POST", "/faults", "{", 400, "not valid JSON"],
    ["POST", "/faults", { target: "nobody", kind: "error" }, 400, "node-1"],
    ["POST", "/faults", { target: "main", kind: "lag" }, 400, "shard-1-replica-1"],
    ["POST", "/faults", { target: "main", kind: "explode" }, 400, "kind"],
    ["PUT", "/faults", undefined, 405, "GET to list"],
    ["DELETE", "/faults/none", undefined, 404, "none"],
    ["GET", "/faults/one", undefined, 405, "DELETE"],
    ["POST", "/processes/nobody/kill", undefined, 404, "node-1"],
    ["POST", "/processes/main/explode", undefined, 404, "wipe"],
    ["GET", "/processes/main/kill", undefined, 405, "POST"],
    ["POST", "/processes/main/kill", { held: true }, 400, "hold"],
    ["POST", "/processes/main/start", { hold: true }, 400, "no body"],
    ["POST", "/processes/main/resume", undefined, 409, "Only a paused process"],
    ["POST", "/processes/gateway/wipe", undefined, 409, "no data"],
    ["POST", "/counters", undefined, 405, "reset"],
    ["GET", "/%ZZ", undefined, 400, "percent"],
    ["GET", "/nothing", undefined, 404, "/processes"],
  ] as const)(
    "responds to %s %s %j with %i",
    async ([method, path, body, status, output], { expect }) => {
      const response = await control(method, path, body);
      expect(response.status).toBe(status);
      expect(response.body).toMatchObject({ status, detail: expect.stringContaining(output) });
    },
  );

  it("rejects a body that is too large", async ({ expect }) => {
    expect((await control("POST", "/faults", " ".repeat(65_536))).status).toBe(400);
    expect((await control("POST", "/faults", " ".repeat(65_537))).status).toBe(413);
  });

  it("requires the key of the stack", async ({ expect }) => {
    const url = `${stack().faults.url}/processes`;
    expect((await fetch(url)).status).toBe(401);
    expect((await fetch(url, { headers: { authorization: "Bearer x" } })).status).toBe(401);
  });
});

/** Sends a CORS preflight request from `origin`, and returns the allowed origin. */
async function admitted(url: string, origin: string): Promise<string | null> {
  const { status, headers } = await fetch(url, {
    method: "OPTIONS",
    headers: {
      Origin: origin,
      "Access-Control-Request-Method": url.endsWith("/session") ? "PATCH" : "POST",
      "Access-Control-Request-Headers": "authorization,content-type",
    },
  });
  const isReady = status === 204 && headers.get("Access-Control-Allow-Headers") !== null;
  return isReady ? headers.get("Access-Control-Allow-Origin") : null;
}

/** A call with the key, one with the session cookie, and one to the control endpoint. */
const callsOf = ({ url, faults }: StackFile) => [
  `${url}/leaderboard/boards/a/scores`,
  `${url.replace("127.0.0.1", "localhost")}/session-store/session`,
  `${faults.url}/faults`,
];

describe("a stack's CORS policy", () => {
  it("allows localhost pages on any port, and no others", async ({ expect }) => {
    for (const url of callsOf(running.stack)) {
      for (const origin of ["http://localhost:3000", "http://127.0.0.1:5173", "http://[::1]"]) {
        expect([url, await admitted(url, origin)]).toEqual([url, origin]);
      }
      expect([url, await admitted(url, "https://app.example")]).toEqual([url, null]);
    }
  });

  it("lets them read the responses, including rejections", async ({ expect }) => {
    const headers = { Origin: "http://localhost:3000" };
    for (const url of callsOf(running.stack)) {
      const response = await fetch(url, { headers });
      expect(response.headers.get("Access-Control-Allow-Origin")).toBe(headers.Origin);
      expect(response.status).toBeGreaterThanOrEqual(400);
    }
  });
});

describe("a second start", () => {
  it("on the same data folder names the running stack, which is not disturbed", async ({
    expect,
  }) => {
    const { code, output } = await runStart({ bases: await freeBases(), dataDir });
    expect(code).toBe(1);
    expect(output).toContain(`(${stack().url}, pid ${stack().pid})`);
    expect(await workerStatus()).toBe(200);
  });

  it("on a port in use names the port and the option that changes it", async ({ expect }) => {
    const server = createServer();
    const free = await freeBases();
    await new Promise<void>((resolve) => server.listen(free.redisPort + 26, "127.0.0.1", resolve));
    const other = join(dataDir, "other");
    const { code, output } = await runStart({ bases: free, dataDir: other });
    await new Promise((resolve) => server.close(resolve));
    expect(code).toBe(1);
    expect(output).toContain(
      `Port ${free.redisPort + 26} (neon-http) is in use. Choose another with --redis-port.`,
    );
    expect(readdirSync(other)).toEqual([".gitignore"]);
  });
});

describe("stopping a stack", () => {
  it("with kill -9, including its guard, is cleaned up by the next start, which has the same key and data", async ({
    expect,
  }) => {
    const { key, redis: redisBefore } = stack();
    const pids = await everyPid();
    await redis(redisBefore.main, "SET", "survives", "yes");
    await sql("CREATE TABLE survivors AS SELECT 7 AS n");
    for (const guard of childPids(stack().pid).filter((pid) => !pids.includes(pid)))
      process.kill(guard, "SIGKILL");
    running.process.kill("SIGKILL");
    await once(running.process, "exit");
    expect(readStack(dataDir)).toBeNull();
    running = await startStack({ bases, dataDir, more: ["--dev-vars", DEV_VARS] });
    expect(pids.filter(isAlive)).toEqual([]);
    expect(running.output()).toContain("Stopped processes left over from a killed stack: ");
    expect(stack().key).toBe(key);
    expect(await redis(stack().redis.main, "GET", "survives")).toBe("yes");
    expect(await sql("SELECT n FROM survivors")).toEqual([["7"]]);
  });

  it("with Ctrl-C takes at most 5 s and leaves no process and no stack.json", async ({
    expect,
  }) => {
    await control("POST", "/processes/node-1/pause");
    const pids = await everyPid();
    writeFileSync(DEV_VARS, "MODEL_API_KEY=2\n", { flag: "a" });
    const startMs = performance.now();
    running.process.kill("SIGINT");
    running.process.kill("SIGINT");
    const [code] = (await once(running.process, "exit")) as [number];
    expect(performance.now() - startMs).toBeLessThan(STOPPED_WITHIN_MS);
    expect(code).toBe(0);
    expect(pids.filter(isAlive)).toEqual([]);
    for (const name of ["stack.json", "processes.json", "lock.json", "dev.vars"]) {
      expect(existsSync(join(dataDir, name))).toBe(false);
    }
    expect(readFileSync(DEV_VARS, "utf8")).toBe("MINE=1\nMODEL_API_KEY=2\n");
  });
});

describe("a stack with --cors and --single-database", () => {
  beforeAll(async () => {
    await running.stop();
    const more = ["--cors", "http://localhost:3000,https://app.example", "--single-database"];
    running = await startStack({ bases, dataDir, more });
  });

  it("allows the listed origins, and no others", async ({ expect }) => {
    for (const url of callsOf(running.stack)) {
      for (const origin of ["http://localhost:3000", "https://app.example"]) {
        expect([url, await admitted(url, origin)]).toEqual([url, origin]);
      }
      expect([url, await admitted(url, "http://localhost:3001")]).toEqual([url, null]);
    }
  });

  it("lets the Worker's own pages use the control endpoint", async ({ expect }) => {
    const { url, faults } = running.stack;
    expect(await admitted(`${faults.url}/faults`, url)).toBe(url);
  });

  it("leaves no process after kill -9 of the supervisor alone", async ({ expect }) => {
    const pids = await everyPid();
    running.process.kill("SIGKILL");
    await expect.poll(() => pids.filter(isAlive), OFTEN).toEqual([]);
  });
});
