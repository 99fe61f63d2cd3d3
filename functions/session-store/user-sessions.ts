/**
 * @module
 * Backend operations on a user's sessions, without their cookie: list them, and end them after a ban or a password
 * change. Each call for one user takes one round trip.
 */

import { attemptRead, attemptWrite } from "../../shared/kernel/attempts.ts";
import { RESULT_MARGIN_MS, workerOperationId } from "../../shared/kernel/idempotency.ts";
import { evenIfFull } from "../../shared/redis/even-if-full.ts";
import { SCAN_START, scanKeys } from "../../shared/redis/scan.ts";
import {
  SCAN_REQUESTS_MAX,
  type ScanResult,
  scanPage,
} from "../http/key-value/skip-empty-pages.ts";
import type { SessionAccess } from "./context.ts";
import { filterActiveSessions } from "./devices.ts";
import {
  countUserSessions,
  readSessionOwners,
  runEnd,
  runEndAll,
  runList,
} from "./redis/by-user-scripts.ts";
import { sessionKey, sessionKeys, userKeys } from "./redis/keys.ts";
import type { ListedSession } from "./redis/list-script.ts";
import { removeAfterReply } from "./revoke.ts";

export interface SessionUser {
  /** The tenant's stored name: see `tenants.ts`. */
  readonly tenant: string;
  readonly userHash: string;
}

/** Lists a user's active sessions, oldest first. */
export async function listUserSessions(
  context: SessionAccess,
  { tenant, userHash }: SessionUser,
): Promise<readonly ListedSession[]> {
  const { user } = userKeys({ instance: context.instance, tenant }, userHash);
  const found = await attemptRead(context.attempts, (timeoutMs) =>
    runList(context.redis, [user], [], { timeoutMs }),
  );
  return filterActiveSessions(found);
}

/** Ends all sessions of a user, and returns how many were active. Sessions that are created later are not affected. */
export async function endUserSessions(
  context: SessionAccess,
  { tenant, userHash }: SessionUser,
): Promise<number> {
  const keys = userKeys({ instance: context.instance, tenant }, userHash);
  const operationKey = keys.operation(workerOperationId(context.newId()));
  const { reply } = await attemptWrite("redis", context.attempts, ({ timeoutMs, expiresAtMs }) =>
    runEndAll(
      evenIfFull(context.redis),
      [operationKey, keys.user],
      [expiresAtMs, expiresAtMs + RESULT_MARGIN_MS],
      { timeoutMs },
    ),
  );
  removeAfterReply(context, tenant, reply.ended);
  return reply.count;
}

/** Ends one session of a user. Does nothing if the user has no such session. */
export async function endUserSession(
  context: SessionAccess,
  { tenant, userHash }: SessionUser,
  publicId: string,
): Promise<void> {
  const keys = sessionKeys({ instance: context.instance, tenant }, { userHash, publicId });
  await attemptWrite("redis", context.attempts, ({ timeoutMs, expiresAtMs }) =>
    runEnd(evenIfFull(context.redis), [keys.user, keys.session], [publicId, expiresAtMs], {
      timeoutMs,
    }),
  );
}

export interface ListedUser {
  readonly userId: string;
  readonly isGuest: boolean;
  /** The number of active sessions. */
  readonly sessions: number;
  readonly lastSeenAtMs: number;
}

/** The position at which a listing of users continues. */
export interface UsersCursor {
  /** The index of the tenant that is being scanned. */
  readonly tenantIndex: number;
  /** The Redis SCAN cursor. */
  readonly from: string;
}

const KEYS_PER_SCAN = 1_000;
const REQUESTS_PER_STEP = 3;

/**
 * Lists the users who have active sessions, tenant by tenant. There is no index of users, so this scans the database,
 * with three round trips per scan step. A user's id is read from one of their sessions, so the user is omitted if that
 * session ends between the round trips.
 */
export function listUsers(
  { redis, attempts, instance }: SessionAccess,
  tenants: readonly string[],
  start: UsersCursor,
): Promise<ScanResult<ListedUser, UsersCursor>> {
  const scanStep = async (cursor: UsersCursor | null) => {
    const { tenantIndex, from } = cursor ?? start;
    const tenant = tenants[tenantIndex];
    if (tenant === undefined) return { items: [], next: null };
    const space = { instance, tenant };
    const prefix = userKeys(space, "").user;
    const scan = { from, glob: `${prefix}*`, count: KEYS_PER_SCAN };
    const found = await attemptRead(attempts, (timeoutMs) => scanKeys(redis, scan, { timeoutMs }));
    const runScript = async <Item>(script: Script<Item>, keys: readonly string[]) =>
      keys.length === 0
        ? []
        : await attemptRead(attempts, (timeoutMs) => script(redis, keys, [], { timeoutMs }));
    // Skip the keys that hold the results of writes.
    const users = found.keys.filter((key) => !key.includes(":", prefix.length));
    const counts = await runScript(countUserSessions, users);
    const owners = await runScript(
      readSessionOwners,
      counts.map(({ publicId }) => sessionKey(space, publicId)),
    );
    const items = counts.flatMap(({ sessions, lastSeenAtMs }, i) => {
      const { userId, isGuest = false } = owners[i] ?? {};
      return userId ? [{ userId, isGuest, sessions, lastSeenAtMs }] : [];
    });
    if (found.next !== null) return { items, next: { tenantIndex, from: found.next } };
    const isLast = tenantIndex + 1 === tenants.length;
    return { items, next: isLast ? null : { tenantIndex: tenantIndex + 1, from: SCAN_START } };
  };
  return scanPage(attempts.deadline, scanStep, SCAN_REQUESTS_MAX / REQUESTS_PER_STEP);
}

type Script<Item> = (...args: Parameters<typeof readSessionOwners>) => Promise<Item[]>;
