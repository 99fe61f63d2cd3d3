import { describe, it } from "vitest";
import { RELIABLE_NETWORK } from "../../../testing/simulation/network.ts";
import { Simulation } from "../../../testing/simulation/simulation.ts";
import type { Precondition, RecordWrite } from "../../records/write-types.ts";
import { newBallot } from "../ballot.ts";
import { collectTombstones } from "../collect-tombstones.ts";
import { read, readAny } from "../read.ts";
import { write } from "../write.ts";
import { Cluster, NODES } from "./cluster.ts";

const TTL_MS = 60_000;

function newCluster() {
  const world = new Simulation(1, setImmediate);
  const cluster = new Cluster(world);
  cluster.network.conditions = RELIABLE_NETWORK;
  const process = cluster.process("p");
  const quorum = () => cluster.quorum(process, 5_000);
  let ids = 0;
  const send = async (request: Pick<RecordWrite, "content" | "ttlMs">, condition: Precondition) => {
    const op = { id: `op${++ids}`, body: "", nonce: "" };
    return (await write(quorum(), "k", { ...request, condition, op })).result;
  };
  const put = (text: string, ttlMs?: number, condition: Precondition = { kind: "none" }) => {
    const expiry = ttlMs === undefined ? {} : { ttlMs };
    return send({ content: { valueBase64: text, contentType: "" }, ...expiry }, condition);
  };
  const get = async () => (await read(quorum(), "k")).record.content?.valueBase64 ?? null;
  /** The nodes that a call does not reach. */
  const without = async <Result>(node: string, call: () => Promise<Result>): Promise<Result> => {
    cluster.network.stop(node);
    const returned = await call();
    cluster.network.start(node);
    return returned;
  };
  return { world, cluster, quorum, put, get, without };
}

describe("a value that expires", () => {
  it("is readable until it expires, even if a node is unavailable, and never afterwards", async ({
    expect,
  }) => {
    const { world, put, get, without } = newCluster();
    const story = async () => {
      await put("1", TTL_MS);
      await world.sleep(TTL_MS - 100);
      for (const node of NODES) expect(await without(node, get)).toBe("1");
      await world.sleep(200);
      for (const node of NODES) expect(await without(node, get)).toBeNull();
    };
    await world.run(story());
  });

  it("stays expired for readers that query nodes whose clocks are behind", async ({ expect }) => {
    const { world, cluster, put, get, without } = newCluster();
    const story = async () => {
      await put("1", TTL_MS);
      cluster.aheadMs.set("a", -30_000);
      cluster.aheadMs.set("b", -30_000);
      await world.sleep(TTL_MS + 100);
      expect(await without("c", get)).toBe("1");
      // Now the value has expired on a majority.
      cluster.aheadMs.set("b", 0);
      expect(await without("a", get)).toBeNull();
      cluster.aheadMs.set("b", -30_000);
      expect(await without("c", get)).toBeNull();
    };
    await world.run(story());
  });

  it("is not lost early because one node's clock is ahead", async ({ expect }) => {
    const { world, cluster, quorum, put, get, without } = newCluster();
    cluster.aheadMs.set("c", 24 * 60 * TTL_MS);
    const story = async () => {
      await without("c", () => put("1", TTL_MS));
      await world.sleep(TTL_MS / 2);
      expect(await without("a", get)).toBe("1");
      expect((await read(quorum(), "k")).expiresInMs).toBeGreaterThan(TTL_MS / 2 - 1_000);
    };
    await world.run(story());
  });

  it("counts as absent for conditional writes", async ({ expect }) => {
    const { world, put, get } = newCluster();
    const story = async () => {
      const written = await put("1", 100);
      const version = written.kind === "written" ? written.version : "";
      expect(await put("2", 100, { kind: "absent" })).toMatchObject({ kind: "refused", version });
      await world.sleep(200);
      const rejected = { kind: "refused", version: null };
      expect(await put("2", 100, { kind: "exists" })).toMatchObject(rejected);
      expect(await put("2", 100, { kind: "version", version })).toMatchObject(rejected);
      const created = { kind: "written", isCreated: true };
      expect(await put("2", 100, { kind: "absent" })).toMatchObject(created);
      await world.sleep(200);
      expect(await put("3")).toMatchObject(created);
      await world.sleep(TTL_MS);
      expect(await get()).toBe("3");
    };
    await world.run(story());
  });

  it("is found expired by many concurrent readers, without blocking a writer", async ({
    expect,
  }) => {
    for (const isPromised of [false, true]) {
      const { world, cluster, quorum, put } = newCluster();
      const failures: unknown[] = [];
      const at = async (ms: number, call: () => Promise<unknown>) => {
        await world.sleep(TTL_MS + ms);
        await call().catch((error: unknown) => failures.push(error));
      };
      const story = async () => {
        await put("1", TTL_MS);
        // A proposer got promises and never proceeded, like a writer whose condition is not met.
        const ballot = newBallot(world.clock, world.random, "");
        const request = {
          epoch: "",
          ballot,
          withContent: false,
          needsRecord: false,
          withTime: false,
        };
        const promised = isPromised ? quorum().voters.slice(1) : [];
        for (const voter of promised) await voter.prepare("k", request);
        const readers = Array.from({ length: 600 }, (_, reader) => {
          const process = cluster.process(`reader-${reader}`);
          return at(reader, () => read(cluster.quorum(process, 1_000), "k"));
        });
        await Promise.all([...readers, at(20, () => put("2"))]);
      };
      await world.run(story());
      expect(failures).toEqual([]);
    }
  });

  it("expires by that node's clock when only one node is queried", async ({ expect }) => {
    const { world, quorum, put } = newCluster();
    const story = async () => {
      await put("1", TTL_MS);
      expect(await readAny(quorum(), "k")).toMatchObject({ record: { content: {} } });
      await world.sleep(TTL_MS + 100);
      const { record, expiresInMs } = await readAny(quorum(), "k");
      expect([record.content, expiresInMs]).toEqual([null, null]);
    };
    await world.run(story());
  });

  it("leaves nothing behind, even if the key is never read", async ({ expect }) => {
    const { world, cluster, quorum, put } = newCluster();
    const story = async () => {
      await put("1", TTL_MS);
      let nextInMs: number | null = 0;
      let visits = 0;
      for (; nextInMs !== null; visits += 1) {
        await world.sleep(nextInMs);
        ({ nextInMs } = await collectTombstones(quorum()));
      }
      // Once after the value has expired, and once after its tombstone is old enough on each node.
      expect(visits).toBeLessThan(8);
    };
    await world.run(story());
    expect([...cluster.nodes.values()].map(({ registers }) => registers.size)).toEqual([0, 0, 0]);
  });
});
