import { beforeEach, describe, it } from "vitest";
import { memorySql } from "../../../local/testing/stores/memory-sql.ts";
import { useTestNodes } from "../../../local/testing/stores/use-test-stores.ts";
import { STRIPES, stripeOf } from "../../../shared/protocols/quorum-consistency/node-interface.ts";
import { Fixture, NODES } from "./fixture.ts";

const ALL_NODES = [...NODES, "node-4", "node-5"];
const HOUR_MS = 3_600_000;
const BLOCKED = { inMs: 500, isBlocked: true };

const nodes = useTestNodes(ALL_NODES);
let sql: ReturnType<typeof memorySql>;
let quorum: Fixture;

beforeEach(async () => {
  sql = memorySql();
  quorum = new Fixture(nodes.databases, sql);
  for (const id of ALL_NODES) await quorum.emptyNode(id);
  await quorum.settle();
  await quorum.put("key", "1");
});

/** The Worker and its keeper after a deploy that lists these voters. */
const deploy = (...voters: readonly string[]) => new Fixture(nodes.databases, sql, voters);

describe("the check for lost nodes", () => {
  it("sends no command while the nodes are healthy", async ({ expect }) => {
    const before = await quorum.commands();
    expect(await quorum.keeper.checkLoss()).toEqual({ lostNodes: 0, isRoundDue: false });
    expect(await quorum.commands()).toBe(before);
  });

  it("sees a restore immediately, however long the loss has lasted", async ({ expect }) => {
    // An empty database stands in for node-1 until it is restored.
    const empty = nodes.databases.get("node-4") ?? { url: "", token: "" };
    const lost = new Fixture(new Map([...nodes.databases, ["node-1", empty]]), sql).keeper;
    await quorum.emptyNode("node-2");
    lost.pauseMs(await lost.round(), Date.now() - HOUR_MS);
    expect(await lost.checkLoss()).toEqual({ lostNodes: 2, isRoundDue: false });
    quorum = deploy(...NODES);
    const { keeper } = quorum;
    expect(await keeper.checkLoss()).toEqual({ lostNodes: 0, isRoundDue: true });
    await keeper.round();
    expect(keeper.pauseMs(BLOCKED, Date.now())).toBe(500);
    await quorum.settle();
    expect(await quorum.held("key")).toEqual(["1", "1", "1"]);
  });

  it("sees that a node which was down has returned empty", async ({ expect }) => {
    for (const id of ["node-1", "node-2"]) await quorum.emptyNode(id);
    nodes.faults.add({ target: "node-1", kind: "refuse" });
    await quorum.keeper.round();
    expect(quorum.rows.metadata.lostNodes).toBe(0);
    nodes.faults.clear();
    await quorum.reached();
    expect(await quorum.keeper.checkLoss()).toEqual({ lostNodes: 2, isRoundDue: true });
  });
});

describe("voters with new ids", () => {
  it.for([
    ["node-2", "node-3", "node-4"],
    ["node-3", "node-4", "node-5"],
  ])("are not mistaken for data loss: %s, %s and %s", async (voters, { expect }) => {
    const changed = deploy(...voters);
    await changed.keeper.round();
    expect((await changed.keeper.checkLoss()).lostNodes).toBe(0);
    await expect(changed.get("key")).rejects.toMatchObject({ reason: "other_members" });
    await expect(changed.put("key", "2")).rejects.toMatchObject({ reason: "other_members" });
    expect(await deploy(...NODES).get("key")).toBe("1");
  });
});

describe("a repair", () => {
  it("starts over if a node is emptied while it runs", async ({ expect }) => {
    const { keeper, rows } = quorum;
    const id = keeper.begin("repair", "");
    const operation = rows.operations.find(id);
    if (operation !== null) rows.operations.save({ ...operation, moved: stripeOf("key") + 1 });
    await quorum.emptyNode("node-1");
    while (rows.metadata.repairFrom === null) await keeper.round();
    expect(keeper.operation(id)).toMatchObject({ state: "running", moved: 0 });
    await quorum.settle();
    expect(keeper.operation(id)).toMatchObject({ state: "done", moved: STRIPES });
  });
});

describe("a bootstrap whose missing node is removed from a list of three", () => {
  it("is refused until there is a third voter", async ({ expect }) => {
    nodes.faults.add({ target: "node-1", kind: "refuse" });
    await expect(deploy("node-2", "node-3").bootstrap()).rejects.toThrow("needs three voters");
    expect(await quorum.get("key")).toBe("1");
    const replaced = deploy("node-2", "node-3", "node-4");
    const id = await replaced.bootstrap();
    await replaced.settle();
    expect(replaced.keeper.operation(id)?.state).toBe("done");
    expect(await replaced.get("key")).toBeNull();
  });
});
