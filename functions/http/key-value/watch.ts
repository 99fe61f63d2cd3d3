/**
 * @module
 * Long-polling for a change of a key, in the patterns that store their keys in Redis. Only keys that begin with
 * `watched:` can be watched, so the key alone determines whether a write sends a notification, and other writes cost
 * nothing extra.
 *
 * Invariants:
 * 1. A waiter registers with the monitor before it reads, and a write notifies the monitor after it has finished. The
 *    waiter therefore either reads that write or is woken by it.
 * 2. Each wait begins with a read, even if the monitor is full or unavailable. A change whose wake-up is lost is
 *    therefore found by the next wait, at most `WAIT_MS_MAX` later.
 * 3. A request reads at most twice, and holds no value while it waits.
 * 4. The monitor limits how many waiters read at once. A request deregisters only after its last read, which admits the
 *    next waiter.
 */

import * as z from "zod";
import { onAbort } from "../../../shared/client/platform/abortable.ts";
import { deadlineAfter } from "../../../shared/kernel/deadline.ts";
import { after } from "../../../shared/kernel/time.ts";
import { WAITERS_MAX } from "../../../shared/protocols/waiting/monitor.ts";
import type { Stores } from "../../runtime/deps.ts";
import { streamMonitor } from "../../runtime/stream-monitors.ts";
import { surviveDisconnect } from "../client-disconnect.ts";
import { type Call, type EndpointSpec, endpoint } from "../endpoint.ts";
import { defineProblems, ErrorReply } from "../problems/problem.ts";
import { empty } from "../reply.ts";
import { queryInteger } from "../request/names.ts";
import { isUnchanged } from "../request/precondition.ts";
import { rejectKey } from "./problems.ts";
import {
  type KeyValuePattern,
  keyValueRoutes,
  type ReadResult,
  readKey,
  readReply,
} from "./routes.ts";
import { type keyValueSpecs, mergeProblems, PlainKey } from "./schema.ts";

const WATCHED_PREFIX = "watched:";
/** The longest wait. It is under a minute, because proxies close connections that are idle for that long. */
const WAIT_MS_MAX = 50_000;

const isWatched = (key: string) => key.startsWith(WATCHED_PREFIX);

const WatchParams = z.strictObject({
  key: PlainKey.regex(new RegExp(`^${WATCHED_PREFIX}`), `must begin with ${WATCHED_PREFIX}`).meta({
    examples: [`${WATCHED_PREFIX}flags`],
  }),
});

const WatchQuery = z.strictObject({
  waitMs: queryInteger({ min: 0, max: WAIT_MS_MAX }).optional().meta({
    description:
      "How long to wait for the key to differ from the version in If-None-Match or, without that header, to exist. If nothing changes, the response is 304 or 404: call again. After a change, waiting calls read 32 at a time, and keys take turns. Calls beyond the limit of waiters still read the key, and get 429 only if it has not changed. Default: 0",
  }),
});

const reject = defineProblems({
  // @error too_many_waiters: Too many calls are already waiting for locks, messages or changes to keys. Retry later,
  //   with fewer calls waiting at once.
  too_many_waiters: {
    status: 429,
    title: "Too many waiting calls",
    detail: `At most ${WAITERS_MAX} calls of a tenant can wait for the keys of one pattern. Try again later.`,
  },
});

/**
 * Returns `keyValueRoutes` with writes that wake watchers, plus `GET /keys/{key}/watch`.
 *
 * @param consistentQuery the query for a read that sees every completed write
 */
export function watchedKeyRoutes<ReadQuery>(
  specs: ReturnType<typeof keyValueSpecs<z.ZodType<ReadQuery>>>,
  consistentQuery: NoInfer<ReadQuery>,
  pattern: KeyValuePattern<ReadQuery, Record<"key", string>>,
) {
  const spec = {
    ...specs.get,
    operation: specs.get.operation.replace(/get$/, "watch"),
    summary: "Long-poll a key: read it when it changes or the wait ends",
    params: WatchParams,
    query: WatchQuery,
    problems: mergeProblems(specs.get.problems, {
      429: ["too_many_waiters"],
      503: ["durable_object_unavailable"],
    }),
  } satisfies EndpointSpec;
  return [
    ...keyValueRoutes(specs, {
      ...pattern,
      write: (call, write) => notifyWatchers(call, [write], pattern.write(call, write)),
    }),
    endpoint("GET /keys/{key}/watch", spec, async (call) => {
      const { key } = call.params;
      const { waitMs = 0 } = call.query;
      const read = () => readKey(call, pattern, consistentQuery);
      return waitMs === 0 ? readReply(call, await read()) : await watch(call, key, waitMs, read);
    }),
  ];
}

/**
 * Wakes the watchers of these keys once `pendingWrite` has settled. That includes failures, because a failed write may have
 * been applied.
 */
export function notifyWatchers<Written>(
  call: Call,
  writes: readonly { readonly key: string }[],
  pendingWrite: Promise<Written>,
): Promise<Written> {
  if (!writes.some(({ key }) => isWatched(key))) return pendingWrite;
  const keys = writes.map(({ key }) => key).filter(isWatched);
  const notified = pendingWrite.finally(() =>
    call.deps.afterReply((backgroundStores) =>
      getMonitor(call, backgroundStores).changed(topicName(call), keys),
    ),
  );
  return surviveDisconnect(call.deps, notified);
}

async function watch(call: Call, key: string, waitMs: number, read: () => Promise<ReadResult>) {
  const { deps } = call;
  const readBudgetMs = deps.attempts.deadline.remainingMs();
  const waiter = { topic: topicName(call), group: key, waiter: deps.newId() };
  const monitor = getMonitor(call, deps);
  const registering = monitor.register(waiter, "", true);
  const registration = await registering.catch(() => null);
  if (registration === null || registration === "too_many_waiters") {
    const { reply, isChanged } = detectChange(call, await read());
    return isChanged ? reply : await registering.then(() => reject("too_many_waiters"));
  }
  const wait = deadlineAfter(deps.clock, waitMs);
  const readAfterWait = () => {
    deps.extendDeadline(readBudgetMs - deps.attempts.deadline.remainingMs());
    return read();
  };
  const readInTurn = async () => {
    // As after a failed registration, the key is read even if the monitor is unavailable.
    await monitor.next(waiter, waitMs, null).catch(() => null);
    return await readAfterWait();
  };
  const deregister = () =>
    deps.afterReply(
      (backgroundStores) => getMonitor(call, backgroundStores).done(waiter, false),
      true,
    );
  const unlisten = onAbort(call.signal(), deregister);
  try {
    const reading = registration === "queued" ? readInTurn : read;
    const { reply, isChanged, expiresInMs } = await reading().then((result) =>
      detectChange(call, result),
    );
    const leftMs = wait.remainingMs();
    if (isChanged || leftMs <= 0) return reply;
    const wake = await monitor.next(waiter, leftMs, null, expiresInMs + 1);
    if (wake === "over" && expiresInMs > leftMs) return reply;
    return readReply(call, await readAfterWait());
  } finally {
    unlisten();
    deregister();
  }
}

/**
 * Determines whether the key has changed, and builds the response. The response includes the value only if it has
 * changed.
 */
function detectChange(call: Call, result: ReadResult) {
  const expiresInMs = Number.POSITIVE_INFINITY;
  if (result === null) {
    const isChanged = call.header("If-None-Match") !== undefined;
    return { reply: rejectKey("not_found"), isChanged, expiresInMs };
  }
  if (result instanceof ErrorReply || !isUnchanged(call, result.version)) {
    return { reply: readReply(call, result), isChanged: true, expiresInMs };
  }
  const reply = empty(304, { ETag: `"${result.version}"` });
  return { reply, isChanged: false, expiresInMs: result.expiresInMs ?? expiresInMs };
}

/**
 * The monitor is designed for streams, so a pattern acts as its topic and a key as its group. The slash avoids
 * collisions with real topic names.
 */
const topicName = ({ spec }: Call) => `/${spec.operation.split(".")[0]}`;

function getMonitor({ deps, principal }: Call, { traffic }: Stores) {
  const space = { instance: deps.config.instance, tenant: principal.tenant };
  // This deadline is only an upper bound: each call to the monitor has its own, shorter timeout.
  const deadline = deadlineAfter(deps.clock, 2 * WAIT_MS_MAX);
  return streamMonitor(deps.isolate.objects, space, { traffic, deadline, after });
}
