/**
 * @module
 * Batch versions of the calls in `cache.ts`. Each function sends one request. They run the same scripts once per item,
 * so the same invariants hold.
 */
import { evenIfFull } from "../../../shared/redis/even-if-full.ts";
import type { RedisPort } from "../../../shared/redis/port.ts";
import { decodedRead, integer, list } from "../../../shared/redis/reply.ts";
import { defineScript } from "../../../shared/redis/script.ts";
import {
  type CacheReadResult,
  decodeCached,
  decodeLease,
  type Fill,
  fillArguments,
  fixedTimeout,
  type Grant,
  type LeaseRequest,
  type LeaseResult,
  leaseArguments,
} from "./cache.ts";
import fillSource from "./fill.lua";
import { dataKey, type ItemRef, leaseKey, loadKeys } from "./keys.ts";
import leaseSource from "./lease.lua";
import releaseSource from "./release.lua";

export async function getEntries(
  redis: RedisPort,
  items: readonly ItemRef[],
  timeoutMs: number,
): Promise<readonly CacheReadResult[]> {
  const replies = await decodedRead(async () =>
    list(await redis.command(["MGET", ...items.map(dataKey)], fixedTimeout(timeoutMs))),
  );
  return items.map((_, i) => decodeCached(replies[i] ?? null));
}

/** Deletes unusable entries. Grants stay valid. */
export async function dropEntries(
  redis: RedisPort,
  items: readonly ItemRef[],
  timeoutMs: number,
): Promise<void> {
  await redis.command(["DEL", ...items.map(dataKey)], { timeoutMs });
}

/** Builds a script that runs `source` once per item and returns the list of results. */
function forEachItem(
  source: string,
  { keys, args }: { readonly keys: number; readonly args: number },
) {
  const [header, ...body] = source.split("\n");
  const luaSlice = (name: string, size: number) =>
    `{ unpack(${name}, ${size} * i + 1, ${size} * (i + 1)) }`;
  return [
    header,
    "local function of_item(KEYS, ARGV)",
    ...body,
    "end",
    "local replies = {}",
    `for i = 0, #KEYS / ${keys} - 1 do`,
    `  replies[i + 1] = of_item(${luaSlice("KEYS", keys)}, ${luaSlice("ARGV", args)})`,
    "end",
    "return replies",
  ].join("\n");
}

const runLeases = defineScript<string[], (string | number)[], readonly LeaseResult[]>(
  forEachItem(leaseSource, { keys: 4, args: 6 }),
  (reply) => list(reply).map(decodeLease),
);

export interface ItemLeaseRequest extends Pick<LeaseRequest, "mode" | "cursor"> {
  readonly item: ItemRef;
}

/** Requests the right to load the items. Safe to retry. */
export function leaseItems(
  redis: RedisPort,
  requests: readonly ItemLeaseRequest[],
  { token, timeoutMs }: Pick<LeaseRequest, "token" | "timeoutMs">,
): Promise<readonly LeaseResult[]> {
  return runLeases(
    redis,
    requests.flatMap(({ item }) => loadKeys(item)),
    requests.flatMap(({ mode, cursor }) => leaseArguments({ token, mode, cursor })),
    fixedTimeout(timeoutMs),
  );
}

const runReleases = defineScript<string[], string[], unknown>(
  forEachItem(releaseSource, { keys: 1, args: 2 }),
  list,
);

export interface ItemGrant extends Grant {
  readonly item: ItemRef;
}

/** Releases grants, so that the next reads do not have to wait. Safe to retry. */
export async function releaseItems(redis: RedisPort, grants: readonly ItemGrant[]): Promise<void> {
  const keys = grants.map(({ item }) => leaseKey(item));
  await runReleases(
    evenIfFull(redis),
    keys,
    grants.flatMap(({ token, grant }) => [token, grant]),
  );
}

const runFills = defineScript<string[], (string | number)[], number>(
  forEachItem(fillSource, { keys: 4, args: 5 }),
  (reply) =>
    list(reply)
      .map(integer)
      .reduce((sum, filled) => sum + filled, 0),
);

export interface ItemFill extends Fill {
  readonly item: ItemRef;
}

/** Caches the loaded items whose grant is still valid, and returns their number. Safe to retry. */
export function fillItems(redis: RedisPort, fills: readonly ItemFill[]): Promise<number> {
  return runFills(
    redis,
    fills.flatMap(({ item }) => loadKeys(item)),
    fills.flatMap(fillArguments),
  );
}
