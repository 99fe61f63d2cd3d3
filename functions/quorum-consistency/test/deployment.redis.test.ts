import { createHash } from "node:crypto";
import { afterAll, beforeAll, describe, inject, it } from "vitest";
import { inTime } from "../../../local/testing/faults/within-deadline.ts";
import {
  startWorkerProcesses,
  type WorkerProcesses,
} from "../../../local/testing/processes/worker-processes.ts";
import { useTestNodes } from "../../../local/testing/stores/use-test-stores.ts";
import { sleep } from "../../../shared/kernel/time.ts";
import { newBallot } from "../../../shared/protocols/quorum-consistency/ballot.ts";
import { nodeKeys } from "../../../shared/protocols/quorum-consistency/redis/node-keys.ts";
import { tenantKey } from "../../../shared/redis/keys.ts";
import { Service, until } from "./service.ts";

const NODES = ["node-1", "node-2", "node-3"] as const;
const KEY = "key";

const nodes = useTestNodes(NODES);
let workers: WorkerProcesses;
let service: Service;

beforeAll(async () => {
  const voters = NODES.map((id) => ({ id, role: "voter", ...nodes.databases.get(id) }));
  const sha256 = createHash("sha256").update(KEY).digest("hex");
  const bindings = {
    INSTANCE: "i",
    UPSTASH_REDIS_REST_URL: inject("redis").url,
    UPSTASH_REDIS_REST_TOKEN: inject("redis").token,
    REDIS_NODES: JSON.stringify(voters),
    API_KEYS: JSON.stringify([
      { id: "k", sha256, tenant: "t", scopes: ["read", "write", "admin", "operator"] },
    ]),
  };
  workers = await startWorkerProcesses(bindings, [{}]);
  service = new Service({ url: workers.urls[0] ?? "", key: KEY });
  await until(async () => (await service.put("first", "1")).status < 300);
});

afterAll(() => workers.stop());

async function command(node: (typeof NODES)[number], ...args: readonly string[]): Promise<void> {
  const { url = "", token = "" } = nodes.databases.get(node) ?? {};
  const headers = { Authorization: `Bearer ${token}` };
  await fetch(url, { method: "POST", headers, body: JSON.stringify(args) });
}

/** Deletes all data of a node, like a crash of a server that stores nothing on disk. */
const empty = (node: (typeof NODES)[number]) => command(node, "FLUSHALL");

/** Without a pause, the test would depend on the speed of this machine. */
const THINK_MS = 50;

/**
 * Writes increasing numbers to a key until `isOver`. Returns the last acknowledged one, and all reads that returned an
 * older one.
 */
async function count(key: string, isOver: () => boolean) {
  const wentBack: string[] = [];
  let acknowledged = 0;
  for (let next = 1; !isOver(); next += 1) {
    const { status } = await service.put(key, String(next));
    if (status < 300) acknowledged = next;
    const read = await service.get(key);
    if (read.status === 200 && Number(read.text) < acknowledged) wentBack.push(read.text);
    await sleep(THINK_MS);
  }
  return { wentBack, acknowledged };
}

const reject = (node: (typeof NODES)[number]) => nodes.faults.add({ target: node, kind: "refuse" });

describe("the whole Worker on three nodes", () => {
  it("completes a write that only one of the responding nodes has", async ({ expect }) => {
    await until(() => service.isWhole("first"));
    reject("node-3");
    expect((await service.put("first", "2")).status).toBe(200);
    nodes.faults.clear();
    reject("node-1");
    expect(await service.get("first")).toMatchObject({ status: 200, text: "2", repaired: 1 });
    nodes.faults.clear();
    expect((await service.put("first", "1")).status).toBe(200);
  });

  it("sends a node a record that it has missed, even if the hint was lost", async ({ expect }) => {
    await until(async () => (await service.put("missed", "1")).status < 300);
    await until(() => service.isWhole("missed"));
    const recordOn = (node: string) => nodeKeys("i", node).record(tenantKey("t", "missed"));
    const ballot = newBallot(() => Date.now() - 60_000, Math.random, "");
    for (const node of ["node-1", "node-2"] as const) {
      await command(node, "HSET", recordOn(node), "promised", ballot, "accepted", ballot);
    }
    const miss = () => command("node-3", "DEL", recordOn("node-3"));
    await miss();
    await until(async () => {
      const { text, repaired } = await service.get("missed");
      expect(text).toBe("1");
      // On a busy machine, a read that does not wait for all nodes repairs the record itself.
      if (repaired > 0) await miss();
      return await service.isWhole("missed");
    });
  });

  it("repairs an emptied node automatically while calls continue", async ({ expect }) => {
    const keys = Array.from({ length: 8 }, (_, at) => `kept-${at}`);
    for (const key of keys) await until(async () => (await service.put(key, "1")).status < 300);
    await empty("node-1");
    let isOver = false;
    const callers = ["x", "y"].map((key) => count(key, () => isOver));
    for (const key of keys) await until(() => service.isWhole(key));
    isOver = true;
    for (const { wentBack, acknowledged } of await Promise.all(callers)) {
      expect(wentBack).toEqual([]);
      expect(acknowledged).toBeGreaterThan(0);
    }
    // The node votes again: it forms a majority with node-3.
    reject("node-2");
    await until(async () => (await service.get("kept-1")).text === "1");
    await until(async () => (await service.put("kept-1", "2")).status === 200);
    nodes.faults.clear();
  });

  it("reports within the deadline that a write was not applied when too few nodes respond", async ({
    expect,
  }) => {
    await until(() => service.isWhole("first"));
    reject("node-2");
    reject("node-3");
    const written = await inTime(3_250, service.put("first", "2", 3_000));
    expect([written.status, written.code, written.outcome]).toEqual([
      503,
      "too_few_nodes",
      "not_applied",
    ]);
    const read = await inTime(3_250, service.get("first", 3_000));
    expect([read.status, read.code]).toEqual([503, "too_few_nodes"]);
    nodes.faults.clear();
    await until(async () => (await service.get("first")).text === "1");
    await until(async () => (await service.put("first", "3")).status === 200);
  });

  it("returns `deadline`, not `contended`, when the deadline is too short", async ({ expect }) => {
    const written = await service.put("first", "4", 50);
    expect([written.status, written.code, written.outcome]).toEqual([
      504,
      "deadline",
      "not_applied",
    ]);
  });

  it("waits for an operator when two nodes have lost their data, and reports that in /health/ready", async ({
    expect,
  }) => {
    await until(() => service.isWhole("first"));
    await empty("node-1");
    await empty("node-2");
    expect(await service.get("first", 3_000)).toMatchObject({ status: 503, code: "too_few_nodes" });
    const ready = async () => await (await fetch(`${workers.urls[0]}/health/ready`)).text();
    await until(async () =>
      (await ready()).includes(
        "2 of the 3 quorum-consistency nodes are empty. If a deploy has changed their IDs",
      ),
    );
    expect((await service.put("first", "4", 3_000)).code).toBe("too_few_nodes");
    reject("node-3");
    const bootstrap = () => service.call("POST", "/bootstrap", '{"discard":true}');
    expect(await bootstrap()).toMatchObject({
      status: 422,
      text: expect.stringContaining("node-3"),
    });
    nodes.faults.clear();
    await until(async () => (await bootstrap()).status === 202);
    await until(async () => (await service.put("first", "5")).status === 201);
    await until(async () => !(await ready()).includes("have lost"));
  });

  // Otherwise the operator would get a timeout, and the keys could still be deleted afterwards.
  it.for(["quorum-consistency", "coordinator-ring"])(
    "outlasts the request's deadline to report whether a bootstrap of %s has started",
    async (pattern, { expect, onTestFinished }) => {
      nodes.faults.add({ target: "node-3", kind: "hang" });
      onTestFinished(() => {
        nodes.faults.clear();
      });
      const response = await fetch(`${workers.urls[0]}/${pattern}/bootstrap`, {
        method: "POST",
        headers: {
          Authorization: `Bearer ${KEY}`,
          "Content-Type": "application/json",
          "Kv-Deadline-Ms": "250",
        },
        body: '{"discard":true}',
      });
      expect(await response.json()).toMatchObject({ code: "would_lose_quorum" });
    },
  );
});
