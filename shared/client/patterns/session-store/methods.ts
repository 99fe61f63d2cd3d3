/**
 * @module
 * `kv.sessions` and `kv.sessionUsers`: list and revoke any user's sessions from your backend.
 */

import type { Service } from "../../call/call.ts";
import type { CallOptions } from "../../call/call-types.ts";
import { dispatcher, type Invoke, invoker } from "../../methods/invoke.ts";
import { splitOptions } from "../../methods/options.ts";
import { type PageOptions, type Pages, paginate } from "../../methods/pages.ts";
import {
  CALL_OPTIONS,
  checkArguments,
  key,
  options as optionsRule,
  pageOptions,
  type Signatures,
  withChecks,
} from "../../methods/signature.ts";
import { sha256Hex } from "../../platform/sha256.ts";

export interface SessionStoreApi {
  /**
   * Returns a user's sessions in this tenant, so pass their `session.tenant` to `patterns`. For the current visitor's own
   * session, use `session()` and `signInOrThrow()`.
   *
   * @example
   * await kv.sessions(user.id).endAll(); // after a ban or a password change
   */
  sessions(userId: string): Sessions;
  /**
   * Lists the users who have an active session, including guests, in no particular order and possibly twice. Sign-ins maintain no
   * such list, so it scans the whole database, with at most 30 Redis requests per page. On the Workers Free plan, read one page per
   * invocation.
   *
   * @example
   * for await (const { userId, sessions } of kv.sessionUsers()) console.log(userId, sessions);
   */
  sessionUsers(options?: PageOptions): Pages<SessionUserPage, SessionUser>;
}

export interface Sessions {
  /** Lists the user's active sessions. */
  list(options?: SessionsOptions): Promise<SessionInfo[]>;
  /** Revokes one session, by the `publicId` that `list` returns. */
  end(publicId: string, options?: SessionsOptions): Promise<void>;
  /** Revokes all the user's sessions, which signs them out everywhere. */
  endAll(options?: SessionsOptions): Promise<{ ended: number }>;
}

export interface SessionsOptions extends CallOptions {
  /** With `hash`, `userId` is the hex SHA-256 of the id. An id that does not fit in a URL is hashed automatically. Default: `id`. */
  readonly by?: "id" | "hash";
}

export type SessionInfo = {
  /** Identifies the session. It is not a secret, and cannot be used to sign in. */
  publicId: string;
  /** The label given at sign-in, or `null`. */
  device: string | null;
  /** In Unix milliseconds. */
  createdAt: number;
  /**
   * When the session was last used, in Unix milliseconds. It can lag by a tenth of the idle timeout, up to a day: by 3
   * minutes with the default timeout of 30 minutes.
   */
  lastSeenAt: number;
};

export type SessionUser = {
  /** The ID given at sign-in. */
  userId: string;
  /** Whether the user signed in with `guest`. */
  guest: boolean;
  /** The number of active sessions. */
  sessions: number;
  /** The last recorded activity, in Unix milliseconds. */
  lastSeenAt: number;
};

export type SessionUserPage = {
  users: SessionUser[];
  /** Continues the list. `null` on the last page. */
  cursor: string | null;
};

const USERS = "/session-store/users";

export function sessionStoreApi(service: Service): SessionStoreApi {
  const invoke = invoker(dispatcher(service));
  return withChecks<SessionStoreApi>(
    { sessionUsers: [pageOptions] },
    {
      sessions(...given) {
        return createSessions(invoke, ...checkArguments("sessions", [key], given));
      },

      sessionUsers(options) {
        const [call, query] = splitOptions(options);
        return paginate(
          service,
          options,
          (cursor, deadlineMs) =>
            invoke(`GET ${USERS}`, { ...call, deadlineMs, query: { ...query, cursor } }),
          (page) => page.users,
        );
      },
    },
  );
}

/**
 * User IDs that stored sessions may have, and that URL parsers, routers or proxies would change or reject:
 * dot segments, control characters, lone surrogates and long ids.
 */
const UNFIT_FOR_URL = /^\.\.?$|[^ -~\xa0-\ud7ff\ue000-\u{10ffff}]|^.{257}/su;

const sessionsOptions = /* @__PURE__ */ optionsRule(["by", ...CALL_OPTIONS]);
const SIGNATURES: Signatures = {
  list: [sessionsOptions],
  end: [key, sessionsOptions],
  endAll: [sessionsOptions],
};

function createSessions(invoke: Invoke, userId: string): Sessions {
  const buildInput = async (options: SessionsOptions | undefined) => {
    const [call, query] = splitOptions(options);
    if (!UNFIT_FOR_URL.test(userId)) return { ...call, path: { userId }, query };
    const path = { userId: await sha256Hex(userId) };
    return { ...call, path, query: { ...query, by: "hash" as const } };
  };
  return withChecks<Sessions>(SIGNATURES, {
    async list(options) {
      return (await invoke(`GET ${USERS}/{userId}/sessions`, await buildInput(options))).sessions;
    },

    async end(publicId, options) {
      const input = await buildInput(options);
      const path = { ...input.path, publicId };
      await invoke(`DELETE ${USERS}/{userId}/sessions/{publicId}`, { ...input, path });
    },

    async endAll(options) {
      return await invoke(`DELETE ${USERS}/{userId}/sessions`, await buildInput(options));
    },
  });
}
