import { beforeEach, describe, it } from "vitest";
import { ROLLBACK_MS } from "../../../durable-objects/sharding-replica/migrate.ts";
import { ignoreStalls } from "../../../local/testing/faults/ignore-stalls.ts";
import { spyOnLog } from "../../../local/testing/spy-on-log.ts";
import { memorySql } from "../../../local/testing/stores/memory-sql.ts";
import { useDirectRedis } from "../../../local/testing/stores/use-test-stores.ts";
import { WRITE_EXPIRY_MARGIN_MS } from "../../../shared/kernel/deadline.ts";
import { UpstreamError, type UpstreamFault } from "../../../shared/kernel/errors.ts";
import { sleep } from "../../../shared/kernel/time.ts";
import { shardKeys } from "../../../shared/protocols/sharding-replica/keys.ts";
import type { RedisPort, Script } from "../../../shared/redis/port.ts";
import { toMember } from "../redis/records.ts";
import { writeAll } from "../write.ts";
import { contentOf, createFixture, type Fixture, newOp, newSession } from "./fixture.ts";

const SHARDS = ["a", "b", "c", "d"].map((id) => ({ id, primary: id, replicas: [] }));
const KEYS = Array.from({ length: 60 }, (_, index) => `key-${index}`);

interface Call {
  readonly shard: string;
  readonly script: Script;
  readonly args: readonly (string | number)[];
}

const redis = useDirectRedis();
let fixture: Fixture;
let nowMs: number;
/** Replaces the reply of a shard to the directory; undefined lets the call through. */
let instead: (call: Call) => string[] | undefined;
/** Throws when the reply of the shard to the directory is lost. */
let heard: (call: Call) => void;
/** The faults of the callers' next calls; null lets a call through. */
let faults: (UpstreamFault | null)[];
/** Minimum duration of each pause of a caller. */
let pauseMinMs: number;

function directoryRedis(shard: string): RedisPort {
  return {
    command: redis.command,
    async script(script, keys, args) {
      const call = { shard, script, args };
      const reply = instead(call) ?? (await redis.script(script, keys, args));
      heard(call);
      return reply;
    },
  };
}

const callersRedis: RedisPort = {
  command: (args) => redis.command(args),
  async script(script, keys, args) {
    const fault = faults.shift() ?? null;
    if (fault === null) return await redis.script(script, keys, args);
    const outcome = fault === "timeout" ? "unknown" : "not_applied";
    throw new UpstreamError({ dependency: "redis", fault, outcome });
  },
};

function unreachable(): never {
  throw new UpstreamError({ dependency: "redis", fault: "unreachable", outcome: "not_applied" });
}

const isOwning = ({ shard, args }: Call) => shard === "d" && args[1] === "own";
const isDigest = ({ script }: Call) => script.source.includes("return digests");

beforeEach(async () => {
  instead = () => undefined;
  heard = () => {};
  faults = [];
  pauseMinMs = 0;
  nowMs = Date.now();
  fixture = createFixture({
    sql: memorySql(),
    shards: SHARDS,
    redisNamed: () => callersRedis,
    directoryRedis,
    clock: () => nowMs,
    sleep: (ms) => sleep(Math.max(ms, pauseMinMs)),
  });
  for (const key of KEYS) await fixture.isolate().put(newSession(), key, key);
  await fixture.directory.start("join", "d");
});

async function finish(): Promise<string | undefined> {
  for (let waitMs = await fixture.directory.work(); waitMs !== null;) {
    nowMs += waitMs;
    waitMs = await fixture.directory.work();
  }
  return fixture.directory.migration("latest")?.phase;
}

function watchWarnings() {
  const warn = spyOnLog("warn");
  return warn;
}

/** The states of all marks on a shard. */
async function statesOf(shard: string): Promise<readonly string[]> {
  const states = new Set<string>();
  for (const stripe of shardKeys(fixture.instance, shard).stripes()) {
    for (const field of (await redis.command(["HVALS", stripe])) as (string | number)[]) {
      const [, state] = String(field).split(" ");
      if (state !== undefined) states.add(state);
    }
  }
  return [...states];
}

async function writeEach(
  deadlineMs: number,
  worker = fixture.isolate(),
): Promise<ReadonlySet<string>> {
  const context = worker.request({ deadlineMs });
  const writes = KEYS.map((key) => ({ ...toMember("test", key), content: contentOf("new") }));
  const batch = { writes, op: newOp(), condition: { kind: "none" } } as const;
  const written = await writeAll(context, newSession(), batch);
  return new Set([...written.values()].map(({ kind }) => kind));
}

describe("a migration", () => {
  it("is rolled back when the copies never become equal, and leaves nothing on the target", async ({
    expect,
  }) => {
    let digests = 0;
    instead = (call) =>
      isDigest(call) ? Array.from({ length: 16 }, () => `${++digests}`) : undefined;
    const warn = watchWarnings();
    expect(await finish()).toBe("rolled_back");
    expect(await statesOf("d")).toEqual(["gone"]);
    const reason = expect.stringMatching(
      /gave up, because the copy of slot \d+ on shard d differed/,
    );
    expect(fixture.replaceDirectory().migration("latest")?.trouble).toEqual(reason);
    expect(warn.mock.calls).toEqual([[reason]]);
  });

  it("reports copies that its rollback left behind, and following the advice removes them", async ({
    expect,
  }) => {
    const { directory, instance } = fixture;
    const copies = () => redis.command(["KEYS", `${shardKeys(instance, "d").record("")}*key-*`]);
    instead = (call) => (isDigest(call) ? unreachable() : undefined);
    const warn = watchWarnings();
    await expect(directory.work()).rejects.toThrow("unreachable");
    instead = ({ shard }) => (shard === "d" ? unreachable() : undefined);
    directory.rollBack("latest");
    expect(await finish()).toBe("rolled_back");
    expect(await copies()).not.toEqual([]);
    const reason = expect.stringContaining("could not delete the copies on shard d");
    expect(directory.migration("latest")?.trouble).toEqual(reason);
    expect(warn.mock.calls).toEqual([[expect.stringContaining("is stalled")], [reason]]);

    instead = () => undefined;
    await directory.start("join", "d");
    directory.rollBack("latest");
    expect(await finish()).toBe("rolled_back");
    expect([await copies(), directory.migration("latest")?.trouble]).toEqual([[], null]);
  });

  it("to an unresponsive shard can be rolled back", async ({ expect }) => {
    instead = ({ shard }) => (shard === "d" ? unreachable() : undefined);
    await expect(fixture.directory.work()).rejects.toThrow("unreachable");
    const trouble = () => fixture.directory.migration("latest")?.trouble;
    expect(trouble()).toBe(
      "The Redis database d does not respond. The migration continues once that is fixed.",
    );
    fixture.directory.rollBack("latest");
    expect(await finish()).toBe("rolled_back");
    expect(trouble()).toBeNull();
    expect(await fixture.directory.start("leave", "c")).toMatchObject({ kind: "started" });
    expect(await finish()).toBe("done");
    expect(await writeEach(30_000)).toEqual(new Set(["decided"]));
  });

  it("does not empty the source when the target has lost its data", async ({ expect }) => {
    const waitMs = await fixture.directory.work();
    expect(fixture.directory.migration("latest")).toMatchObject({ movedSlots: 256 });
    const session = newSession();
    for (const key of KEYS) await fixture.isolate().put(session, key, "late");
    const target = shardKeys(fixture.instance, "d");
    const members = KEYS.map((key) => toMember("test", key));
    await redis.command(["DEL", ...target.stripes()]);
    await redis.command(["DEL", ...members.map(({ member }) => target.record(member))]);
    await redis.command(["DEL", ...members.map(({ slot }) => target.live(slot))]);
    nowMs += waitMs ?? 0;
    await expect(fixture.directory.work()).rejects.toThrow("shard d has no ownership mark");
    expect(fixture.directory.migration("latest")?.trouble).toContain("Shard d has lost");
    expect(await fixture.directory.acceptLoss()).toBe(0);
    expect(await finish()).toBe("done");
    expect((await fixture.isolate().get(session, "any")).isReset).toBe(true);
    const shown = new Set<string | null>();
    for (const key of KEYS) {
      const text = await fixture.isolate().textOf(newSession(), key);
      shown.add(text === key ? "from before the switch" : text);
    }
    expect(shown).toEqual(new Set(["late", "from before the switch"]));
  });

  it("can be rolled back and restarted when its target dies while becoming the owner", async ({
    expect,
  }) => {
    heard = (call) => {
      if (!isOwning(call)) return;
      instead = ({ shard }) => (shard === "d" ? unreachable() : undefined);
      unreachable();
    };
    await expect(fixture.directory.work()).rejects.toThrow("unreachable");
    fixture.directory.rollBack("latest");
    expect(await finish()).toBe("rolled_back");
    expect(await writeEach(30_000)).toEqual(new Set(["decided"]));
    [instead, heard] = [() => undefined, () => {}];
    await fixture.directory.start("join", "d");
    expect(await finish()).toBe("done");
    for (const key of KEYS) expect(await fixture.isolate().textOf(newSession(), key)).toBe("new");
  });

  it("waits before it gives a slot back to a recent owner that Workers may still write to", async ({
    expect,
  }) => {
    await fixture.directory.work();
    fixture.directory.rollBack("latest");
    expect(await fixture.directory.work()).toBeNull();
    await fixture.directory.start("join", "d");
    expect(await fixture.directory.work()).toBe(ROLLBACK_MS);
    expect(fixture.directory.migration("latest")).toMatchObject({ movedSlots: 0 });
    expect(await finish()).toBe("done");
  });

  it("lets the source accept writes again when its target dies at the switch", async ({
    expect,
  }) => {
    let isFenced = false;
    instead = ({ shard, args }) => {
      isFenced ||= args[1] === "fenced";
      return isFenced && shard === "d" ? unreachable() : undefined;
    };
    await expect(fixture.directory.work()).rejects.toThrow("unreachable");
    expect(isFenced).toBe(true);
    expect(await writeEach(30_000)).toEqual(new Set(["decided"]));
    instead = () => undefined;
    expect(await finish()).toBe("done");
  });
});

describe("a slot that is stuck in its cutover", () => {
  beforeEach(async () => {
    ignoreStalls({ aheadMs: 3_000 });
    instead = (call) => (isOwning(call) ? unreachable() : undefined);
    await fixture.directory.work().catch(() => {});
  });

  it("can be read many times without any session reporting a loss", async ({ expect }) => {
    const worker = fixture.isolate();
    const session = newSession();
    const resets = new Set<boolean>();
    for (const key of [...KEYS, ...KEYS]) resets.add((await worker.get(session, key)).isReset);
    expect(resets).toEqual(new Set([false]));
  });

  it("returns `unknown` only when no copy of the write can take effect any more", async ({
    expect,
  }) => {
    const worker = fixture.isolate();
    for (const key of KEYS) {
      faults = ["timeout"];
      const startedAtMs = Date.now();
      const written = await worker.put(newSession(), key, "new", { deadlineMs: 1_000 });
      if (written.kind === "decided") continue;
      // The deadline may have left no time for the last attempt.
      const failure = written.kind === "failed" ? written.error : written;
      expect(failure).toMatchObject({ outcome: "unknown" });
      // Both clocks round to milliseconds, so a timer can seem to fire up to 1 ms early.
      const tookMs = Date.now() + 1 - startedAtMs;
      expect(tookMs).toBeGreaterThanOrEqual(1_000 - WRITE_EXPIRY_MARGIN_MS);
      return;
    }
    throw new Error("no key was between two shards");
  });

  it("returns `unknown` when one shard may have applied a write and the next one fails", async ({
    expect,
  }) => {
    for (const key of KEYS) {
      faults = ["timeout", null, "circuit_open"];
      const written = await fixture.isolate().put(newSession(), key, "new", { deadlineMs: 500 });
      if (written.kind === "decided") continue;
      expect(written).toMatchObject({ kind: "failed", error: { outcome: "unknown" } });
      return;
    }
    throw new Error("no key was between two shards");
  });

  it("is reported as the reason, even if a busy machine leaves no time for a last attempt", async ({
    expect,
  }) => {
    pauseMinMs = 950;
    expect(await writeEach(1_000)).toEqual(new Set(["decided", "moving"]));
  });

  it("does not make a write poll an overloaded directory", async ({ expect }) => {
    const worker = fixture.isolate();
    await worker.get(newSession(), "any");
    fixture.cutOff("OVERLOADED");
    for (const key of KEYS) {
      const before = fixture.mapRequests;
      if ((await worker.put(newSession(), key, "new")).kind === "decided") continue;
      expect(fixture.mapRequests - before).toBe(1);
      return;
    }
    throw new Error("no key was between two shards");
  });

  it("does not hide the results of other writes when the directory is unreachable", async ({
    expect,
  }) => {
    const worker = fixture.isolate();
    await worker.get(newSession(), "any");
    fixture.cutOff();
    expect(await writeEach(1_000, worker)).toEqual(new Set(["decided", "moving"]));
  });
});

describe("the last shard", () => {
  it("cannot leave, because its keys have nowhere to go", async ({ expect }) => {
    const { directory } = createFixture({
      sql: memorySql(),
      shards: SHARDS.slice(0, 1),
      redisNamed: () => redis,
    });
    expect(await directory.start("leave", "a")).toEqual({ kind: "last_shard" });
    expect(directory.migration("latest")).toBeNull();
  });
});
