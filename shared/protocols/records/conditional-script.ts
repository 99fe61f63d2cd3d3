/**
 * @module
 * Support for Lua scripts that use `write-conditions.lua`: prepends it to a script, builds its arguments and decodes
 * its replies.
 */
import type { Expired } from "../../kernel/attempts.ts";
import { withClock } from "../../redis/clock.ts";
import type { RedisReply } from "../../redis/port.ts";
import { expired, integer, list, MalformedReply, text } from "../../redis/reply.ts";
import conditionsSource from "./write-conditions.lua";
import { type ConditionalWrite, locksOf, retentionMs } from "./write-conditions.ts";
import type { RecordWritten, Retention } from "./write-types.ts";

/** Prepends `clock.lua` and `write-conditions.lua` to a script, for `defineScript`. */
export function conditionalScript(source: string): string {
  return withClock(conditionsSource, source);
}

/** Builds the first seven arguments of a conditional script. The script's own arguments follow. */
export function conditionArgs({ op, condition, expiresAtMs }: ConditionalWrite) {
  const version = condition.kind === "version" ? condition.version : "";
  const retainUntilMs = expiresAtMs + retentionMs(op);
  const { kind, fence } = condition;
  const conditionText =
    fence === undefined ? kind : `${kind} ${locksOf(fence).join()} ${fence.number}`;
  return [expiresAtMs, retainUntilMs, op.id, op.body, op.nonce, conditionText, version] as const;
}

/** Decodes a reply of `write-conditions.lua`. Returns null if the reply comes from the script itself. */
export function decodeConditionReply(reply: RedisReply): RecordWritten | Expired | null {
  const [kind, ...fields] = list(reply);
  switch (kind) {
    case "expired":
      return expired(reply);
    case "mismatch":
    case "too_many_ops":
    case "too_many_fences":
      return { kind };
    case "stale_fence":
      return { kind, highest: integer(fields[0]) };
    case "refused":
      return {
        kind,
        version: decodeVersion(fields[0]),
        isReplayed: false,
        ...decodeRetention(fields[1]),
      };
    case "result": {
      const written = decodeResult(
        text(fields[0]),
        decodeVersion(fields[1]),
        integer(fields[2]) === 1,
      );
      return written.kind === "refused" ? { ...written, ...decodeRetention(fields[3]) } : written;
    }
    default:
      return null;
  }
}

function decodeResult(effect: string, version: string | null, isReplayed: boolean): RecordWritten {
  if (effect === "refused") return { kind: "refused", version, isReplayed };
  if (effect === "deleted") return { kind: "deleted", isReplayed };
  if (version === null) throw new MalformedReply();
  return { kind: "written", version, isCreated: effect === "created", isReplayed };
}

function decodeRetention(reply: RedisReply | undefined): Retention {
  const remembersMs = integer(reply);
  return remembersMs < 0 ? {} : { mayHaveForgotten: true, remembersMs };
}

function decodeVersion(reply: RedisReply | undefined): string | null {
  const version = text(reply);
  return version === "" ? null : version;
}
