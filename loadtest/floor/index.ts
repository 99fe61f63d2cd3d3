/**
 * @module
 * The baseline of `npm run bench`: the least work that any Worker must do for the frequent operations of a pattern. Bare Hono
 * routes make the same store calls with the same SDK, scripts and keys. They have no authentication, validation, deadline,
 * metrics or idempotency check of their own.
 *
 * The baseline answers the same requests as the Worker and uses the same data, so the bench can send both the same load.
 */
import { Hono } from "hono";
import { ALL_TIME, boardKeys } from "../../functions/leaderboard/redis/keys.ts";
import pageSource from "../../functions/leaderboard/redis/page.lua";
import { SUBMIT_SOURCE } from "../../functions/leaderboard/redis/submit-script.ts";
import { limitKeys } from "../../functions/rate-limiting/redis/keys.ts";
import { GCRA_SOURCE } from "../../functions/rate-limiting/redis/redis-store.ts";
import { KEEP_MS_MIN } from "../../shared/protocols/rate-limiting/steps.ts";
import { storeKey } from "../../shared/redis/keys.ts";
import { bloomSstableFloor } from "./bloom-sstable.ts";
import { coordinatorRingFloor } from "./coordinator-ring.ts";
import { distributedLockFloor } from "./distributed-lock.ts";
import { lineStreamsFloor } from "./line-streams.ts";
import { quorumConsistencyFloor } from "./quorum-consistency.ts";
import { sessionStoreFloor } from "./session-store.ts";
import { shardingReplicaFloor } from "./sharding-replica.ts";
import { type FloorEnv, memoized, redisOf, sha1Of } from "./store.ts";

export { SstableStore } from "../../durable-objects/bloom-sstable/sstable-store.ts";
export { FloorStore } from "./bloom-sstable.ts";
export { FloorLock } from "./distributed-lock.ts";
export { UnbatchedStore } from "./unbatched-store.ts";

const SUBMIT_SHA = sha1Of(SUBMIT_SOURCE);
const PAGE_SHA = sha1Of(pageSource);
const GCRA_SHA = sha1Of(GCRA_SOURCE);

const DAY_MS = 86_400_000;
/** Arguments of a submit, of the same size as those of the pattern. */
const WRITE_EXPIRES_MS = 10_000;
const FINGERPRINT = "0".repeat(32);
const NONCE = "A".repeat(22);
const MEMBERS_MAX = 1_000_000;
/** Characters in front of a member on boards that order ties by time. */
const PLACE_CHARACTERS = 17;

const app = new Hono<{ Bindings: FloorEnv }>()
  .post("/leaderboard/boards/:board/scores", async (c) => {
    const { redis, boardText, space } = floorOf(c.env);
    const { member, score } = await c.req.json<{ member: string; score: number }>();
    const keys = boardKeys(space, c.req.param("board"));
    const expiresAtMs = Date.now() + WRITE_EXPIRES_MS;
    const [, answer] = await redis.exec<[string, string]>([
      "EVALSHA",
      ...[SUBMIT_SHA, 6],
      keys.operation(`caller-${c.req.header("Idempotency-Key")}`),
      ...[keys.board, keys.metadata, keys.members, keys.sequence, keys.ranking(ALL_TIME)],
      ...[await boardText(keys.board), expiresAtMs, expiresAtMs + DAY_MS, expiresAtMs + 1_000],
      ...[FINGERPRINT, NONCE, Math.floor(Date.now() / DAY_MS), "set", "earliest", "ordinal"],
      ...[MEMBERS_MAX, "  ", "desc", ALL_TIME, 0, member, -score, ""],
    ]);
    const [rank, total] = answer.split(" ").slice(-2).map(Number);
    return c.json({ rank, total });
  })
  .get("/leaderboard/boards/:board/top", async (c) => {
    const { redis, boardText, space } = floorOf(c.env);
    const keys = boardKeys(space, c.req.param("board"));
    const [, total, , , flat] = await redis.exec<[string, number, number, number, string[]]>([
      "EVALSHA_RO",
      ...[PAGE_SHA, 3, keys.board, keys.ranking(ALL_TIME), keys.metadata],
      ...[await boardText(keys.board), "", "ordinal", PLACE_CHARACTERS],
      ...[Number(c.req.query("limit")), 0, "", ""],
    ]);
    const entries = [];
    for (let at = 0; at < flat.length; at += 2) {
      const member = flat[at]?.slice(PLACE_CHARACTERS);
      entries.push({ member, score: -Number(flat[at + 1]) });
    }
    return c.json({ total, entries });
  })
  .post("/rate-limiting/policies/:policy/check", async (c) => {
    const { redis, policyText, space } = floorOf(c.env);
    const { key } = await c.req.json<{ key: string }>();
    const keys = limitKeys(space);
    const policy = c.req.param("policy");
    const [revision = "", , , limit = "", windowMs = "", burst = "", , since = 0] = (
      await policyText(keys.policies, policy)
    ).split(" ");
    const [, allowed, , remaining, resetMs, retryAfterMs] = await redis.exec<number[]>([
      "EVALSHA",
      ...[GCRA_SHA, 1, keys.level(policy, key)],
      ...[revision, since, limit, windowMs, burst, "", "", 1, KEEP_MS_MIN, 1],
    ]);
    return c.json({ allowed: allowed === 1, limit: +limit, remaining, resetMs, retryAfterMs });
  })
  .get("/cache-aside/items/:id", async (c) => {
    const { redis, space } = floorOf(c.env);
    const items = { ...space, pattern: "cache-aside", node: null };
    const entry = await redis.exec<string>(["GET", storeKey(items, "data", c.req.param("id"))]);
    return c.body(entry.slice(entry.indexOf("\n") + 1), 200, {
      "Content-Type": "application/json",
    });
  })
  .route("/bloom-sstable", bloomSstableFloor)
  .route("/coordinator-ring", coordinatorRingFloor)
  .route("/distributed-lock", distributedLockFloor)
  .route("/line-streams", lineStreamsFloor)
  .route("/quorum-consistency", quorumConsistencyFloor)
  .route("/session-store", sessionStoreFloor)
  .route("/sharding-replica", shardingReplicaFloor);

const floorOf = memoized((env: FloorEnv) => {
  const redis = redisOf(env);
  const texts = new Map<string, string>();
  /** A configuration, read once in each isolate, because the patterns cache it too. */
  const textOf = async (id: string, ...command: [string, ...string[]]): Promise<string> => {
    const known = texts.get(id) ?? (await redis.exec<string>(command));
    if (texts.size < TEXTS_MAX) texts.set(id, known);
    return known;
  };
  return {
    redis,
    space: { instance: env.INSTANCE, tenant: env.TENANT },
    boardText: (key: string) => textOf(key, "GET", key),
    policyText: (policies: string, name: string) => textOf(name, "HGET", policies, name),
  };
});

/** Each run of the bench uses one board and one policy. */
const TEXTS_MAX = 100;

export default {
  fetch: app.fetch,
  /** The host calls this every few seconds, as for the Worker. */
  scheduled: () => {},
} satisfies ExportedHandler<FloorEnv>;
