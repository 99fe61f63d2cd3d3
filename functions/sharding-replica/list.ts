/**
 * @module
 * Lists the keys of a tenant: slot by slot, and by name within each slot.
 *
 * Invariants:
 *
 * 1. A key that exists from the first page to the last one is listed exactly once: its slot and its name never change,
 *    whatever is written and wherever the slot moves meanwhile.
 * 2. One call scans at most `SCAN_MEMBERS_MAX` keys, so it never blocks a shard for long.
 */

import type { ShardKeys } from "../../shared/protocols/sharding-replica/keys.ts";
import { TOMBSTONE_MS } from "../../shared/protocols/sharding-replica/sequence.ts";
import { SLOTS } from "../../shared/protocols/sharding-replica/shard-map.ts";
import { parseMark } from "../../shared/protocols/sharding-replica/slot-marks.ts";
import { withClock } from "../../shared/redis/clock.ts";
import type { RedisPort, RedisReply } from "../../shared/redis/port.ts";
import { integer, list, nullable, text } from "../../shared/redis/reply.ts";
import { defineScript } from "../../shared/redis/script.ts";
import type { Session } from "./consistency-token.ts";
import type { ShardingContext } from "./context.ts";
import {
  queryShards,
  type ReadFrom,
  type SlotQuery,
  type SlotReply,
  type UnservedResult,
} from "./query-shards.ts";
import namesSource from "./redis/list-keys.lua";
import type { Member } from "./redis/records.ts";

/** The start of a page: the members of `slot` that sort after `after`, which is empty for the whole slot. */
export interface ListPosition {
  readonly slot: number;
  readonly after: string;
}

export const START_POSITION: ListPosition = { slot: 0, after: "" };

export interface ListedMember extends Member {
  /** The position of a page that starts with this member. */
  readonly place: ListPosition;
}

export interface NamePage {
  readonly kind: "page";
  readonly members: readonly ListedMember[];
  /** Null after the last page. */
  readonly next: ListPosition | null;
  readonly isReset: boolean;
}

export interface ShardPageRequest {
  /** The prefix of the members, including the tenant (`tenantKey`). */
  readonly prefix: string;
  readonly from: ReadFrom;
  readonly limit: number;
  readonly place: ListPosition;
}

/** Maximum number of members that one call scans, which takes a few milliseconds. */
const SCAN_MEMBERS_MAX = 5_000;
/** Number of slots that the first round of calls scans. That many slots fill a page, unless few keys match. */
const INITIAL_SLOTS = 64;
/** A page ends after this many rounds of calls, even if it is empty. */
const ROUNDS_MAX = 8;

/** Finds the key names of one page. Takes one round trip if many keys match, and two if the shards have few keys. */
export async function findPage(
  context: ShardingContext,
  session: Session,
  { prefix, from, limit, place }: ShardPageRequest,
): Promise<NamePage | UnservedResult> {
  const slots = Array.from({ length: SLOTS - place.slot }, (_, index) => {
    return new SlotScan(index === 0 ? place : { slot: place.slot + index, after: "" });
  });
  let [slotCount, isReset] = [INITIAL_SLOTS, false];
  for (let round = 1; ; round += 1) {
    const { results, isReset: isLost } = await queryShards<SlotScan, NamesReply>(context, session, {
      queries: slots.slice(0, slotCount).filter(({ isDone }) => !isDone),
      from,
      execute: (redis, keys, queries, timeoutMs) =>
        findNames(redis, keys, { queries, prefix, limit, scannedMax: SCAN_MEMBERS_MAX, timeoutMs }),
    });
    isReset ||= isLost;
    for (const [slot, result] of results) {
      if (result.kind !== "read") return result;
      slot.add(result.shardReply);
    }
    const page = buildPage(slots, limit);
    const isEnough = page.members.length === limit || page.next === null || round >= ROUNDS_MAX;
    // The first slot must be complete, or the next page would start at the same position as this one.
    if (isEnough && slots[0]?.isDone) return { kind: "page", ...page, isReset };
    if (slots.slice(0, slotCount).every(({ isDone }) => isDone)) slotCount = SLOTS;
  }
}

/** The scan of one slot: the members found so far, and the query that continues it. */
class SlotScan implements NamesQuery {
  readonly place: ListPosition;
  after = 0;
  isDone = false;
  /** A set, because a member that is written during the scan is found twice. */
  readonly #members = new Set<string>();

  constructor(place: ListPosition) {
    this.place = place;
  }

  get slot(): number {
    return this.place.slot;
  }

  add({ members, next }: NamesReply): void {
    for (const member of members) if (member > this.place.after) this.#members.add(member);
    this.isDone = next === null;
    this.after = next ?? this.after;
  }

  members(): readonly string[] {
    return [...this.#members].sort();
  }
}

function buildPage(slots: readonly SlotScan[], limit: number): Pick<NamePage, "members" | "next"> {
  const members: ListedMember[] = [];
  for (const search of slots) {
    let { place } = search;
    if (!search.isDone) return { members, next: place };
    for (const member of search.members()) {
      if (members.length === limit) return { members, next: place };
      members.push({ member, slot: search.slot, place });
      place = { slot: search.slot, after: member };
    }
  }
  return { members, next: null };
}

interface NamesQuery extends SlotQuery {
  /** Skips members whose last change is at or before this sequence number. */
  readonly after: number;
}

interface NamesReply extends SlotReply {
  readonly members: readonly string[];
  /** The `after` of the next query, or null if the whole slot has been scanned. */
  readonly next: number | null;
}

interface KeyNamesRequest {
  readonly queries: readonly NamesQuery[];
  readonly prefix: string;
  /** No further slot is scanned once this many members have been found. */
  readonly limit: number;
  /** Maximum number of members to scan. */
  readonly scannedMax: number;
  readonly timeoutMs: number;
}

function findNames(
  redis: RedisPort,
  keys: ShardKeys,
  { queries, prefix, limit, scannedMax, timeoutMs }: KeyNamesRequest,
): Promise<readonly NamesReply[]> {
  return runNames(
    redis,
    queries.flatMap(({ slot }) => [keys.stripe(slot), keys.live(slot), keys.expiring(slot)]),
    [
      prefix,
      limit,
      scannedMax,
      TOMBSTONE_MS,
      ...queries.flatMap(({ slot, after }) => [slot, after]),
    ],
    { timeoutMs },
  );
}

const runNames = defineScript<string[], (string | number)[], readonly NamesReply[]>(
  withClock(namesSource),
  (reply) => list(reply).map(parseNames),
);

function parseNames(reply: RedisReply): NamesReply {
  const [mark, last, next, ...members] = list(reply);
  const sequence = nullable(last, integer) ?? 0;
  return {
    mark: parseMark(nullable(mark, text) ?? ""),
    last: sequence,
    sequence,
    next: nullable(next, integer),
    members: members.map(text),
  };
}
