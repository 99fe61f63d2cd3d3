import { beforeEach, describe, it } from "vitest";
import { memorySql } from "../../../local/testing/stores/memory-sql.ts";
import { InMemoryRing, NODES } from "./in-memory-ring.ts";

const KEYS = Array.from({ length: 12 }, (_, at) => `key-${at}`);
const MINUTE_MS = 60_000;

let ring: InMemoryRing;

// No test calls the ring between its fault and the status that it checks.
beforeEach(async () => {
  ring = new InMemoryRing(memorySql());
  for (const key of KEYS) await ring.put(key, "1");
  await ring.advanceTime(MINUTE_MS);
});

async function values() {
  const found = new Set<string | undefined>();
  for (const key of KEYS) found.add(await ring.get(key));
  return [...found];
}

describe("after a backup that predates an election was restored", () => {
  beforeEach(async () => {
    const restore = ring.backUp();
    for (const node of NODES) {
      ring.down.add(node);
      await ring.put(KEYS.find((key) => ring.leaderOf(key) === node) ?? "", "2");
      ring.down.clear();
      await ring.advanceTime(10 * MINUTE_MS);
    }
    restore(...NODES);
  });

  it("the first recovery reopens the ring for good", async ({ expect }) => {
    expect(await ring.coordinator.recover()).toMatchObject({ recovered: 256, lost: 0 });
    expect(await ring.coordinator.recover()).toMatchObject({ recovered: 0, lost: 0 });
    expect(await values()).toEqual(["1"]);
    await ring.advanceTime(MINUTE_MS);
    expect(await ring.state()).toMatchObject({ lost: 0, copying: 0 });
  });

  it("the state shows the loss", async ({ expect }) => {
    expect((await ring.state()).lost).toBe(256);
  });
});

describe("a recovery", () => {
  it("changes nothing in a ring that only has one node down", async ({ expect }) => {
    const before = ring.coordinator.texts();
    ring.down.add("node-1");
    expect(await ring.coordinator.recover()).toMatchObject({ recovered: 0, lost: 0 });
    expect(ring.coordinator.texts()).toEqual(before);
  });

  it("waits for a node that is down while another is empty, until it is unlisted", async ({
    expect,
  }) => {
    ring.down.add("node-1");
    ring.models.get("node-2")?.empty();
    expect(await ring.coordinator.recover()).toMatchObject({
      code: "would_lose_quorum",
      detail: expect.stringContaining("node-1"),
    });
    ring.listed = ["node-2", "node-3"];
    ring.deploy({});
    expect(await ring.coordinator.recover()).toMatchObject({ recovered: 256, lost: 0 });
    expect(await values()).toEqual(["1"]);
  });
});

describe("`copying`", () => {
  it("is 0 only once a moved node has every key", async ({ expect }) => {
    ring.deploy({ "node-1": "new" });
    expect((await ring.state()).copying).toBe(256);
    await ring.advanceTime(MINUTE_MS);
    expect((await ring.state()).copying).toBe(0);
    expect(ring.elsewhere.get("node-1 new")?.records).toEqual(ring.models.get("node-2")?.records);
  });

  it("counts a moved node before its new database has responded", async ({ expect }) => {
    ring.down.add("node-1");
    ring.deploy({ "node-1": "new" });
    expect((await ring.state()).copying).toBe(256);
  });

  it("counts a node that was emptied", async ({ expect }) => {
    ring.models.get("node-1")?.empty();
    expect((await ring.state()).copying).toBe(256);
  });
});

describe("a bootstrap whose missing node is removed from a list of three", () => {
  it("is refused until there is a third voter, and has to be repeated", async ({ expect }) => {
    ring.down.add("node-1");
    ring.listed = ["node-2", "node-3"];
    ring.deploy({});
    expect(await ring.coordinator.bootstrap()).toMatchObject({
      detail: expect.stringContaining("needs three voters"),
    });
    ring.listed = NODES;
    ring.down.clear();
    ring.deploy({ "node-1": "new" });
    await ring.advanceTime(MINUTE_MS);
    expect(await values()).toEqual(["1"]);
    await ring.coordinator.bootstrap();
    await ring.probe();
    await ring.advanceTime(MINUTE_MS);
    expect(ring.operation()?.state).toBe("done");
    expect(await values()).toEqual([undefined]);
  });
});
