/** What an operator sees of a shard on self-hosted servers, each behind the HTTP proxy. */
import { createHash } from "node:crypto";
import { Redis } from "ioredis";
import { beforeEach, describe, expect, it, onTestFinished } from "vitest";
import { Directory } from "../../../durable-objects/sharding-replica/directory.ts";
import { FaultEngine } from "../../../local/stack/faults/engine.ts";
import { startRedisHttp } from "../../../local/stack/redis-http/server.ts";
import { spyOnLog } from "../../../local/testing/spy-on-log.ts";
import { memorySql } from "../../../local/testing/stores/memory-sql.ts";
import { startRedisServer } from "../../../local/testing/stores/redis-server.ts";
import { redisDatabases, storeShards } from "../../../shared/config/databases.ts";
import { readStores } from "../../../shared/config/redis-stores.ts";
import { sleep } from "../../../shared/kernel/time.ts";
import { MAP_TTL_MS } from "../../../shared/protocols/sharding-replica/shard-map.ts";
import { createTestService } from "../../http/test/app-fixture.ts";
import type { Readiness } from "../../monitoring/readiness.ts";
import { createIsolate } from "../../runtime/test/isolate.ts";
import type { ListedShard } from "../shard-states.ts";

const API_KEYS = JSON.stringify([
  {
    id: "ops",
    sha256: createHash("sha256").update("ops").digest("hex"),
    tenant: "main",
    scopes: ["read", "write", "operator"],
  },
]);
const PATIENTLY = { timeout: 30_000 };

async function startServer(id: string) {
  const server = await startRedisServer({ args: ["--repl-diskless-sync", "no"] });
  const redis = { host: "127.0.0.1", port: server.port };
  const faults = new FaultEngine();
  const http = await startRedisHttp({ nodes: [{ id, port: 0, token: "t", redis }], faults });
  const direct = new Redis(server.port);
  onTestFinished(async () => {
    direct.disconnect();
    await http.close();
    await server.stop();
  });
  return {
    port: server.port,
    direct,
    faults,
    address: { id, url: http.nodes.get(id)?.url, token: "t" },
  };
}

type Server = Awaited<ReturnType<typeof startServer>>;

async function follow(replica: Server, source: Server): Promise<void> {
  await replica.direct.replicaof("127.0.0.1", source.port);
  await expect.poll(() => replica.direct.info(), PATIENTLY).toContain("master_link_status:up");
}

let primary: Server;
let first: Server;
let second: Server;
let sql: ReturnType<typeof memorySql>;
let call: (
  method: string,
  path: string,
  body?: string,
) => Promise<{ status: number; text: string }>;
/** Whether the directory dies as soon as it has fenced the primary. */
let diesAfterFence: boolean;
let directoryScripts = 0;

function deploy(source: Server, replicas: readonly Server[]): void {
  const shard = { id: "eu", primary: source.address, replicas: replicas.map((to) => to.address) };
  const bindings = { INSTANCE: "main", API_KEYS, REDIS_SHARDS: JSON.stringify([shard]) };
  const config = readStores(bindings);
  const databaseOf = (name: string) => {
    const database = redisDatabases(config).find((candidate) => candidate.name === name);
    if (database === undefined) throw new Error(`no database is named ${name}`);
    return database;
  };
  const directory = new Directory({
    sql,
    instance: "main",
    shards: storeShards(config) ?? [],
    redisNamed(name) {
      const database = databaseOf(name);
      const redis = createIsolate(database, { isReplica: database.isReplica }).inspect();
      return {
        command: redis.command,
        async script(script, keys, args) {
          directoryScripts += 1;
          const reply = await redis.script(script, keys, args);
          if (diesAfterFence && args[1] === "fenced") throw new Error("the directory dies");
          return reply;
        },
      };
    },
    addressOf: (name) => databaseOf(name).url,
    clock: Date.now,
    sleep: (ms) => sleep(ms < MAP_TTL_MS ? ms : ms / 50),
    newId: () => crypto.randomUUID(),
  });
  const env = { SHARD_DIRECTORY: { getByName: () => directory } } as unknown as Env;
  // Each call gets a new isolate, which has cached neither a map nor a health check.
  call = (method, path, body) =>
    createTestService({ env, key: "ops", bindings }).call(path, {
      method,
      headers: { "Content-Type": "application/json" },
      body: body ?? null,
    });
}

beforeEach(async () => {
  spyOnLog("error");
  [primary, first, second] = await Promise.all([
    startServer("primary"),
    startServer("first"),
    startServer("second"),
  ]);
  await Promise.all([follow(first, primary), follow(second, primary)]);
  sql = memorySql();
  diesAfterFence = false;
  deploy(primary, [first, second]);
  expect((await write("1")).status).toBe(201);
  await primary.direct.wait(2, 30_000);
});

const write = (value: string) => call("PUT", "/sharding-replica/keys/k", value);
const read = async () => (await call("GET", "/sharding-replica/keys/k")).text;
const failOver = async (body?: string): Promise<unknown> =>
  JSON.parse((await call("POST", "/sharding-replica/shards/eu/failover", body)).text);
const ACCEPT_LOSS = '{"acceptLoss":true}';
const mapEpoch = async () => JSON.parse((await call("GET", "/sharding-replica/shards")).text).epoch;
/** Leaves the server readable. */
const rejectWrites = ({ direct }: Server) => direct.config("SET", "min-replicas-to-write", "9");

const summarize = ({ state, detail }: { state: string; detail?: string }) =>
  state === "up" ? "up" : `${state}: ${detail}`;
const down = (reason: string) => expect.stringMatching(new RegExp(`^down: .*${reason}`));

/** The primary and its replicas, as the list of shards shows them. */
async function listed(): Promise<readonly string[]> {
  const { text } = await call("GET", "/sharding-replica/shards");
  const { shards } = JSON.parse(text) as { shards: ListedShard[] };
  return shards.flatMap((shard) => [shard.primary, ...shard.replicas]).map(summarize);
}

/** The configured databases, as the health check shows them. */
async function checked(): Promise<readonly string[]> {
  const { dependencies } = JSON.parse((await call("GET", "/health/ready")).text) as Readiness;
  return dependencies.filter(({ name }) => name.startsWith("shard/")).map(summarize);
}

async function expectBoth(...states: readonly unknown[]): Promise<void> {
  await expect.poll(listed, PATIENTLY).toEqual(states);
  await expect.poll(checked, PATIENTLY).toEqual(states);
}

describe("a primary", () => {
  it("that has become a replica is down and is named in the log, until a promotion", async () => {
    const warnings = spyOnLog("warn");
    await expectBoth("up", "up", "up");
    await first.direct.replicaof("NO", "ONE");
    await follow(primary, first);
    await expectBoth(down("is a replica"), "up", "up");
    expect((await write("2")).status).toBe(503);
    expect(warnings).toHaveBeenCalledWith(expect.stringMatching(/shard "eu".*is a replica/));
    expect(await failOver()).toMatchObject({ promoted: "first" });
    await expect.poll(listed, PATIENTLY).toEqual(["up"]);
    await expect.poll(checked, PATIENTLY).toEqual(["up", "up", "up"]);
    expect((await write("2")).status).toBe(200);
  });

  it("is down while it is too slow for a write", async () => {
    primary.faults.add({ target: "primary", kind: "delay", delayMs: 1_100 });
    await expect.poll(listed, PATIENTLY).toEqual([down("more than a second"), "up", "up"]);
  });

  it("is down while it is full", async () => {
    await primary.direct.config("SET", "maxmemory", "1");
    await expect.poll(listed, PATIENTLY).toEqual([down("is full"), "up", "up"]);
    await primary.direct.config("SET", "maxmemory", "0");
    await expectBoth("up", "up", "up");
  });

  it.for([
    ["ERR max requests limit exceeded. Limit: 1, Usage: 1.", "quota"],
    ["ERR Your database has been temporarily rate-limited", "rate-limited"],
    ["WRONGPASS invalid or missing auth token", "rejects its token"],
  ] as const)("is listed with its own error: %s", async ([message, reason]) => {
    spyOnLog("warn");
    primary.faults.add({ target: "primary", kind: "error", status: 400, message });
    await expect.poll(listed, PATIENTLY).toEqual([down(reason), "up", "up"]);
  });

  it("is down while it lacks the replicas that it requires", async () => {
    await primary.direct.config("SET", "min-replicas-to-write", "1");
    for (const { direct } of [first, second]) await direct.replicaof("NO", "ONE");
    await expectBoth(down("min-replicas-to-write"), down("not copying"), down("not copying"));
  });

  it("that is empty is down, although a replica still serves its keys", async () => {
    await first.direct.replicaof("NO", "ONE");
    await primary.direct.flushall();
    await expect.poll(listed, PATIENTLY).toEqual([down("lost data"), "up", down("lost data")]);
    spyOnLog("warn");
    await call("POST", "/sharding-replica/bootstrap", '{"discard":true}');
    await expectBoth("up", down("not copying"), "up");
    await follow(first, primary);
    await expectBoth("up", "up", "up");
  });

  it("that an interrupted promotion has fenced is down until the next one", async () => {
    diesAfterFence = true;
    await failOver();
    await expect.poll(listed, PATIENTLY).toEqual([down("promotion"), "up", "up"]);
    diesAfterFence = false;
    await failOver();
    await expect.poll(listed, PATIENTLY).toEqual(["up"]);
  });

  it("that was replaced and is configured again is down until its old data is accepted", async () => {
    await failOver();
    await write("2");
    deploy(primary, []);
    await expect.poll(listed, PATIENTLY).toEqual([down("lost data")]);
    spyOnLog("warn");
    const accepted = await call("POST", "/sharding-replica/bootstrap", '{"discard":true}');
    expect([accepted.text, await read()]).toEqual(['{"emptySlots":0}', "1"]);
    await expectBoth("up");
  });
});

describe("a promotion of a former primary that is configured again", () => {
  beforeEach(async () => {
    await second.direct.replicaof("NO", "ONE");
    await failOver();
    await write("2");
  });

  it("does not accept its old data", async () => {
    deploy(primary, []);
    expect(await failOver()).toMatchObject({ code: "no_candidate" });
    await expect.poll(listed, PATIENTLY).toEqual([down("lost data")]);
  });

  it("returns to the server that has the latest data", async () => {
    deploy(first, []);
    await listed();
    deploy(primary, [first]);
    expect(await failOver(ACCEPT_LOSS)).toMatchObject({ promoted: "first" });
    expect(await read()).toBe("2");
  });
});

describe("a promotion beside a broken primary", () => {
  const stall = (...replicas: Server[]) =>
    Promise.all(replicas.map(({ direct }) => direct.replicaof("NO", "ONE")));

  it.for([
    ["does not respond", () => primary.faults.add({ target: "primary", kind: "refuse" })],
    ["has fewer replicas", () => rejectWrites(primary)],
  ] as const)("that %s needs consent if the replicas may be behind", async ([reason, fail]) => {
    await stall(first, second);
    await write("2");
    const epoch = await mapEpoch();
    await fail();
    expect(await failOver()).toMatchObject({
      status: 409,
      code: "may_lose_writes",
      outcome: "not_applied",
      detail: expect.stringMatching(
        new RegExp(`^The primary ${reason}.*after its newest one, which is \\d+ s old.*acceptLoss`),
      ),
    });
    expect(await mapEpoch()).toBe(epoch);
    expect(await failOver(ACCEPT_LOSS)).toMatchObject({ lostAtMost: { writes: null } });
    expect(await read()).toBe("1");
  });

  it("that rejects writes needs no consent if a replica has them all", async () => {
    await stall(first);
    await write("2");
    await primary.direct.wait(1, 30_000);
    await rejectWrites(primary);
    expect(await failOver()).toMatchObject({ promoted: "second", lostAtMost: { writes: 0 } });
    expect(await read()).toBe("2");
  });

  it.for([
    ["are gone", (replica: Server) => replica.faults.add({ target: "*", kind: "refuse" })],
    ["reject writes too", rejectWrites],
  ] as const)("leaves its reads working if the replicas %s", async ([, fail]) => {
    for (const replica of [first, second]) await fail(replica);
    await rejectWrites(primary);
    expect(await failOver(ACCEPT_LOSS)).toMatchObject({ code: "no_candidate" });
    expect(await read()).toBe("1");
  });

  it("that is outdated picks the replica that has not copied it", async () => {
    await stall(second);
    // A slot without its mark is lost. Only `first` copies that, and a later fence.
    const [stripe = ""] = await primary.direct.keys("*stripe*");
    const [slot = ""] = (await primary.direct.hkeys(stripe)).filter((name) => name !== "last");
    await primary.direct.hdel(stripe, slot);
    deploy(primary, [second, first]);
    expect(await failOver()).toMatchObject({ detail: expect.stringContaining("has lost data") });
    expect(await failOver(ACCEPT_LOSS)).toMatchObject({
      promoted: "second",
      lostAtMost: { slots: 0 },
    });
  });

  it("passes over a former primary, however many writes it has", async () => {
    await stall(first, second);
    for (let key = 0; key < 20; key += 1)
      await call("PUT", `/sharding-replica/keys/unreplicated-${key}`, "1");
    primary.faults.add({ target: "primary", kind: "refuse" });
    expect(await failOver(ACCEPT_LOSS)).toMatchObject({ promoted: "first" });
    primary.faults.clear();
    await follow(second, first);
    deploy(first, [primary, second]);
    await write("2");
    await first.direct.wait(1, 30_000);
    first.faults.add({ target: "first", kind: "refuse" });
    await expect
      .poll(listed, PATIENTLY)
      .toEqual([down("does not respond"), down("stopped copying"), "up"]);
    expect(await failOver(ACCEPT_LOSS)).toMatchObject({ promoted: "second" });
    expect(await read()).toBe("2");
  });
});

describe("a server that was once promoted", () => {
  it("can become the replica of a new primary", async () => {
    await second.direct.replicaof("NO", "ONE");
    await failOver();
    deploy(first, []);
    await expectBoth("up");
    await follow(second, first);
    await second.direct.replicaof("NO", "ONE");
    await follow(first, second);
    deploy(second, [first]);
    expect((await write("2")).status).toBe(200);
    await expectBoth("up", "up");
  });
});

it("a plain read returns the latest write, although the replicas have stopped copying", async () => {
  for (const { direct } of [first, second]) await direct.replicaof("NO", "ONE");
  await write("2");
  const readAll = async (query: string) => {
    const items = async (...request: Parameters<typeof call>) =>
      atob(JSON.parse((await call(...request)).text).items[0].valueBase64);
    return [
      (await call("GET", `/sharding-replica/keys/k${query}`)).text,
      await items("POST", `/sharding-replica/mget${query}`, '{"keys":["k"]}'),
      await items("GET", `/sharding-replica/keys${query}`),
    ];
  };
  expect(await readAll("")).toEqual(["2", "2", "2"]);
  expect(await readAll("?read=replica")).toEqual(["1", "1", "1"]);
});

describe("a replica of a quiet shard is down", () => {
  it("while it follows no server", async () => {
    await first.direct.replicaof("NO", "ONE");
    await expectBoth("up", down("not copying"), "up");
  });

  it("while its primary rejects it", async () => {
    await first.direct.config("SET", "masteruser", "replica", "masterauth", "wrong");
    await first.direct.client("KILL", "TYPE", "MASTER");
    await expectBoth("up", down("not copying"), "up");
  });

  it("while it follows the old primary after a promotion", async () => {
    await second.direct.replicaof("NO", "ONE");
    await failOver();
    await follow(second, primary);
    deploy(first, [second]);
    await expectBoth("up", down("not copying"));
    await follow(second, first);
    await expectBoth("up", "up");
  });
});

describe("a planned promotion", () => {
  it("races a writer, and loses no acknowledged write", async () => {
    const acknowledged: string[] = [];
    let isPromoted = false;
    const writer = async () => {
      for (let key = 0; !isPromoted; key += 1) {
        const path = `/sharding-replica/keys/key-${key}`;
        if ((await call("PUT", path, "1")).status === 201) acknowledged.push(path);
      }
    };
    const writing = writer();
    await expect.poll(() => acknowledged.length, PATIENTLY).toBeGreaterThan(2);
    const promotion = await failOver();
    isPromoted = true;
    await writing;
    expect(promotion).toMatchObject({ lostAtMost: { writes: 0, slots: 0 } });
    await expect.poll(checked, PATIENTLY).toEqual(["up", "up", "up"]);
    await primary.direct.flushall();
    for (const path of acknowledged) expect((await call("GET", path)).text, path).toBe("1");
  });

  it("passes over a replica that has all the data but has stopped copying", async () => {
    await first.direct.replicaof("NO", "ONE");
    expect(await failOver()).toMatchObject({ promoted: "second", lostAtMost: { writes: 0 } });
    expect(await read()).toBe("1");
  });

  it("gives up within the Free plan's subrequests if no replica catches up", async () => {
    for (const { direct } of [first, second]) await direct.replicaof("NO", "ONE");
    directoryScripts = 0;
    expect(await failOver()).toMatchObject({ code: "no_candidate" });
    expect(directoryScripts).toBeLessThan(25);
    expect((await write("2")).status).toBe(200);
  });
});

describe("the health check", () => {
  it("shows a read-only main database or node as down", async () => {
    const { url = "", token } = first.address;
    const bindings = {
      UPSTASH_REDIS_REST_URL: url,
      UPSTASH_REDIS_REST_TOKEN: token,
      REDIS_NODES: JSON.stringify([{ ...second.address, role: "voter" }]),
    };
    const service = createTestService({ env: {} as Env, key: "", bindings });
    const states = async () =>
      ((await service.call("/health/ready")).json() as Readiness).dependencies
        .slice(0, 2)
        .map(summarize);
    await expect.poll(states, PATIENTLY).toEqual([down("is a replica"), down("is a replica")]);
    for (const { direct } of [first, second]) await direct.replicaof("NO", "ONE");
    await expect.poll(states, PATIENTLY).toEqual(["up", "up"]);
  });
});
