import { shortHash } from "../../../shared/kernel/encoding/short-hash.ts";
import { type KeySpace, storeKey } from "../../../shared/redis/keys.ts";

/** The deployment and the tenant that a session belongs to. */
export type SessionSpace = Pick<KeySpace, "instance" | "tenant">;

/** The parts of a cookie that identify its session. */
export interface SessionName {
  readonly userHash: string;
  readonly publicId: string;
}

export interface SessionKeys {
  /** Hash: the session (`record.ts`). */
  readonly session: string;
  /** Hash: `epoch`, and `s:<public id>` for each session of the user (`list-script.ts`). */
  readonly user: string;
  /** String: the result of a write, retained for as long as a duplicate of the write can arrive. */
  operation(id: string): string;
}

export function sessionKeys(space: SessionSpace, { userHash, publicId }: SessionName): SessionKeys {
  const session = sessionKey(space, publicId);
  return {
    session,
    user: userKeys(space, userHash).user,
    operation: (id) => `${session}:operation:${id}`,
  };
}

export function sessionKey(space: SessionSpace, publicId: string): string {
  return storeKey(toKeySpace(space), "session", publicId);
}

/** The keys for all sessions of a user. */
export function userKeys(space: SessionSpace, userHash: string): Omit<SessionKeys, "session"> {
  const user = storeKey(toKeySpace(space), "user", userHash);
  return { user, operation: (id) => `${user}:operation:${id}` };
}

/** String: the result of a creation. It cannot be stored under the session's key, which a retry does not know. */
export function creationKey(space: SessionSpace, id: string): string {
  return `${storeKey(toKeySpace(space), "creation")}:${id}`;
}

/** Returns the fixed-length hash that represents a user in cookies and keys. */
export function hashUserId(userId: string): string {
  return shortHash(userId);
}

function toKeySpace({ instance, tenant }: SessionSpace): KeySpace {
  return { instance, pattern: "session-store", node: null, tenant };
}
