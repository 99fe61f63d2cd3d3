import { beforeEach, describe, it } from "vitest";
import { memorySql } from "../../../local/testing/stores/memory-sql.ts";
import { InMemoryRing, NODES } from "./in-memory-ring.ts";

const KEYS = Array.from({ length: 12 }, (_, at) => `key-${at}`);
const MINUTE_MS = 60_000;

let ring: InMemoryRing;

/** Lets the coordinator act on an operator's request. */
async function settle(): Promise<void> {
  await ring.probe();
  await ring.advanceTime(10 * MINUTE_MS);
}

async function values() {
  const found = new Set<string | undefined>();
  for (const key of KEYS) found.add(await ring.get(key));
  return [...found];
}

describe("a node that was removed while it was down, and still has keys that were deleted since", () => {
  beforeEach(async () => {
    ring = new InMemoryRing(memorySql());
    ring.listed = [...NODES, "node-4"];
    ring.deploy({ "node-4": "own" });
    for (const key of KEYS) await ring.put(key, "1");
    await ring.advanceTime(MINUTE_MS);
    ring.down.add("node-4");
    await settle();
    ring.coordinator.leave("node-4");
    await settle();
    for (const key of KEYS) await ring.put(key, null);
    await ring.advanceTime(120 * MINUTE_MS);
  });

  it("cannot join while it is down", async ({ expect }) => {
    expect(await ring.coordinator.join("node-4")).toMatchObject({ code: "would_lose_quorum" });
  });

  it("joins before a probe has seen it return", async ({ expect }) => {
    ring.down.clear();
    expect(ring.coordinator.down()).toEqual(["node-4"]);
    expect(await ring.coordinator.join("node-4")).toMatchObject({ kind: "begun" });
    ring.schedule();
    await ring.advanceTime(MINUTE_MS);
    expect(ring.operation()).toMatchObject({ kind: "join", state: "done" });
  });

  it("brings no key back, even if another node fails during the join", async ({ expect }) => {
    expect(ring.records()).toBe(0);
    ring.down.clear();
    await ring.coordinator.join("node-4");
    ring.schedule();
    await ring.advanceTime(0);
    ring.down.add("node-2");
    await settle();
    expect(await values()).toEqual([undefined]);
    ring.down.clear();
    await settle();
    expect(ring.operation()).toMatchObject({ kind: "join", state: "done" });
    expect(await values()).toEqual([undefined]);
  });
});
