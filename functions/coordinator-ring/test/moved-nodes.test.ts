import { beforeEach, describe, it } from "vitest";
import { memorySql } from "../../../local/testing/stores/memory-sql.ts";
import type { NodeModel } from "../../../shared/protocols/coordinator-ring/test/node-model.ts";
import { copyOf, InMemoryRing, type Isolate, NODES } from "./in-memory-ring.ts";

const KEYS = Array.from({ length: 12 }, (_, at) => `key-${at}`);
const MINUTE_MS = 60_000;
const MOVED = { "node-1": "new" };

let ring: InMemoryRing;

beforeEach(async () => {
  ring = new InMemoryRing(memorySql());
  await writeAll("first");
  await ring.advanceTime(MINUTE_MS);
});

async function writeAll(text: string, isolate?: Isolate): Promise<void> {
  for (const key of KEYS) await ring.put(key, text, undefined, isolate);
}

/** The distinct values of all keys. */
async function values(isolate?: Isolate) {
  const found = new Set<string | undefined>();
  for (const key of KEYS) found.add(await ring.get(key, isolate));
  return [...found];
}

const first = (node: string) => ring.models.get(node) as NodeModel;

/** Makes a test fail if the coordinator deletes anything from the nodes' first databases. */
function forbidDeleting(): void {
  for (const model of ring.models.values()) {
    model.forget = () => {
      throw new Error("an intact database was emptied");
    };
  }
}

describe("a node that moves to an empty database", () => {
  it("lets old and new isolates write, and see each other's writes", async ({ expect }) => {
    const old = ring.deploy(MOVED);
    await ring.advanceTime(MINUTE_MS);
    const untouched = structuredClone(first("node-1").records);
    await writeAll("new");
    expect(await values(old)).toEqual(["new"]);
    await writeAll("old", old);
    expect(await values()).toEqual(["old"]);
    expect(first("node-1").records).toEqual(untouched);
  });

  it("gets the writes of old isolates, and leads again once they are gone", async ({ expect }) => {
    const old = ring.deploy(MOVED);
    await ring.advanceTime(MINUTE_MS);
    await writeAll("old", old);
    await ring.advanceTime(MINUTE_MS);
    expect(ring.elsewhere.get("node-1 new")?.records).toEqual(first("node-2").records);
    const leaders = () => KEYS.map((key) => ring.leaderOf(key));
    expect(leaders()).not.toContain("node-1");
    await ring.advanceTime(10 * MINUTE_MS);
    expect(leaders()).toContain("node-1");
  });

  it("is refilled when the deploy is rolled back, and never serves its old values", async ({
    expect,
  }) => {
    ring.deploy(MOVED);
    await ring.advanceTime(MINUTE_MS);
    // Only the new database and node-3 get these writes.
    ring.down.add("node-2");
    await writeAll("second");
    ring.down.clear();
    ring.down.add("node-3");
    ring.deploy({});
    await expect(ring.get("key-0")).rejects.toMatchObject({ fault: "refused" });
    ring.down.clear();
    await ring.advanceTime(MINUTE_MS);
    await ring.probe();
    await ring.advanceTime(MINUTE_MS);
    ring.down.add("node-3");
    expect(await values()).toEqual(["second"]);
  });

  it("keeps every partition open while the stale records are deleted", async ({ expect }) => {
    ring.deploy(MOVED);
    await ring.advanceTime(MINUTE_MS);
    const stale = first("node-1");
    const forget = stale.forget.bind(stale);
    const isOpen: boolean[] = [];
    stale.forget = (request) => {
      const published = Number.parseInt(ring.coordinator.texts()[request.partition] ?? "", 10);
      isOpen.push(first("node-2").partitions.get(request.partition)?.promised === published);
      return forget(request);
    };
    ring.deploy({});
    await ring.advanceTime(MINUTE_MS);
    expect(isOpen).toEqual(Array(256).fill(true));
  });
});

describe("a new address for the same data", () => {
  it("deletes nothing if it is a second URL, even for all nodes at once", async ({ expect }) => {
    forbidDeleting();
    for (const node of NODES) ring.elsewhere.set(`${node} alias`, first(node));
    const old = ring.deploy(Object.fromEntries(NODES.map((node) => [node, "alias"])));
    await ring.advanceTime(MINUTE_MS);
    await writeAll("old", old);
    expect(await values()).toEqual(["old"]);
  });

  it("excludes the original if it is a copy", async ({ expect }) => {
    ring.elsewhere.set(
      "node-1 new",
      copyOf(first("node-1"), () => ring.nowMs),
    );
    const old = ring.deploy(MOVED);
    await ring.advanceTime(MINUTE_MS);
    ring.down.add("node-2");
    await writeAll("new");
    await expect(ring.put("key-0", "old", undefined, old)).rejects.toThrow();
  });
});

describe("wrong addresses", () => {
  it.for([2, 3])(
    "of %i nodes close the ring only until they are corrected",
    async (count, { expect }) => {
      forbidDeleting();
      ring.deploy(Object.fromEntries(NODES.slice(0, count).map((node) => [node, "wrong"])));
      await ring.advanceTime(60 * MINUTE_MS);
      expect(ring.lost()).toBe(256);
      ring.deploy({ "node-1": "still wrong", "node-2": "wrong" });
      await ring.advanceTime(MINUTE_MS);
      ring.deploy({});
      await ring.advanceTime(1_000);
      expect(ring.lost()).toBe(0);
      expect(await values()).toEqual(["first"]);
      await writeAll("second");
      await ring.advanceTime(MINUTE_MS);
      expect(KEYS.every((key) => ring.isAlike(key))).toBe(true);
    },
  );

  it("do not cause a backup to be trusted after a real loss", async ({ expect }) => {
    const restore = ring.backUp();
    for (const node of ["node-1", "node-2"]) first(node).empty();
    await ring.probe();
    await ring.advanceTime(MINUTE_MS);
    ring.deploy({ "node-1": "wrong", "node-2": "wrong" });
    await ring.advanceTime(MINUTE_MS);
    restore("node-1", "node-2");
    ring.deploy({});
    await ring.advanceTime(MINUTE_MS);
    expect(ring.lost()).toBe(256);
  });
});
