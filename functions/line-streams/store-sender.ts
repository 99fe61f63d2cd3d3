/**
 * @module
 * Sends the messages of a store's outbox. It runs in the store's Durable Object, and takes the path of `topic.send`, so it
 * stores the definitions of `consumers()` and wakes its handlers.
 */
import type { WorkerEnv } from "../../shared/config/read-binding.ts";
import { subrequestLimitError, UpstreamError } from "../../shared/kernel/errors.ts";
import {
  type SenderHost,
  STALLED_MS,
  type TopicSender,
  type WaitingMessages,
} from "../../shared/protocols/outbox/topic-sender.ts";
import type { RedisPort, RedisReply } from "../../shared/redis/port.ts";
import { type Deps, depsFor, missingStore } from "../runtime/deps.ts";
import { notBound, objectBinding } from "../runtime/durable-object-call.ts";
import { logFailure } from "../runtime/log.ts";
import { NotConfigured } from "../runtime/not-configured.ts";
import { findWebhooksError, groupsToWake } from "./consumers/registry.ts";
import { createContextWithStores } from "./http/request-context.ts";
import { produce } from "./produce.ts";

const OPERATION = "bloom-sstable.send";
const DEADLINE_MS = 10_000;
const MONITOR = objectBinding("STREAM_MONITOR");

const createDeps = ({ env, waitUntil }: SenderHost): Deps =>
  depsFor(env as WorkerEnv, { deadlineMs: DEADLINE_MS, waitUntil, operation: () => OPERATION });

export const storeSender: TopicSender = {
  findFault(host, topics) {
    const { config, isolate } = createDeps(host);
    if (isolate.redis === null) return missingStore(config, "redis").message;
    if (topics.some(({ instance }) => instance !== config.instance))
      return "Its INSTANCE differs from the caller's. Set the same in both Workers.";
    for (const to of topics) {
      const error = findWebhooksError(config, to);
      if (error !== null) return new NotConfigured(error).message;
    }
    const needsMonitor = topics.some((to) => groupsToWake(config, to).length > 0);
    return needsMonitor && isolate.objects(MONITOR) === null ? notBound(MONITOR).message : null;
  },

  async send(host, send) {
    const { to, messages, idempotencyKey, laneId, turn, takeCall } = send;
    try {
      const fault = storeSender.findFault(host, [to]);
      if (fault !== null) throw new NotConfigured(fault);
      const deps = createDeps(host);
      deps.tenant = to.tenant;
      const { attempts, traffic, redis } = deps;
      const context = createContextWithStores(
        { deps, principal: to, isInProcess: true },
        { attempts, traffic, redis: rationed(redis, takeCall) },
      );
      const identity = turn === undefined ? idempotencyKey : { laneId, turn, idempotencyKey };
      const result = await produce(context, to.topic, messages, identity);
      const { kind } = result;
      if (kind === "idempotency_mismatch" && result.laterTurn !== undefined)
        return { kind: "superseded", turn: result.laterTurn };
      if (kind === "appended" || kind === "delayed") {
        if (send.ageMs >= STALLED_MS) tellHub(host, send, { isStalled: false });
        return { kind: "sent" };
      }
      // This is decided before the idempotency key is looked up, so it says nothing about earlier attempts.
      const isUnknown = kind === "too_many_topics";
      // The store tries a rejected group again at once, with fewer messages.
      if (isUnknown || messages.length === 1) storeSender.reportFailure(host, send, kind);
      return { kind: isUnknown ? "failed" : "rejected", code: kind };
    } catch (error) {
      const code = codeOf(error);
      storeSender.reportFailure(host, send, code, error);
      return { kind: "failed", code };
    }
  },

  reportFailure(host, waiting, code, error) {
    const { requestId, isolate } = createDeps(host);
    const { tenant } = waiting.to;
    logFailure({ requestId, operation: OPERATION, tenant, code, error, status: 503 });
    if (waiting.ageMs < STALLED_MS) return;
    isolate.metrics.countFailure(OPERATION, "outbox_stalled");
    tellHub(host, waiting, { isStalled: true });
  },
};

function tellHub(
  host: SenderHost,
  { to, laneId }: WaitingMessages,
  { isStalled }: { readonly isStalled: boolean },
): void {
  const { metrics, flush } = createDeps(host).isolate;
  metrics.note({ kind: "outbox", of: `${to.tenant}/${to.topic}`, laneId, isStalled });
  flush?.plan(host.waitUntil);
}

/** A call that `takeCall` denies fails like the one before it, so that the log shows what has caused the retries. */
function rationed(redis: RedisPort, takeCall: () => boolean): RedisPort {
  let lastError: unknown;
  const run = async (call: () => Promise<RedisReply>) => {
    if (!takeCall()) throw lastError ?? subrequestLimitError("redis");
    try {
      return await call();
    } catch (error) {
      lastError = error;
      throw error;
    }
  };
  return {
    command: (...args) => run(() => redis.command(...args)),
    script: (...args) => run(() => redis.script(...args)),
  };
}

function codeOf(error: unknown): string {
  if (error instanceof NotConfigured) return "not_configured";
  if (!(error instanceof UpstreamError)) return "internal";
  return `${error.dependency.replace("-", "_")}_unavailable`;
}
