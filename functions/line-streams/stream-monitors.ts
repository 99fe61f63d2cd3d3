/**
 * @module
 * The monitor as Durable Objects, one for each topic.
 */
import type { StreamMonitor } from "../../durable-objects/line-streams/stream-monitor.ts";
import type { StreamSpace } from "../../shared/protocols/line-streams/keys.ts";
import {
  askObject,
  type ObjectCallScope,
  type ObjectLookup,
  objectBinding,
} from "../runtime/object-call.ts";
import type { Monitor } from "./monitor.ts";

export type StreamMonitorStub = Pick<
  DurableObjectStub<StreamMonitor>,
  "register" | "next" | "done" | "dismiss" | "appended" | "due" | "watch"
>;

const STREAM_MONITOR = objectBinding<StreamMonitorStub>("STREAM_MONITOR");

/** Deadline of a call that does not wait. */
const CALL_MS = 1_000;
/** How much longer than its wait a call may take. */
const ANSWER_MS = 1_000;

/** Without the binding, polls cannot wait, and everything else works. */
export function streamMonitor(
  objects: ObjectLookup,
  { instance, tenant }: StreamSpace,
  scope: ObjectCallScope,
): Monitor {
  const ask = <Reply>(
    topic: string,
    timeoutMs: number,
    call: (stub: StreamMonitorStub) => Promise<Reply>,
  ): Promise<Reply> => {
    const name = `${instance}/${tenant}/${topic}`;
    const monitor = { of: STREAM_MONITOR, objects, name };
    return askObject(scope, monitor, { timeoutMs, outcome: "not_applied" }, call);
  };
  const tell = async (topic: string, call: (stub: StreamMonitorStub) => Promise<void>) => {
    if (objects(STREAM_MONITOR) !== null) await ask(topic, CALL_MS, call);
  };
  return {
    watch: (topic, inMs) => tell(topic, (stub) => stub.watch({ instance, tenant, topic }, inMs)),
    appended: (topic) => tell(topic, (stub) => stub.appended()),
    due: (topic, group, dueInMs) => tell(topic, (stub) => stub.due(group, dueInMs)),
    register: ({ topic, group, waiter }, consumer) =>
      ask(topic, CALL_MS, (stub) => stub.register(group, waiter, consumer)),
    dismiss: (topic, group, consumer) => tell(topic, (stub) => stub.dismiss(group, consumer)),
    next: ({ topic, group, waiter }, waitMs, dueInMs) =>
      ask(topic, waitMs + ANSWER_MS, (stub) => stub.next(group, waiter, waitMs, dueInMs)),
    done: ({ topic, group, waiter }, hasMore) =>
      tell(topic, (stub) => stub.done(group, waiter, hasMore)),
  };
}
