/**
 * @module
 * The monitor as Durable Objects, one for each topic. A poll waits on a WebSocket and keeps its own timer, so that the
 * object can hibernate: its time is billed while a call of it waits.
 */
import type {
  Monitor,
  MonitorObject,
  SocketWait,
  Wake,
} from "../../shared/protocols/waiting/monitor.ts";
import type { KeySpace } from "../../shared/redis/keys.ts";
import {
  askObject,
  type ObjectCallScope,
  type ObjectLookup,
  objectBinding,
} from "./object-call.ts";

type StreamMonitorStub = MonitorObject & Pick<Fetcher, "fetch">;

const STREAM_MONITOR = objectBinding<StreamMonitorStub>("STREAM_MONITOR");

/** Deadline of a call that does not wait. */
const CALL_MS = 1_000;
/** How much longer than its wait a call may take. */
const ANSWER_MS = 1_000;

/** Without the binding, polls cannot wait, and everything else works. */
export function streamMonitor(
  objects: ObjectLookup,
  { instance, tenant }: Pick<KeySpace, "instance" | "tenant">,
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
    changed: (topic, keys) => tell(topic, (stub) => stub.changed(keys)),
    due: (topic, group, dueInMs) => tell(topic, (stub) => stub.due(group, dueInMs)),
    register: ({ topic, group, waiter }, consumer) =>
      ask(topic, CALL_MS, (stub) => stub.register(group, waiter, consumer)),
    dismiss: (topic, group, consumer) => tell(topic, (stub) => stub.dismiss(group, consumer)),
    async next({ topic, group, waiter }, waitMs, dueInMs) {
      const wake = await ask(topic, waitMs + ANSWER_MS, async (stub) => {
        const socket = await socketTo(stub, { group, waiter, waitMs, dueInMs });
        return socket && (await wakeOver(socket, scope, waitMs));
      });
      if (wake !== null) return wake;
      // An object of an earlier version takes no sockets.
      return await ask(topic, waitMs + ANSWER_MS, (stub) =>
        stub.next(group, waiter, waitMs, dueInMs),
      );
    },
    done: ({ topic, group, waiter }, hasMore) =>
      tell(topic, (stub) => stub.done(group, waiter, hasMore)),
  };
}

async function socketTo(stub: StreamMonitorStub, wait: SocketWait): Promise<WebSocket | null> {
  const url = `http://monitor/?${encodeURIComponent(JSON.stringify(wait))}`;
  const reply = await stub.fetch(url, { headers: { Upgrade: "websocket" } }).catch(() => null);
  return reply?.webSocket ?? null;
}

/** The object also answers when the time is over, so that a wake-up at that moment is not lost. */
function wakeOver(socket: WebSocket, { after }: ObjectCallScope, waitMs: number): Promise<Wake> {
  return new Promise((resolve) => {
    const timer = after(waitMs, () => socket.send("over"));
    const end = (wake: Wake) => {
      timer.cancel();
      resolve(wake);
    };
    socket.addEventListener("message", ({ data }) => {
      end(data as Wake);
      socket.close(1000);
    });
    socket.addEventListener("close", () => end("unknown"));
    socket.addEventListener("error", () => end("unknown"));
    socket.accept();
  });
}
