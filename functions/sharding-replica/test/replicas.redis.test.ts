import { afterAll, beforeAll, beforeEach, describe, it } from "vitest";
import { memorySql } from "../../../local/testing/stores/memory-sql.ts";
import {
  type ReplicatedShards,
  startReplicatedShards,
} from "../../../local/testing/stores/replicated-shards.ts";
import { createFixture, type Fixture, newSession } from "./fixture.ts";

/** Longer than any of these tests takes, so a replica that is behind stays behind. */
const BEHIND_MS = 30_000;

let pairs: ReplicatedShards;
let fixture: Fixture;

beforeAll(async () => {
  pairs = await startReplicatedShards(["a", "b"]);
});
afterAll(() => pairs.stop());
beforeEach(async () => {
  pairs.lag(0);
  fixture = createFixture({ sql: memorySql(), shards: pairs.shards, redisNamed: pairs.redisNamed });
  await fixture.directory.map();
  await pairs.caughtUp();
});

const KEYS = Array.from({ length: 20 }, (_, index) => `key-${index}`);

describe("a read", () => {
  it("is served by a replica that has what the session has seen, otherwise by the primary", async ({
    expect,
  }) => {
    const worker = fixture.isolate();
    const session = newSession();
    await worker.put(session, "k", "old");
    await pairs.caughtUp();
    expect(await worker.get(session, "k")).toMatchObject({ servedBy: { role: "replica" } });
    pairs.lag(BEHIND_MS);
    await worker.put(session, "k", "new");
    expect(await worker.textOf(newSession(), "k")).toBe("old");
    expect(await worker.textOf(session, "k")).toBe("new");
    expect(await worker.get(session, "k")).toMatchObject({ servedBy: { role: "primary" } });
  });

  it("shows a session its own writes and deletions while all replicas are behind", async ({
    expect,
  }) => {
    const [writer, reader] = [fixture.isolate(), fixture.isolate()];
    const session = newSession();
    for (const key of KEYS) await writer.put(session, key, "old");
    await pairs.caughtUp();
    pairs.lag(BEHIND_MS);
    for (const [index, key] of KEYS.entries()) {
      if (index % 2 === 0) await writer.put(session, key, "new");
      else await writer.delete(session, key);
    }
    for (const [index, key] of KEYS.entries()) {
      expect(await reader.textOf(session, key), key).toBe(index % 2 === 0 ? "new" : null);
      expect(await reader.textOf(newSession(), key), key).toBe("old");
    }
  });

  it("never returns older data than the session has read from a primary", async ({ expect }) => {
    const worker = fixture.isolate();
    await worker.put(newSession(), "k", "old");
    await worker.put(newSession(), "gone", "old");
    await pairs.caughtUp();
    pairs.lag(BEHIND_MS);
    await worker.put(newSession(), "k", "new");
    await worker.delete(newSession(), "gone");
    const session = newSession();
    expect(await worker.textOf(session, "k")).toBe("old");
    expect(await worker.textOf(session, "k", "primary")).toBe("new");
    expect(await worker.textOf(session, "k")).toBe("new");
    expect(await worker.textOf(session, "gone", "primary")).toBeNull();
    expect(await worker.textOf(session, "gone")).toBeNull();
  });
});

describe("a session while slots move and all replicas are behind", () => {
  it("reads its own writes through Workers with different maps, even after a rollback", async ({
    expect,
  }) => {
    const [old, other] = [fixture.isolate(), fixture.isolate()];
    const session = newSession();
    for (const key of KEYS) await old.put(session, key, "1");
    await pairs.caughtUp();
    pairs.lag(BEHIND_MS);
    const started = await fixture.directory.start("leave", "b");
    if (started.kind !== "started") throw new Error(started.kind);
    const shown = async () => {
      const values: (string | null)[] = [];
      for (const key of KEYS) {
        for (const worker of [old, other]) values.push(await worker.textOf(session, key));
      }
      return new Set(values);
    };
    await fixture.directory.work();
    for (const key of KEYS) await other.put(session, key, "2");
    expect(await shown()).toEqual(new Set(["2"]));
    const stranger = newSession();
    expect(["1", "2"]).toContain(await old.textOf(stranger, KEYS[0] ?? ""));
    expect(fixture.directory.rollBack("latest")).toMatchObject({ kind: "rolling_back" });
    await fixture.directory.work();
    expect(fixture.directory.migration(started.migration)?.phase).toBe("rolled_back");
    expect(await shown()).toEqual(new Set(["2"]));
    for (const key of KEYS) await other.delete(session, key);
    expect(await shown()).toEqual(new Set([null]));
  });
});
