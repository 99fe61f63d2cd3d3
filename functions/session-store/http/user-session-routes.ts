/**
 * @module
 * What a backend does with its API key to the sessions of a user.
 */
import { MAIN_TENANT } from "../../../shared/config/callers.ts";
import { SCAN_START } from "../../../shared/redis/scan.ts";
import { type Call, endpoint } from "../../http/endpoint.ts";
import { empty, json } from "../../http/reply.ts";
import { APP_TENANT } from "../../runtime/app-redis.ts";
import { endUserSession, endUserSessions, listUserSessions, listUsers } from "../user-sessions.ts";
import { accessOf } from "./request-access.ts";
import {
  END_ALL_OF_USER,
  END_ONE_OF_USER,
  LIST_OF_USER,
  LIST_USERS,
} from "./user-session-endpoints.ts";

export const userSessionRoutes = [
  endpoint("GET /users", LIST_USERS, async (call) => {
    const { cursor } = call.query;
    const start = { which: Number(cursor.slice(0, 1)), from: cursor.slice(1) || SCAN_START };
    const { items, next } = await listUsers(accessOf(call), tenantsOf(call), start);
    const users = items.map(({ userId, isGuest, sessions, lastSeenAtMs }) => {
      return { userId, guest: isGuest, sessions, lastSeenAt: lastSeenAtMs };
    });
    return json({ users, cursor: next && `${next.which}${next.from}` }, 200);
  }),
  endpoint("GET /users/{userId}/sessions", LIST_OF_USER, async (call) => {
    const { userId } = call.params;
    const found = await inTenants(call, (tenant) =>
      listUserSessions(accessOf(call), { tenant, userId }),
    );
    const sessions = found
      .flat()
      .toSorted((a, b) => a.createdAtMs - b.createdAtMs)
      .map(({ publicId, device, createdAtMs, lastSeenAtMs }) => ({
        publicId,
        device,
        createdAt: createdAtMs,
        lastSeenAt: lastSeenAtMs,
      }));
    return json({ sessions }, 200);
  }),
  endpoint("DELETE /users/{userId}/sessions", END_ALL_OF_USER, async (call) => {
    const { userId } = call.params;
    const ended = await inTenants(call, (tenant) =>
      endUserSessions(accessOf(call), { tenant, userId }),
    );
    return json({ ended: ended.reduce((sum, count) => sum + count, 0) }, 200);
  }),
  endpoint("DELETE /users/{userId}/sessions/{publicId}", END_ONE_OF_USER, async (call) => {
    const { userId, publicId } = call.params;
    await inTenants(call, (tenant) => endUserSession(accessOf(call), { tenant, userId }, publicId));
    return empty(204);
  }),
];

function inTenants<Answer>(
  call: Call,
  ask: (tenant: string) => Promise<Answer>,
): Promise<readonly Answer[]> {
  return Promise.all(tenantsOf(call).map(ask));
}

/**
 * Where the caller's sessions are. Those of a `signIn` that names no tenant are stored under `app`. They belong to the
 * backend that names none either, unless an API key has the tenant `app`.
 */
function tenantsOf(call: Call): readonly string[] {
  const { tenant } = call.principal;
  const keys = [...(call.deps.keyring?.principals.values() ?? [])];
  const hasBoth = tenant === MAIN_TENANT && !keys.some((key) => key.tenant === APP_TENANT);
  return hasBoth ? [tenant, APP_TENANT] : [tenant];
}
