import type { Expired } from "../../../shared/kernel/attempts.ts";
import { expired, integer, list, nullable } from "../../../shared/redis/reply.ts";
import { defineScript } from "../../../shared/redis/script.ts";
import type { NoSession } from "../context.ts";
import { decodeSessionRef, type Replacement } from "../replaced.ts";
import { withAuthentication } from "./authenticate.ts";
import endSource from "./revoke.lua";
import endOthersSource from "./revoke-others.lua";

export interface EndOthersReply extends Replacement {
  readonly kind: "ended";
  readonly ended: number;
  /** How long the browser must retain the new cookie if the session has switched to the fresh token, otherwise null. */
  readonly freshLifeMs: number | null;
}

export const runEndOthers = defineScript<
  [operation: string, session: string, user: string, ...linked: string[]],
  [
    tokenHash: string,
    publicId: string,
    freshHash: string,
    expiresAtMs: number,
    answerUntilMs: number,
  ],
  EndOthersReply | NoSession | Expired
>(withAuthentication(endOthersSource), (reply) => {
  const [kind, replaced, endedCount, , lifeMs] = list(reply);
  switch (kind) {
    case "ended":
      return {
        kind,
        replaced: decodeSessionRef(replaced),
        ended: integer(endedCount),
        freshLifeMs: nullable(lifeMs, integer),
      };
    case "no_session":
      return { kind };
    default:
      return expired(reply);
  }
});

export interface EndReply extends Replacement {
  readonly kind: "ended" | "left_behind" | "no_session";
}

export const runEnd = defineScript<
  [session: string, user: string, toEnd: string, ...linked: string[]],
  [tokenHash: string, publicId: string, expiresAtMs: number, mode: string],
  EndReply | Expired
>(withAuthentication(endSource), (reply) => {
  const [kind, replaced] = list(reply);
  switch (kind) {
    case "ended":
    case "left_behind":
    case "no_session":
      return { kind, replaced: decodeSessionRef(replaced) };
    default:
      return expired(reply);
  }
});
