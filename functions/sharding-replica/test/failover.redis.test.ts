import { beforeEach, describe, it } from "vitest";
import { memorySql } from "../../../local/testing/stores/memory-sql.ts";
import {
  type ReplicatedShards,
  startReplicatedShards,
} from "../../../local/testing/stores/replicated-shards.ts";
import { UpstreamError } from "../../../shared/kernel/errors.ts";
import { shardKeys } from "../../../shared/protocols/sharding-replica/keys.ts";
import {
  MAP_TTL_MS,
  WRITE_ATTEMPT_MS_MAX,
} from "../../../shared/protocols/sharding-replica/shard-map.ts";
import type { RedisPort } from "../../../shared/redis/port.ts";
import { createFixture, type Fixture, newSession } from "./fixture.ts";

const KEYS = Array.from({ length: 40 }, (_, index) => `key-${index}`);
const BEHIND_MS = 30_000;
const ACCEPT_LOSS = { acceptLoss: true };

let pairs: ReplicatedShards;
let fixture: Fixture;
let nowMs: number;
/** The reply to the directory's next call that makes a shard the owner of slots is lost. */
let isNextOwnerUnheard = false;
let beforeFence: () => Promise<void>;
let addressOf: (name: string) => string;
/** Decides whether a call of the directory reaches a database. */
let hidden: (name: string, args: readonly (string | number)[]) => "fine" | "unreachable" | "dead";

function directoryRedis(name: string): RedisPort {
  const redis = pairs.redisNamed(name);
  return {
    command: redis.command,
    async script(script, keys, args) {
      const fate = hidden(name, args);
      if (fate === "dead") throw new Error("the directory dies");
      if (fate === "unreachable") {
        throw new UpstreamError({ dependency: "redis", fault: fate, outcome: "not_applied" });
      }
      if (args[1] === "fenced") await beforeFence();
      const reply = await redis.script(script, keys, args);
      if (!isNextOwnerUnheard || args[1] !== "own") return reply;
      isNextOwnerUnheard = false;
      throw new UpstreamError({ dependency: "redis", fault: "timeout", outcome: "unknown" });
    },
  };
}

beforeEach(async () => {
  hidden = () => "fine";
  beforeFence = async () => {};
  addressOf = (name) => name;
  pairs = await startReplicatedShards(["a", "b"]);
  nowMs = Date.now();
  fixture = createFixture({
    sql: memorySql(),
    shards: pairs.shards,
    redisNamed: pairs.redisNamed,
    directoryRedis,
    addressOf: (name) => addressOf(name),
    clock: () => nowMs,
    directorySleep: async (ms) => {
      await new Promise((wake) => setTimeout(wake, ms / 50));
      nowMs += ms;
    },
  });
  await fixture.directory.map();
  await pairs.caughtUp();
  return () => pairs.stop();
});

const finish = async () => {
  for (let waitMs = await fixture.directory.work(); waitMs !== null;) {
    nowMs += waitMs;
    waitMs = await fixture.directory.work();
  }
  return fixture.directory.migration("latest")?.phase;
};
const shown = async () => {
  const values: (string | null)[] = [];
  for (const key of KEYS) values.push(await fixture.isolate().textOf(newSession(), key, "primary"));
  return new Set(values);
};

describe("a promotion", () => {
  it("loses nothing while the old primary responds, and no session notices it", async ({
    expect,
  }) => {
    const worker = fixture.isolate();
    const session = newSession();
    for (const key of KEYS) await worker.put(session, key, "1");
    const reply = await fixture.directory.promote("a");
    expect(reply).toEqual({
      kind: "promoted",
      replica: "replica",
      lostAtMost: { writes: 0, sinceMs: 0, slots: 0 },
    });
    for (const key of KEYS) {
      expect(await worker.get(session, key)).toMatchObject({ isReset: false });
      expect(await worker.textOf(session, key)).toBe("1");
      await worker.put(session, key, "2");
      expect(await fixture.isolate().textOf(session, key)).toBe("2");
    }
  });

  it("is rejected if the old primary responds and no replica catches up, and the primary keeps serving", async ({
    expect,
  }) => {
    const worker = fixture.isolate();
    const session = newSession();
    pairs.lag(BEHIND_MS);
    for (const key of KEYS) await worker.put(session, key, "1");
    expect(await fixture.directory.promote("a")).toEqual({ kind: "no_candidate" });
    for (const key of KEYS) {
      expect(await worker.textOf(session, key)).toBe("1");
      await worker.put(session, key, "2");
      expect(await fixture.isolate().textOf(session, key)).toBe("2");
    }
  });

  it("loses nothing without consent if the primary fails after it was read", async ({ expect }) => {
    pairs.lag(BEHIND_MS);
    for (const key of KEYS) await fixture.isolate().put(newSession(), key, "1");
    hidden = (name, args) =>
      name === "a/primary" && args[1] === "fenced" ? "unreachable" : "fine";
    expect(await fixture.directory.promote("a")).toMatchObject({ kind: "may_lose_writes" });
    expect(await fixture.directory.work()).toBeNull();
    expect(await shown()).toEqual(new Set(["1"]));
  });

  it("reports what may be lost when the primary is dead, and notifies sessions that had seen it", async ({
    expect,
  }) => {
    const worker = fixture.isolate();
    const session = newSession();
    for (const key of KEYS) await worker.put(session, key, "old");
    await pairs.caughtUp();
    pairs.lag(BEHIND_MS);
    for (const key of KEYS) await worker.put(session, key, "new");
    await pairs.killPrimary("a");
    const startedMs = nowMs;
    let waitedMs = 0;
    hidden = (name, args) => {
      if (name === "a/replica" && args[1] === "own") waitedMs = nowMs - startedMs;
      return "fine";
    };
    const reply = await fixture.directory.promote("a", ACCEPT_LOSS);
    expect(reply).toMatchObject({ kind: "promoted", lostAtMost: { writes: null } });
    // The old primary may only be unreachable for the directory, so the promotion waits until no Worker can write to
    // it.
    expect(waitedMs).toBe(MAP_TTL_MS + WRITE_ATTEMPT_MS_MAX);
    const next = fixture.isolate();
    const shown = new Set<string | null>();
    const resets: boolean[] = [];
    for (const key of KEYS) {
      resets.push((await next.get(session, key)).isReset);
      shown.add(await next.textOf(session, key));
    }
    expect(resets.filter(Boolean)).toEqual([true]);
    expect([...shown].sort()).toEqual(["new", "old"]);
    for (const key of KEYS) await next.put(session, key, "newest");
    for (const key of KEYS) expect(await next.textOf(session, key)).toBe("newest");
  });
});

describe("a promotion of an unhealthy shard", () => {
  it("needs consent if the primary has lost the mark of a slot, and serves the others", async ({
    expect,
  }) => {
    const reply = await fixture.directory.map();
    const slot = reply.kind === "map" ? reply.map.owners.indexOf(0) : -1;
    const stripe = shardKeys(fixture.instance, "a").stripe(slot);
    await pairs.redisNamed("a/primary").command(["HDEL", stripe, slot]);
    await pairs.caughtUp();
    pairs.lag(BEHIND_MS);
    for (const key of KEYS) await fixture.isolate().put(newSession(), key, "1");
    expect(await fixture.directory.promote("a")).toMatchObject({ kind: "may_lose_writes" });
    expect(await shown()).toEqual(new Set(["1"]));
  });

  it("does not mistake a new replica for the promoted one that had the same id", async ({
    expect,
  }) => {
    // The clock of this test is faster than replication on a busy machine.
    while ((await fixture.directory.promote("a")).kind === "no_candidate");
    const primary = async () => {
      const reply = await fixture.replaceDirectory().map();
      return reply.kind === "map" ? reply.map.shards.find(({ id }) => id === "a")?.primary : null;
    };
    expect(await primary()).toBe("a/replica");
    // The next configuration: the promoted database is the primary, and there is a new replica.
    addressOf = (name) => ({ "a/primary": "a/replica", "a/replica": "a/new" })[name] ?? name;
    expect(await primary()).toBe("a/primary");
  });

  it("restores the data from the replica when the primary came back empty", async ({ expect }) => {
    for (const key of KEYS) await fixture.isolate().put(newSession(), key, "1");
    await pairs.caughtUp();
    pairs.lag(BEHIND_MS);
    await pairs.redisNamed("a/primary").command(["FLUSHALL"]);
    expect(await fixture.directory.promote("a")).toMatchObject({
      kind: "may_lose_writes",
      failure: null,
    });
    const reply = await fixture.directory.promote("a", ACCEPT_LOSS);
    expect(reply).toMatchObject({ kind: "promoted", lostAtMost: { writes: null } });
    for (const key of KEYS) {
      expect(await fixture.isolate().textOf(newSession(), key, "primary")).toBe("1");
    }
  });

  it("does not pick a replica that has meanwhile copied an empty primary", async ({ expect }) => {
    beforeFence = async () => {
      await pairs.redisNamed("a/primary").command(["FLUSHALL"]);
      await pairs.caughtUp();
    };
    expect(await fixture.directory.promote("a", ACCEPT_LOSS)).toEqual({ kind: "no_candidate" });
    const kinds = new Set<string>();
    for (const key of KEYS) kinds.add((await fixture.isolate().get(newSession(), key)).kind);
    expect(kinds).toEqual(new Set(["read", "lost"]));
  });

  it("that failed leaves no replica serving stale values forever", async ({ expect }) => {
    for (const key of KEYS) await fixture.isolate().put(newSession(), key, "1");
    await pairs.caughtUp();
    isNextOwnerUnheard = true;
    expect(await fixture.directory.promote("a")).toEqual({ kind: "no_candidate" });
    for (const key of KEYS) await fixture.isolate().put(newSession(), key, "2");
    // Only the replica of the other shard still follows its primary.
    await pairs.redisNamed("b/primary").command(["WAIT", 1, 5_000]);
    for (const key of KEYS) {
      expect([key, await fixture.isolate().textOf(newSession(), key)]).toEqual([key, "2"]);
    }
  });

  it("that failed leaves the shard without a primary until the old one responds", async ({
    expect,
  }) => {
    for (const key of KEYS) await fixture.isolate().put(newSession(), key, "1");
    await pairs.caughtUp();
    hidden = (name) => (name === "a/primary" ? "unreachable" : "fine");
    isNextOwnerUnheard = true;
    expect(await fixture.directory.promote("a", ACCEPT_LOSS)).toEqual({ kind: "no_candidate" });
    const kinds = new Set<string>();
    for (const key of KEYS) kinds.add((await fixture.isolate().put(newSession(), key, "2")).kind);
    expect(kinds).toEqual(new Set(["decided", "failed"]));
    const before = await fixture.directory.map();
    expect(await fixture.directory.work()).toBeGreaterThan(0);
    // Nothing has changed, so no Worker needs another map.
    expect(await fixture.directory.map()).toEqual(before);
    hidden = () => "fine";
    expect(await fixture.directory.work()).toBeNull();
    for (const key of KEYS) {
      expect(await fixture.isolate().put(newSession(), key, "3")).toMatchObject({
        kind: "decided",
      });
    }
    await pairs.redisNamed("b/primary").command(["WAIT", 1, 5_000]);
    for (const key of KEYS) {
      expect([key, await fixture.isolate().textOf(newSession(), key)]).toEqual([key, "3"]);
    }
  });

  it("brings the old primary back after an earlier promotion stopped halfway", async ({
    expect,
  }) => {
    for (const key of KEYS) await fixture.isolate().put(newSession(), key, "1");
    await pairs.caughtUp();
    let isFenced = false;
    hidden = (name, args) => {
      isFenced ||= args[1] === "fenced";
      return isFenced && name === "a/replica" ? "dead" : "fine";
    };
    await expect(fixture.directory.promote("a")).rejects.toThrow("dies");
    fixture.replaceDirectory();
    hidden = (name) => (name === "a/replica" ? "unreachable" : "fine");
    expect(await fixture.directory.promote("a")).toEqual({ kind: "no_candidate" });
    for (const key of KEYS) await fixture.isolate().put(newSession(), key, "2");
  });

  it("reports slots that had just moved to the shard and are not on the replica", async ({
    expect,
  }) => {
    for (const key of KEYS) await fixture.isolate().put(newSession(), key, "1");
    await pairs.caughtUp();
    pairs.lag(BEHIND_MS);
    await fixture.directory.start("leave", "b");
    expect(await finish()).toBe("done");
    await pairs.killPrimary("a");
    expect(await fixture.directory.promote("a")).toMatchObject({
      kind: "may_lose_writes",
      slots: 512,
    });
    const reply = await fixture.directory.promote("a", ACCEPT_LOSS);
    expect(reply).toMatchObject({ kind: "promoted", lostAtMost: { slots: 512 } });
    const kinds = new Set<string>();
    for (const key of KEYS) kinds.add((await fixture.isolate().get(newSession(), key)).kind);
    expect(kinds).toEqual(new Set(["read", "lost"]));
    expect(await fixture.directory.acceptLoss()).toBe(512);
    expect(await shown()).toEqual(new Set(["1", null]));
  });
});

describe("a promotion while slots move", () => {
  it("of the source finds the owner of slots that were between two shards", async ({ expect }) => {
    for (const key of KEYS) await fixture.isolate().put(newSession(), key, "1");
    await fixture.directory.start("leave", "b");
    isNextOwnerUnheard = true;
    await expect(fixture.directory.work()).rejects.toThrow("timeout");
    expect(await fixture.directory.promote("b")).toMatchObject({ kind: "promoted" });
    expect(await shown()).toEqual(new Set(["1"]));
    expect(await finish()).toBe("done");
    expect(await shown()).toEqual(new Set(["1"]));
  });

  it("of a dead target returns the slots that had not reached its replica", async ({ expect }) => {
    for (const key of KEYS) await fixture.isolate().put(newSession(), key, "1");
    await pairs.caughtUp();
    pairs.lag(BEHIND_MS);
    await fixture.directory.start("leave", "b");
    await fixture.directory.work();
    await pairs.killPrimary("a");
    expect(await fixture.directory.promote("a", ACCEPT_LOSS)).toMatchObject({ kind: "promoted" });
    expect(await shown()).toEqual(new Set(["1"]));
    expect(await finish()).toBe("done");
    expect(await shown()).toEqual(new Set(["1"]));
  });
});
