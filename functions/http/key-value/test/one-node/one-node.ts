/**
 * @module
 * A key-value pattern over one Redis database. It is linearizable as long as that database keeps its data.
 * Three variants have one bug each, for tests of the tools that should find such bugs.
 */
import { attemptRead, attemptWrite, type Expired } from "../../../../../shared/kernel/attempts.ts";
import { UpstreamError } from "../../../../../shared/kernel/errors.ts";
import {
  conditionArgs,
  conditionalScript,
  decodeConditionReply,
} from "../../../../../shared/protocols/records/conditional-script.ts";
import type {
  RecordWrite,
  RecordWritten,
  StoredRecord,
} from "../../../../../shared/protocols/records/write-types.ts";
import { storeKey } from "../../../../../shared/redis/keys.ts";
import { list, text } from "../../../../../shared/redis/reply.ts";
import { defineScript } from "../../../../../shared/redis/script.ts";
import type { Deps } from "../../../../runtime/deps.ts";
import { keyValueRoutes } from "../../routes.ts";
import { keyValueSpecs, NO_QUERY } from "../../schema.ts";

export interface OneNode {
  readonly pattern: string;
  readonly writesTo: string;
  readonly readsFrom: string;
  /** The bug of this variant. Another possible bug is that `readsFrom` differs from `writesTo`. */
  readonly flaw?: "acknowledges before it writes" | "denies what it does not know";
}

const WRITE = `#!lua flags=allow-key-locking
local stored = redis.call('HMGET', KEYS[1], 'version', 'ops')
local reply, ops = evaluate_write(stored[1], stored[2])
local effect = ARGV[8] == '' and 'deleted' or stored[1] and 'updated' or 'created'
if ops then redis.call('HSET', KEYS[1], 'ops', reply and ops or append_operation(ops, effect, ARGV[8])) end
if reply then return reply end
if effect == 'deleted' then redis.call('HDEL', KEYS[1], 'version', 'value', 'type')
else redis.call('HSET', KEYS[1], 'version', ARGV[8], 'value', ARGV[9], 'type', ARGV[10]) end
return { 'done', effect, ARGV[8] }
`;

const writeScript = defineScript<[string], (string | number)[], RecordWritten | Expired>(
  conditionalScript(WRITE),
  (reply) => {
    const conditionResult = decodeConditionReply(reply);
    if (conditionResult !== null) return conditionResult;
    const [, effect, version] = list(reply);
    return effect === "deleted"
      ? { kind: "deleted", isReplayed: false }
      : {
          kind: "written",
          version: text(version),
          isCreated: effect === "created",
          isReplayed: false,
        };
  },
);

export function oneNodeRoutes(node: OneNode) {
  const specs = keyValueSpecs({ pattern: node.pattern, readQuery: NO_QUERY, replyHeaders: {} });
  return keyValueRoutes(specs, {
    read: (call, key) => read(call.deps, node, key),
    write: async (call, asked) => {
      const { deps } = call;
      if (node.flaw !== "acknowledges before it writes") return write(deps, node, asked);
      const version = deps.newId();
      const { config } = deps;
      deps.afterReply((stores) => {
        const redisNamed = (name: string) => stores.redisNamed(name);
        const { attempts } = stores;
        return write({ attempts, config, newId: () => version, redisNamed }, node, asked);
      });
      return asked.content === null
        ? { kind: "deleted", isReplayed: false }
        : { kind: "written", version, isCreated: false, isReplayed: false };
    },
  });
}

type OneNodeDeps = Pick<Deps, "attempts" | "config" | "newId" | "redisNamed">;

const keyOf = ({ config }: OneNodeDeps, { pattern }: OneNode, key: string) =>
  storeKey({ instance: config.instance, pattern, node: null, tenant: "-" }, key);

function read(deps: OneNodeDeps, node: OneNode, key: string): Promise<StoredRecord | null> {
  const redis = deps.redisNamed(node.readsFrom);
  return attemptRead(deps.attempts, async (timeoutMs) => {
    const command = ["HMGET", keyOf(deps, node, key), "version", "value", "type"] as const;
    const [version, value, type] = list(await redis.command(command, { timeoutMs }));
    if (version === null) return null;
    return { version: text(version), valueBase64: text(value), contentType: text(type) };
  });
}

async function write(
  deps: OneNodeDeps,
  node: OneNode,
  { key, content, op, condition }: RecordWrite,
): Promise<RecordWritten> {
  const redis = deps.redisNamed(node.writesTo);
  const record = [
    content === null ? "" : deps.newId(),
    content?.valueBase64 ?? "",
    content?.contentType ?? "",
  ];
  const send = ({ timeoutMs, expiresAtMs }: { timeoutMs: number; expiresAtMs: number }) =>
    writeScript(
      redis,
      [keyOf(deps, node, key)],
      [...conditionArgs({ op, condition, expiresAtMs }), ...record],
      { timeoutMs },
    );
  if (node.flaw !== "denies what it does not know") {
    return (await attemptWrite("redis", deps.attempts, send)).reply;
  }
  const { expiresAtMs } = deps.attempts.deadline;
  const written = await send({ timeoutMs: ONLY_ATTEMPT_MS, expiresAtMs }).catch((error) => {
    throw error instanceof UpstreamError ? error.withOutcome("not_applied") : error;
  });
  if (written.kind !== "expired") return written;
  throw new UpstreamError({ dependency: "redis", fault: "timeout", outcome: "not_applied" });
}

const ONLY_ATTEMPT_MS = 300;
