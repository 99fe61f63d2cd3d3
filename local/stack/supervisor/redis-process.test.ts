import { once } from "node:events";
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
} from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Redis } from "ioredis";
import { describe, it, onTestFinished } from "vitest";
import { ManagedProcess } from "./processes/managed-process.ts";
import { isReplicaInSync, redisConfig, redisPlan } from "./redis-process.ts";
import { reservePort } from "./reserved-ports.ts";
import type { RedisNode } from "./topology.ts";

const TIME_LIMIT = new AbortController().signal;

function folder(): string {
  const dir = mkdtempSync(join(tmpdir(), "redis process "));
  onTestFinished(() => rmSync(dir, { recursive: true, force: true }));
  return dir;
}

async function node(more: Partial<RedisNode> = {}): Promise<RedisNode> {
  const respPort = await reservePort();
  return {
    id: "main",
    role: "main",
    respPort,
    httpPort: 0,
    fsync: "always",
    replication: null,
    ...more,
  };
}

async function pair() {
  const primary = await node({ id: "p", role: "primary" });
  const replication = {
    primaryId: "p",
    primaryPort: primary.respPort,
    relayPort: primary.respPort,
  };
  return { primary, replica: await node({ id: "r", role: "replica", replication }) };
}

async function started(redisNode: RedisNode, redisDir: string): Promise<ManagedProcess> {
  const plan = redisPlan({
    node: redisNode,
    redisDir,
    password: "secret",
    primaryPassword: "secret",
  });
  const made = new ManagedProcess(plan, () => undefined);
  onTestFinished(() => made.stop());
  await made.start();
  return made;
}

function client({ respPort }: RedisNode): Redis {
  const redis = new Redis({ port: respPort, host: "127.0.0.1", password: "secret" });
  // Redis is killed on purpose, and the client reconnects by itself.
  redis.on("error", () => undefined);
  onTestFinished(() => redis.disconnect());
  return redis;
}

describe("a redis-server of the stack", () => {
  it("keeps an acknowledged write through a kill, and is empty after a wipe", async ({
    expect,
  }) => {
    const dir = folder();
    const one = await node();
    const server = await started(one, dir);
    const redis = client(one);
    expect(await redis.set("k", "v")).toBe("OK");
    await server.kill({ isHeld: true });
    await server.start();
    expect(await redis.get("k")).toBe("v");
    await server.wipe();
    expect(await redis.get("k")).toBeNull();
  });

  it("rejects a client without the password, which only its owner can read", async ({ expect }) => {
    const dir = folder();
    const one = await node();
    await started(one, dir);
    const stranger = new Redis({ port: one.respPort, host: "127.0.0.1", lazyConnect: true });
    stranger.on("error", () => undefined);
    onTestFinished(() => stranger.disconnect());
    await expect(stranger.get("k")).rejects.toThrow("NOAUTH");
    expect(statSync(join(dir, "main", "redis.conf")).mode & 0o777).toBe(0o600);
    expect(statSync(join(dir, "main")).mode & 0o077).toBe(0);
    expect(existsSync(join(dir, "main", "redis.log"))).toBe(true);
  });

  it("keeps its copy when its primary comes back empty, until it is wiped too", async ({
    expect,
  }) => {
    const dir = folder();
    const { primary, replica } = await pair();
    const [first, second] = [await started(primary, dir), await started(replica, dir)];
    const [original, copy] = [client(primary), client(replica)];
    const expectCopied = async (value: string) => {
      await original.set("k", value);
      await expect.poll(() => copy.get("k")).toBe(value);
    };
    await first.kill({ isHeld: true });
    await first.start();
    await expectCopied("before");
    await first.wipe();
    const isRefused = async () => JSON.stringify(await original.acl("LOG")).includes('"replica"');
    await expect.poll(isRefused).toBe(true);
    expect([await original.get("k"), await copy.get("k")]).toEqual([null, "before"]);
    await second.wipe();
    await expectCopied("after");
  });

  it("can be wiped while its replica is being wiped", async ({ expect }) => {
    const redisDir = folder();
    const { primary, replica } = await pair();
    const wipe = (one: RedisNode) =>
      redisPlan({ node: one, redisDir, password: "secret", primaryPassword: "secret" }).wipe?.();
    // Deleting a deep folder takes more steps than the replica's whole wipe.
    const dataDir = join(redisDir, "p", "data");
    mkdirSync(join(dataDir, "d/".repeat(50)), { recursive: true });
    mkdirSync(join(redisDir, "r", "data", "d/".repeat(5)), { recursive: true });
    await Promise.all([wipe(primary), wipe(replica)]);
    expect(readdirSync(dataDir)).toEqual(["replicas.conf"]);
  });

  it("follows its primary, until it is promoted, and again when it is wiped", async ({
    expect,
  }) => {
    const dir = folder();
    const { primary, replica } = await pair();
    await started(primary, dir);
    expect(await isReplicaInSync(primary.respPort, "secret", TIME_LIMIT)).toBe(false);
    const process = await started(replica, dir);
    await expect.poll(() => isReplicaInSync(replica.respPort, "secret", TIME_LIMIT)).toBe(true);
    await client(primary).set("k", "v");
    const copy = client(replica);
    await expect.poll(() => copy.get("k")).toBe("v");
    expect(readFileSync(join(dir, "r", "redis.log"), "utf8")).not.toContain("secret");
    // The replicated data is on disk once the append-only file has been rewritten.
    const isWriting = async () => /aof_rewrite_\w+:1/.test(await copy.info("persistence"));
    await expect.poll(isWriting).toBe(false);
    await copy.call("REPLICAOF", "NO", "ONE");
    await copy.config("REWRITE");
    await copy.set("k", "own");
    await process.kill({ isHeld: true });
    await process.start();
    expect(await copy.get("k")).toBe("own");
    expect(await isReplicaInSync(replica.respPort, "secret", TIME_LIMIT)).toBe(false);
    await process.wipe();
    await expect.poll(() => copy.get("k")).toBe("v");
  });

  it("is no longer probed once the caller's signal is aborted", async ({ expect }) => {
    const silent = createServer((socket) => void socket.on("error", () => undefined));
    await new Promise<void>((resolve) => silent.listen(0, "127.0.0.1", resolve));
    onTestFinished(() => void silent.close());
    const hurry = new AbortController();
    const linked = isReplicaInSync((silent.address() as AddressInfo).port, "secret", hurry.signal);
    await once(silent, "connection");
    hurry.abort();
    expect(await linked).toBe(false);
  });
});

describe("redis.conf", () => {
  it("quotes every character that a path can have", async ({ expect }) => {
    const settings = { node: await node(), redisDir: "", password: "p", primaryPassword: null };
    expect(redisConfig(settings, 'a "b"\\c')).toContain('dir "a \\"b\\"\\\\c/data"');
  });
});
