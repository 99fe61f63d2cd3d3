import { describe, it } from "vitest";
import { clockedRedis } from "../../../local/testing/stores/store-clock.ts";
import { useDirectRedis } from "../../../local/testing/stores/use-test-stores.ts";
import { seededRandom } from "../../kernel/seeded-random.ts";
import { defineScript } from "../../redis/script.ts";
import { conditionArgs, conditionalScript, decodeConditionReply } from "./conditional-script.ts";
import {
  type ConditionalWrite,
  DEDUP_ENTRIES_MAX,
  evaluateWrite,
  FENCED_LOCKS_MAX,
  fenceEntries,
  type KnownOp,
  knownOp,
  OPS_MAX,
  opsText,
  PROBE_VERSION,
  parseOps,
} from "./write-conditions.ts";
import type { Precondition, Retention } from "./write-types.ts";

/** The simplest use of `write-conditions.lua`: a record with a version and no value. */
const WRITE = `#!lua flags=allow-key-locking
local stored = redis.call('HMGET', KEYS[1], 'version', 'ops')
local reply, ops = evaluate_write(stored[1], stored[2])
if ops then redis.call('HSET', KEYS[1], 'ops', reply and ops or append_operation(ops, ARGV[8], ARGV[9])) end
if reply then return reply end
if ARGV[9] == '' then redis.call('HDEL', KEYS[1], 'version')
else redis.call('HSET', KEYS[1], 'version', ARGV[9]) end
return { 'done' }
`;

const write = defineScript<[string], (string | number)[], ReturnType<typeof decodeConditionReply>>(
  conditionalScript(WRITE),
  decodeConditionReply,
);

const WRITES = Number(process.env["STEPS"] ?? 1_400);
const WRITES_PER_RECORD = 100;
/** How many earlier writes each record starts with, in turn. */
const EARLIER_WRITES = [0, 0, 50, 80, 400, 800, 1_200];

const redis = useDirectRedis();

interface Model {
  version: string | null;
  ops: readonly KnownOp[];
}

/** Does the same as the script, with `evaluateWrite` from TypeScript. */
function modelled(model: Model, request: ConditionalWrite, next: string | null, nowMs: number) {
  const verdict = evaluateWrite(model, request, nowMs);
  if (verdict.kind === "answered") return verdict.written;
  if (verdict.kind === "expired") return { kind: "expired" };
  model.ops = verdict.ops;
  if (verdict.kind === "refused") return verdict.written;
  const effect = next === null ? "deleted" : model.version === null ? "created" : "updated";
  model.ops = [...verdict.ops, knownOp(request, effect, next)];
  model.version = next;
  return null;
}

describe("the write conditions in Redis", () => {
  it("decide random writes as the TypeScript implementation does", async ({ expect }) => {
    const random = seededRandom(5);
    const pick = <Item>(...items: readonly Item[]) =>
      items[Math.floor(random() * items.length)] as Item;
    const seen = new Map<string, number>();
    for (let record = 0; record < WRITES / WRITES_PER_RECORD; record += 1) {
      const key = `judge:${record}:${Date.now()}`;
      const startedMs = Date.now();
      // Both implementations must see the same time, however long Redis takes.
      const stopped = clockedRedis(redis, () => startedMs);
      const length = EARLIER_WRITES[record % EARLIER_WRITES.length] ?? 0;
      const model: Model = {
        version: null,
        ops: Array.from({ length }, (_, at) => ({
          id: `earlier-${at}`,
          body: pick("", "b1", "b1"),
          nonce: "n1",
          untilMs: startedMs + pick(-5_000, 20_000, 57_000, 62_000),
          effect: pick("deleted", "deleted", "refused" as const),
          version: null,
        })),
      };
      await redis.command(["HSET", key, "ops", opsText(model.ops)]);
      for (let turn = 0; turn < WRITES_PER_RECORD; turn += 1) {
        const wanted = pick<Precondition>(
          { kind: "none" },
          { kind: "none" },
          { kind: "exists" },
          { kind: "absent" },
          { kind: "version", version: model.version ?? "v0" },
          { kind: "version", version: "v1" },
          { kind: "version", version: PROBE_VERSION },
        );
        const space = pick("s", "s", "s", "s", "s", "t", "u", "v", "w");
        const names = Array.from({ length: pick(1, 1, 2, 8) }, () => pick(..."abcdefghijklmn"));
        const [lock = "", ...otherLocks] = new Set(names.map((name) => `${space}/${name}`));
        // Real tokens have 13 digits, and a header allows 15.
        const fence = { lock, otherLocks, number: 1e14 + turn + pick(0, 0, -20) };
        const condition = random() < 0.3 ? { ...wanted, fence } : wanted;
        const isFresh = random() < 0.7;
        const id = isFresh ? `${record}-${turn}` : `${record}-${Math.floor(random() * turn)}`;
        const op = {
          id,
          body: pick("", "", "b1", "b1", "b2"),
          nonce: pick("n1", "n2", "n2.a", "n3.b"),
        };
        const expiresAtMs = startedMs + turn + pick(60_000, 60_000, 60_000, -120_000);
        const next = pick(`v${turn}`, `v${turn}`, null);
        const request = { op, condition, expiresAtMs };
        const effect = next === null ? "deleted" : model.version === null ? "created" : "updated";
        const expected = modelled(model, request, next, startedMs);
        const reply = await write(stopped, [key], [...conditionArgs(request), effect, next ?? ""]);
        expect(reply).toEqual(
          expected?.kind === "expired" ? expect.objectContaining(expected) : expected,
        );
        const kind = expected?.kind ?? "done";
        seen.set(kind, (seen.get(kind) ?? 0) + 1);
      }
      const [version, ops] = (await redis.command(["HMGET", key, "version", "ops"])) as string[];
      expect([version ?? null, ops ?? ""]).toEqual([model.version, opsText(model.ops)]);
      expect(parseOps(ops ?? "")).toEqual(model.ops);
      await redis.command(["DEL", key]);
    }
    const rejections = ["expired", "mismatch", "refused", "stale_fence", "too_many_fences"];
    const kinds = ["deleted", "done", ...rejections, "too_many_ops", "written"];
    expect([...seen.keys()].sort()).toEqual(kinds);
  });

  it("evict writes that only their callers could retry before rejecting a new write", ({
    expect,
  }) => {
    const nowMs = 1_000_000;
    const known = (count: number, body: string, untilMs: number): KnownOp[] =>
      Array.from({ length: count }, (_, at) => {
        const id = `${body}${untilMs}-${at}`;
        return { id, body, nonce: "n", untilMs, effect: "updated", version: "v" };
      });
    const kept = (ops: readonly KnownOp[]) => {
      const op = { id: "new", body: "b", nonce: "n" };
      const request = { op, condition: { kind: "none" }, expiresAtMs: nowMs + 2_000 } as const;
      const verdict = evaluateWrite({ version: "v", ops }, request, nowMs);
      return verdict.kind === "accepted" ? verdict.ops : verdict;
    };
    const [over, underWay] = [nowMs + 58_999, nowMs + 59_000];
    expect(kept(known(DEDUP_ENTRIES_MAX - 1, "b", over))).toHaveLength(DEDUP_ENTRIES_MAX - 1);
    const full = known(DEDUP_ENTRIES_MAX + 9, "b", over);
    expect(kept(full)).toEqual(full.slice(10));
    expect(kept(known(OPS_MAX - 1, "b", underWay))).toHaveLength(OPS_MAX - 1);
    expect(kept(known(OPS_MAX, "b", underWay))).toMatchObject({
      written: { kind: "too_many_ops" },
    });
    expect(kept(known(OPS_MAX, "", nowMs))).toMatchObject({ written: { kind: "too_many_ops" } });
    const mixed = [...known(OPS_MAX - 1, "", nowMs), ...known(5, "b", over)];
    expect(kept(mixed)).toEqual(mixed);
  });

  it("report with a rejection whether an earlier attempt may have been applied and forgotten", ({
    expect,
  }) => {
    /** Applies a write, then others, and sends the first one again. */
    const retriedAfter = (others: number, body: string) => {
      const model: Model = { version: null, ops: [] };
      const send = (id: string, body: string, kind: "absent" | "none", atMs: number) => {
        const request = {
          op: { id, body, nonce: "n" },
          condition: { kind },
          expiresAtMs: atMs + 2_000,
        };
        return modelled(model, request, id, atMs);
      };
      send("mine", "b", "absent", 0);
      for (let at = 0; at < others; at += 1) send(`other-${at}`, body, "none", 5_000);
      return [send("mine", "b", "absent", 10_000), send("new", "b", "absent", 10_000)];
    };
    const [replayed, certain] = [
      { kind: "written" },
      { kind: "refused", version: expect.any(String), isReplayed: false },
    ];
    const doubtful = { ...certain, mayHaveForgotten: true, remembersMs: 3_000 };
    expect(retriedAfter(10, "b")).toEqual([expect.objectContaining(replayed), certain]);
    expect(retriedAfter(100, "")[0]).toMatchObject(replayed);
    expect(retriedAfter(100, "b")).toEqual([doubtful, doubtful]);
  });

  it("never claim to remember as far back as a write that they have evicted", ({ expect }) => {
    const random = seededRandom(7);
    const model: Model = { version: null, ops: [] };
    const arrivals = new Map<string, number>();
    let [nowMs, longestMs] = [0, 0];
    const send = (id: string, condition: Precondition) => {
      const expiresAtMs = nowMs + 10_000 * random() ** 3;
      return modelled(
        model,
        { op: { id, body: "b", nonce: "n" }, condition, expiresAtMs },
        id,
        nowMs,
      );
    };
    for (let index = 0; index < 500; index += 1) {
      nowMs += 300 * random() ** 2;
      send(`${index}`, { kind: "none" });
      arrivals.set(`${index}`, nowMs);
      const remembered = new Set(model.ops.map(({ id }) => id));
      const [, evictedMs = -60_000] = [...arrivals].findLast(([id]) => !remembered.has(id)) ?? [];
      const { remembersMs = 60_000 } = send("probe", {
        kind: "version",
        version: PROBE_VERSION,
      }) as Retention;
      expect(remembersMs).toBeLessThanOrEqual(nowMs - evictedMs);
      expect(model.ops.map(({ id }) => id)).toEqual([...remembered]);
      if (evictedMs > 0) longestMs = Math.max(longestMs, remembersMs);
    }
    expect(longestMs).toBeGreaterThan(5_000);
  });

  // Earlier versions evicted a write to make room for any other, even for one without an Idempotency-Key.
  it.for([
    { body: "", droppedAgoMs: 5_000, isBusy: true },
    { body: "", droppedAgoMs: 60_000, isBusy: false },
    { body: "b", droppedAgoMs: 5_000, isBusy: false },
  ])(
    "suspect an eviction only after many writes in the last minute: %o",
    async ({ body, droppedAgoMs, isBusy }, { expect }) => {
      const entry = (_: unknown, at: number) =>
        `w${at},${body},n,${Date.now() - droppedAgoMs},updated,v;`;
      const ops = Array.from({ length: DEDUP_ENTRIES_MAX }, entry).join("");
      const key = `judge-${crypto.randomUUID()}`;
      await redis.command(["HSET", key, "version", "v", "ops", ops]);
      const request = {
        op: { id: "mine", body: "b", nonce: "n" },
        condition: { kind: "absent" },
        expiresAtMs: Date.now() + 10_000,
      } as const;
      const replies = [
        modelled({ version: "v", ops: parseOps(ops) }, request, "next", Date.now()),
        await write(redis, [key], [...conditionArgs(request), "updated", "next"]),
      ];
      const rejection = { kind: "refused", version: "v", isReplayed: false };
      expect(replies).toEqual(
        Array(2).fill({ ...rejection, ...(isBusy && { mayHaveForgotten: true, remembersMs: 0 }) }),
      );
    },
  );

  it("accept writes while the maximum number of rejections is remembered, and vice versa", ({
    expect,
  }) => {
    const nowMs = 1_000_000;
    const full = (effect: "refused" | "updated") =>
      Array.from({ length: OPS_MAX }, (_, at) => {
        return { id: `${at}`, body: "", nonce: "", untilMs: nowMs, effect, version: "v" };
      });
    const kindOf = (effect: "refused" | "updated", kind: "exists" | "absent" | "version") => {
      const op = { id: "new", body: "", nonce: "" };
      const request = {
        op,
        condition: { kind, version: PROBE_VERSION },
        expiresAtMs: nowMs + 2_000,
      };
      const verdict = evaluateWrite({ version: "v", ops: full(effect) }, request, nowMs);
      return verdict.kind === "answered" ? verdict.written.kind : verdict.kind;
    };
    expect([kindOf("refused", "exists"), kindOf("refused", "absent")]).toEqual([
      "accepted",
      "too_many_ops",
    ]);
    expect(kindOf("refused", "version"), "a probe needs no room").toBe("refused");
    expect([kindOf("updated", "exists"), kindOf("updated", "absent")]).toEqual([
      "too_many_ops",
      "refused",
    ]);
  });

  it("retain the fencing tokens of a record through many writes without a token", ({ expect }) => {
    const none = { kind: "none" } as const;
    let ops: readonly KnownOp[] = [];
    const ask = (at: number, number?: number) => {
      const op = { id: `${at}`, body: "b", nonce: "n" };
      const fence = number === undefined ? {} : { fence: { lock: "s/a", number } };
      const request = { op, condition: { ...none, ...fence }, expiresAtMs: at * 1_000_000 };
      const verdict = evaluateWrite({ version: "v", ops }, request, at * 1_000_000);
      if (verdict.kind !== "accepted") return verdict;
      ops = [...verdict.ops, knownOp(request, "updated", "v")];
      return "accepted";
    };
    expect(ask(0, 10)).toBe("accepted");
    for (let at = 1; at < 2 * DEDUP_ENTRIES_MAX; at += 1) expect(ask(at)).toBe("accepted");
    const stale = { kind: "answered", written: { kind: "stale_fence", highest: 10 } };
    expect(ask(1_000, 9)).toEqual(stale);
    expect(ask(1_001, 10)).toBe("accepted");
    expect(ask(1_002, 12)).toBe("accepted");
    expect(ask(1_003, 11)).toMatchObject({ written: { highest: 12 } });
  });

  describe("with fencing tokens", () => {
    /** A record that starts with these stored entries. Returns what becomes of each write. */
    function record(stored = "") {
      const model: Model = { version: "v", ops: parseOps(stored) };
      let nowMs = 0;
      const writeUnder = (names: Iterable<string>, number: number) => {
        nowMs += 100_000;
        const [lock = "", ...otherLocks] = Array.from(names, (name) => `s/${name}`);
        const condition = { kind: "none", fence: { lock, otherLocks, number } } as const;
        const op = { id: `${nowMs}`, body: "", nonce: "" };
        return modelled(model, { op, condition, expiresAtMs: nowMs }, "v", nowMs)?.kind ?? "done";
      };
      return { writeUnder, tokens: () => opsText(fenceEntries(model.ops)) };
    }
    const mark = (name: string, number: number) => `s/${name},,,9007199254740991,fenced,${number};`;

    it("never admit a stale holder, however many locks a key has seen", ({ expect }) => {
      const random = seededRandom(7);
      const { writeUnder, tokens } = record();
      const highest = new Map<string, number>();
      const below = (count: number) => Math.floor(random() * count);
      for (let latest = 50; latest < 2_000; latest += 1) {
        const names = [...new Set(Array.from({ length: 1 + below(8) }, () => `${below(40)}`))];
        const number = latest - below(2) * below(50);
        const isStale = names.some((name) => (highest.get(name) ?? 0) > number);
        const result = writeUnder(names, number);
        if (isStale || number === latest) expect(result).toBe(isStale ? "stale_fence" : "done");
        if (result === "done") for (const name of names) highest.set(name, number);
      }
      expect(parseOps(tokens())).toHaveLength(FENCED_LOCKS_MAX + 1);
    });

    it("admit overlapping holders of unrelated locks", ({ expect }) => {
      const { writeUnder } = record();
      const results = [writeUnder("ab", 9), writeUnder("c", 8), writeUnder("de", 7)];
      expect([...results, writeUnder("db", 7)]).toEqual(["done", "done", "done", "stale_fence"]);
    });

    it("read and write four single locks in the form of 0.17.0", ({ expect }) => {
      const [a, b, c, d] = [mark("a", 5), mark("b", 6), mark("c", 7), mark("d", 8)];
      const { writeUnder, tokens } = record(a + b + c + d);
      expect([writeUnder("b", 5), writeUnder("a", 6)]).toEqual(["stale_fence", "done"]);
      expect(tokens()).toBe(b + c + d + mark("a", 6));
      expect([writeUnder("ed", 7), writeUnder("ed", 9)]).toEqual(["stale_fence", "done"]);
    });
  });

  it("forget writes that can no longer arrive, and then accept new ones", async ({ expect }) => {
    const key = `judge:full:${Date.now()}`;
    const ask = (id: string, expiresAtMs: number) =>
      write(
        redis,
        [key],
        [
          ...conditionArgs({
            op: { id, body: "", nonce: "" },
            condition: { kind: "none" },
            expiresAtMs,
          }),
          "updated",
          id,
        ],
      );
    const expiresAtMs = Date.now() + 60_000;
    for (let i = 0; i < OPS_MAX; i += 1) await ask(`v${i}`, expiresAtMs);
    expect(await ask("more", expiresAtMs)).toEqual({ kind: "too_many_ops" });
    const [ops] = (await redis.command(["HMGET", key, "ops"])) as string[];
    const past = parseOps(ops ?? "").map((op) => ({ ...op, untilMs: 1 }));
    await redis.command(["HSET", key, "ops", opsText(past)]);
    expect(await ask("more", Date.now() + 10_000)).toBeNull();
    const [left] = (await redis.command(["HMGET", key, "ops"])) as string[];
    expect(parseOps(left ?? "")).toHaveLength(1);
    await redis.command(["DEL", key]);
  });
});
