/**
 * @module
 * The routes with which a backend manages a user's sessions, using its API key.
 */
import { SCAN_START } from "../../../shared/redis/scan.ts";
import { type Call, endpoint } from "../../http/endpoint.ts";
import { invalid } from "../../http/problems/common-problems.ts";
import { ErrorReply } from "../../http/problems/problem.ts";
import { empty, json } from "../../http/reply.ts";
import { hashUserId } from "../redis/keys.ts";
import { visibleTenants } from "../tenants.ts";
import { endUserSession, endUserSessions, listUserSessions, listUsers } from "../user-sessions.ts";
import {
  END_USER_SESSION,
  END_USER_SESSIONS,
  LIST_USER_SESSIONS,
  LIST_USERS,
} from "./endpoints.ts";
import { createContext, getLegacyOwner } from "./request-context.ts";

export const userSessionRoutes = [
  endpoint("GET /users", LIST_USERS, async (call) => {
    const { cursor } = call.query;
    const start = { tenantIndex: Number(cursor.slice(0, 1)), from: cursor.slice(1) || SCAN_START };
    const { items, next } = await listUsers(createContext(call), getCallerTenants(call), start);
    const users = items.map(({ userId, isGuest, sessions, lastSeenAtMs }) => {
      return { userId, guest: isGuest, sessions, lastSeenAt: lastSeenAtMs };
    });
    return json({ users, cursor: next && `${next.tenantIndex}${next.from}` }, 200);
  }),
  endpoint("GET /users/{userId}/sessions", LIST_USER_SESSIONS, async (call) => {
    const userHash = parseUserHash(call);
    if (userHash instanceof ErrorReply) return userHash;
    const sessionsByTenant = await mapTenants(call, (tenant) =>
      listUserSessions(createContext(call), { tenant, userHash }),
    );
    const sessions = sessionsByTenant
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
  endpoint("DELETE /users/{userId}/sessions", END_USER_SESSIONS, async (call) => {
    const userHash = parseUserHash(call);
    if (userHash instanceof ErrorReply) return userHash;
    const ended = await mapTenants(call, (tenant) =>
      endUserSessions(createContext(call), { tenant, userHash }),
    );
    return json({ ended: ended.reduce((sum, count) => sum + count, 0) }, 200);
  }),
  endpoint("DELETE /users/{userId}/sessions/{publicId}", END_USER_SESSION, async (call) => {
    const userHash = parseUserHash(call);
    if (userHash instanceof ErrorReply) return userHash;
    const { publicId } = call.params;
    await mapTenants(call, (tenant) =>
      endUserSession(createContext(call), { tenant, userHash }, publicId),
    );
    return empty(204);
  }),
];

/** A user hash is the first half of the id's SHA-256. */
const SHA256 = /^([0-9a-f]{32})[0-9a-f]{32}$/;

function parseUserHash(call: {
  readonly params: { readonly userId: string };
  readonly query: { readonly by: "id" | "hash" };
}): string | ErrorReply {
  const { userId } = call.params;
  if (call.query.by === "id") return hashUserId(userId);
  const message = "must be a SHA-256 as 64 hex digits when `by` is `hash`";
  return (
    SHA256.exec(userId.toLowerCase())?.[1] ?? invalid("bad_name", [{ at: "path.userId", message }])
  );
}

function mapTenants<Result>(
  call: Call,
  run: (tenant: string) => Promise<Result>,
): Promise<readonly Result[]> {
  return Promise.all(getCallerTenants(call).map(run));
}

function getCallerTenants(call: Call): readonly string[] {
  return visibleTenants(call.principal.tenant, getLegacyOwner(call));
}
