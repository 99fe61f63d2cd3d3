import { beforeAll, describe, it } from "vitest";
import { memorySql } from "../../../local/testing/stores/memory-sql.ts";
import { useTestNodes } from "../../../local/testing/stores/use-test-stores.ts";
import {
  COLLECTION_DELAY_MS,
  collectTombstones,
} from "../../../shared/protocols/quorum-consistency/collect-tombstones.ts";
import { listNames } from "../../../shared/protocols/quorum-consistency/list.ts";
import { Fixture, NODES } from "./fixture.ts";

const nodes = useTestNodes([...NODES, "new"]);
const sql = memorySql();
let before: Fixture;
let after: Fixture;

/** Moves node-3 to the fourth database. Its old database keeps the key `deleted`, and never gets the key `created`. */
beforeAll(async () => {
  before = new Fixture(nodes.databases, sql);
  await before.settle();
  await before.put("deleted", "1");
  const moved = nodes.databases.get("new") ?? { url: "", token: "" };
  after = new Fixture(new Map([...nodes.databases, ["node-3", moved]]), sql);
  await after.settle();
  await after.put("deleted", null);
  after.laterMs = 2 * COLLECTION_DELAY_MS;
  await collectTombstones(after.quorum());
  after.laterMs = 0;
  await after.put("created", "1");
});

describe("a database that was replaced under the same id", () => {
  it("does not count for the listing of an isolate that still calls it", async ({ expect }) => {
    const list = (fixture: Fixture, options = {}) => {
      const quorum = fixture.quorum(options);
      const voters = quorum.voters.filter(({ id }) => id !== "node-2");
      return listNames({ ...quorum, voters }, { prefix: "", after: "", limit: 10 });
    };
    expect((await list(after)).names).toEqual(["created"]);
    await expect(list(before, { deadlineMs: 500 })).rejects.toThrow("not_applied");
  });

  it("is emptied, refilled and votes again when the deploy is rolled back", async ({ expect }) => {
    const undone = new Fixture(nodes.databases, sql);
    expect(await undone.held("deleted")).toEqual([null, null, "1"]);
    await undone.unhurriedRound();
    expect((await undone.quorum().voters[2]?.probe())?.kind).toBe("voting");
    expect(await undone.held("deleted")).toEqual([null, null, null]);
    await undone.settle();
    expect(await undone.held("created")).toEqual(["1", "1", "1"]);
    nodes.faults.add({ target: "node-1", kind: "refuse" });
    await undone.put("created", "2");
    expect(await undone.get("created")).toBe("2");
  });
});
