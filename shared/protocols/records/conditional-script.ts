/**
 * @module
 * Support for Lua scripts that use `write-conditions.lua`: prepends it to a script, builds its arguments and decodes
 * its replies.
 */
import type { Expired } from "../../kernel/attempts.ts";
import type { RedisReply } from "../../redis/port.ts";
import { expired, integer, list, MalformedReply, text } from "../../redis/reply.ts";
import judgeSource from "./write-conditions.lua";
import { type JudgedWrite, keptMsOf } from "./write-conditions.ts";
import type { RecordWritten } from "./write-types.ts";

/** Prepends `write-conditions.lua` to a script, for `defineScript`. */
export function conditionalScript(source: string): string {
  return judgeSource + source.slice(source.indexOf("\n") + 1);
}

/** Builds the first seven arguments of a conditional script. The script's own arguments follow. */
export function judgeArgs({ op, condition, expiresAtMs }: JudgedWrite) {
  const version = condition.kind === "version" ? condition.version : "";
  const keptUntilMs = expiresAtMs + keptMsOf(op);
  const { kind, fence } = condition;
  const wanted = fence === undefined ? kind : `${kind} ${fence.lock} ${fence.number}`;
  return [expiresAtMs, keptUntilMs, op.id, op.body, op.nonce, wanted, version] as const;
}

/** Decodes a reply of `write-conditions.lua`. Returns null if the reply comes from the script itself. */
export function judgeReply(reply: RedisReply): RecordWritten | Expired | null {
  const [kind, ...facts] = list(reply);
  switch (kind) {
    case "expired":
      return expired(reply);
    case "mismatch":
    case "too_many_ops":
    case "too_many_fences":
      return { kind };
    case "stale_fence":
      return { kind, highest: integer(facts[0]) };
    case "refused":
      return { kind, version: versionOf(facts[0]), isReplayed: false, ...doubtOf(facts[1]) };
    case "answer": {
      const written = answer(text(facts[0]), versionOf(facts[1]), integer(facts[2]) === 1);
      return written.kind === "refused" ? { ...written, ...doubtOf(facts[3]) } : written;
    }
    default:
      return null;
  }
}

function answer(effect: string, version: string | null, isReplayed: boolean): RecordWritten {
  if (effect === "refused") return { kind: "refused", version, isReplayed };
  if (effect === "deleted") return { kind: "deleted", isReplayed };
  if (version === null) throw new MalformedReply();
  return { kind: "written", version, isCreated: effect === "created", isReplayed };
}

function doubtOf(reply: RedisReply | undefined): { readonly mayHaveForgotten?: true } {
  return integer(reply) === 1 ? { mayHaveForgotten: true } : {};
}

function versionOf(reply: RedisReply | undefined): string | null {
  const version = text(reply);
  return version === "" ? null : version;
}
