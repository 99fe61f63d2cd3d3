import type { Database } from "../database.ts";
import {
  awaitRefill,
  callKv,
  countCopies,
  countLarge,
  makeFull,
  type Rehearsal,
  rejection,
  retrying,
  writeLarge,
} from "../database-changes.ts";
import { type Deployment, mainRedis, redisNodes, redisShard } from "../deployment.ts";
import { it, rehearse } from "../rehearse.ts";
import { KEYS, readKeys, writeKeys } from "../sample-keys.ts";

const PATTERNS = ["coordinator-ring", "quorum-consistency"];
const INTACT = { old: KEYS.length };

async function startNodes(app: Deployment) {
  const nodes = await Promise.all([app.startRedis(), app.startRedis(), app.startRedis()]);
  await app.deploy({ ...mainRedis(await app.startRedis()), REDIS_NODES: redisNodes(nodes) });
  return nodes;
}

async function writeToBoth(app: Deployment, value: string) {
  const both = [retrying(app.client().ring), retrying(app.client().quorum)] as const;
  for (const keys of both) await writeKeys(keys, value);
  return both;
}

const voter = (id: string, { address }: Database) => ({ id, role: "voter", ...address });

rehearse("databases.md", "Add or remove a node", (page) => {
  async function nodeStates(app: Deployment) {
    const { nodes } = await callKv(app, page.command(/\/ring$/));
    return nodes.map(({ id, state }: Record<string, string>) => `${id} ${state}`);
  }

  async function change({ app, expect }: Rehearsal, command: string, repeatCode: string) {
    const { operation } = await callKv(app, command);
    expect(await callKv(app, command)).toMatchObject({ code: repeatCode });
    const poll = page.command("operations", { OPERATION: operation });
    await expect.poll(() => callKv(app, poll)).toMatchObject({ state: "done" });
  }

  it("replaces a node of the ring, which stops the quorum beside it", async ({ app, expect }) => {
    const nodes = await startNodes(app);
    const [ring, quorum] = await writeToBoth(app, "old");
    const listed = [...redisNodes(nodes), voter("node-4", await app.startRedis())];

    await app.deploy({ REDIS_NODES: listed });
    await expect
      .poll(() => nodeStates(app))
      .toEqual(["node-1 alive", "node-2 alive", "node-3 alive"]);
    await change({ app, expect }, page.command("POST"), "already_member");
    await expect.poll(() => nodeStates(app)).toContain("node-4 alive");
    await change({ app, expect }, page.command("DELETE", { ID: "node-1" }), "unknown_node");
    await expect
      .poll(() => nodeStates(app))
      .toEqual(["node-2 alive", "node-3 alive", "node-4 alive"]);
    expect(await readKeys(quorum)).toEqual(INTACT);

    await app.deploy({ REDIS_NODES: listed.slice(1) });
    await nodes[0].loseDisk();
    expect(await readKeys(ring)).toEqual(INTACT);
    const readQuorum = () => rejection(app, "GET /quorum-consistency/keys/key-0");
    await expect.poll(readQuorum).toBe(page.quote(/fail with `(\w+)`/));

    await nodes[0].start();
    await app.deploy({ REDIS_NODES: listed });
    expect(await readKeys(quorum)).toEqual(INTACT);
  });

  it("cancels adding a node whose database has failed", async ({ app, expect }) => {
    const nodes = await startNodes(app);
    const ring = retrying(app.client().ring);
    await writeKeys(ring, "old");
    const added = await app.startRedis();
    await app.deploy({ REDIS_NODES: [...redisNodes(nodes), voter("node-4", added)] });

    const addAndFail = () => {
      // The database responds only to the calls that check it before it is added.
      added.faults.clear();
      added.faults.add({ target: "main", kind: "drop-request", skip: 3 });
      return callKv(app, page.command("POST"));
    };
    await expect.poll(addAndFail).toHaveProperty("operation");
    await writeKeys(ring, "new");
    expect(await nodeStates(app)).toHaveLength(4);
    expect(await nodeStates(app)).not.toContain("node-4 alive");
    await change({ app, expect }, page.command("DELETE", { ID: "node-4" }), "unknown_node");
    await expect
      .poll(() => nodeStates(app))
      .toEqual(["node-1 alive", "node-2 alive", "node-3 alive"]);
    expect(await readKeys(ring)).toEqual({ new: KEYS.length });
  });

  it.for([1, 3])("frees space in %i full databases", async (count, { app, expect }) => {
    const nodes = await Promise.all(Array.from({ length: count }, () => app.startRedis()));
    const listed = redisNodes([...nodes, ...nodes, ...nodes].slice(0, 3));
    await app.deploy({ ...mainRedis(await app.startRedis()), REDIS_NODES: listed });
    const ring = retrying(app.client().ring);
    await writeLarge(ring);
    for (const node of nodes) await makeFull(node);
    const write = () => rejection(app, "PUT /coordinator-ring/keys/more -d 1");
    await expect.poll(write).toBe("redis_unavailable");

    await app.deploy({ REDIS_NODES: [...listed, voter("node-4", await app.startRedis())] });
    await change({ app, expect }, page.command("POST"), "already_member");
    await expect.poll(() => nodeStates(app)).toContain("node-4 alive");
    await expect.poll(write).toBeUndefined();
    expect(await countLarge(ring)).toBe(KEYS.length);
  });
});

rehearse("databases.md", "Move a node", (page) => {
  it("refills the ring's and the quorum's node without traffic", async ({ app, expect }) => {
    const [old, second, third] = await startNodes(app);
    const [ring, quorum] = await writeToBoth(app, "old");
    await awaitRefill({ app, expect }, page);
    const moved = await app.startRedis();

    // The new database is down at first, so the refill cannot outrun the first poll.
    await moved.kill();
    await app.deploy({ REDIS_NODES: redisNodes([moved, second, third]) });
    expect((await callKv(app, page.command("/ring"))).copying).toBeGreaterThan(0);
    const { operation } = await callKv(app, page.command("repair"));
    const repair = page.command("operations", { OPERATION: operation });
    expect(await callKv(app, repair)).toMatchObject({ state: "running" });
    await moved.start();
    await awaitRefill({ app, expect }, page);
    for (const pattern of PATTERNS) expect(await countCopies(moved, pattern)).toBe(KEYS.length);

    await Promise.all([old.loseDisk(), second.kill()]);
    expect(await readKeys(ring)).toEqual(INTACT);
    expect(await readKeys(quorum)).toEqual(INTACT);
  });

  it("does not trust the old database when the deploy is undone", async ({ app, expect }) => {
    const [old, second, third] = await startNodes(app);
    await writeToBoth(app, "old");
    await app.deploy({ REDIS_NODES: redisNodes([await app.startRedis(), second, third]) });
    await awaitRefill({ app, expect }, page);
    const both = await writeToBoth(app, "new");
    for (const pattern of PATTERNS)
      await expect.poll(() => rejection(app, `DELETE /${pattern}/keys/key-0`)).toBeUndefined();

    await app.deploy({ REDIS_NODES: redisNodes([old, second, third]) });
    await awaitRefill({ app, expect }, page);
    await second.kill();
    for (const keys of both)
      expect(await readKeys(keys)).toEqual({ new: KEYS.length - 1, missing: 1 });
  });
});

rehearse("databases.md", "Correct a wrong address", () => {
  it.for(["swapped", "empty"])(
    "finds all keys after %s addresses",
    async (kind, { app, expect }) => {
      const listing = (databases: readonly Database[]) => ({
        REDIS_NODES: redisNodes(databases),
        REDIS_SHARDS: databases.map((database, at) => redisShard(`shard-${at + 1}`, database)),
      });
      const right = await Promise.all([app.startRedis(), app.startRedis(), app.startRedis()]);
      await app.deploy({ ...mainRedis(await app.startRedis()), ...listing(right) });
      const { ring, quorum, shards } = app.client();
      const all = [ring, quorum, shards].map(retrying);
      for (const keys of all) await writeKeys(keys, "old");

      const [first, second, third] = right;
      const wrong =
        kind === "swapped" ? [second, first] : [await app.startRedis(), await app.startRedis()];
      await app.deploy(listing([...wrong, third]));
      const read = (pattern: string) => () => rejection(app, `GET /${pattern}/keys/key-0`);
      await expect.poll(read("coordinator-ring")).toBe("too_few_replicas");
      await expect.poll(read("quorum-consistency")).toBe("too_few_nodes");
      expect(Object.keys(await readKeys(retrying(shards))).sort()).toEqual(["data_lost", "old"]);

      await app.deploy(listing(right));
      await app.deploy(listing(right));
      for (const keys of all) {
        expect(await readKeys(keys)).toEqual(INTACT);
        await writeKeys(keys, "new");
      }
    },
  );
});
