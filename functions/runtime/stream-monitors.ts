/**
 * @module
 * The stream monitor, backed by one Durable Object per topic. A poll waits on a WebSocket and keeps its own timer, so
 * that the object can hibernate: it would be billed for as long as an RPC call waits.
 */
import type { Timeouts } from "../../shared/kernel/store-calls/store-link.ts";
import type { Timer } from "../../shared/kernel/time.ts";
import {
  EXPIRED_MESSAGE,
  type Monitor,
  type MonitorObject,
  type SocketWait,
  WAITERS_HEADER,
  type WakeAction,
} from "../../shared/protocols/waiting/monitor.ts";
import type { KeySpace } from "../../shared/redis/keys.ts";
import {
  callNamedObject,
  type ObjectCallScope,
  type ObjectLookup,
  objectBinding,
} from "./durable-object-call.ts";

type StreamMonitorStub = MonitorObject & Pick<Fetcher, "fetch">;

const STREAM_MONITOR = objectBinding<StreamMonitorStub>("STREAM_MONITOR");

/** The timeout of a call that does not wait. */
const SHORT_TIMEOUT = { timeoutMs: 1_000 };
/** Extra time for a long poll's response, on top of its wait. */
const RESPONSE_MARGIN_MS = 1_000;
/**
 * Spreads reconnects after a restart of the object: 1,000 waiters reconnect within 10 s, and a single waiter
 * immediately.
 */
const RECONNECT_MS_PER_WAITER = 10;

/** If the binding is missing, polls cannot wait, but everything else works. */
export function streamMonitor(
  objects: ObjectLookup,
  { instance, tenant }: Pick<KeySpace, "instance" | "tenant">,
  scope: ObjectCallScope,
): Monitor {
  const callMonitor = <Reply>(
    topic: string,
    timeouts: Partial<Timeouts>,
    call: (stub: StreamMonitorStub) => Promise<Reply>,
  ): Promise<Reply> => {
    const name = `${instance}/${tenant}/${topic}`;
    const monitor = { of: STREAM_MONITOR, objects, name };
    return callNamedObject(scope, monitor, { ...timeouts, outcome: "not_applied" }, call);
  };
  const notify = async (topic: string, call: (stub: StreamMonitorStub) => Promise<void>) => {
    if (objects(STREAM_MONITOR) !== null) await callMonitor(topic, SHORT_TIMEOUT, call);
  };
  return {
    watch: (topic, inMs) => notify(topic, (stub) => stub.watch({ instance, tenant, topic }, inMs)),
    appended: (topic) => notify(topic, (stub) => stub.appended()),
    changed: (topic, keys) => notify(topic, (stub) => stub.changed(keys)),
    due: (topic, group, dueInMs) => notify(topic, (stub) => stub.due(group, dueInMs)),
    register: ({ topic, group, waiter }, consumer, mayQueue) =>
      callMonitor(topic, SHORT_TIMEOUT, (stub) => stub.register(group, waiter, consumer, mayQueue)),
    dismiss: (topic, group, consumer) => notify(topic, (stub) => stub.dismiss(group, consumer)),
    async next({ topic, group, waiter }, waitMs, dueInMs, expiresInMs = Number.POSITIVE_INFINITY) {
      const longPoll = { timeoutMaxMs: waitMs + RESPONSE_MARGIN_MS };
      const wake = await callMonitor(topic, longPoll, async (stub) => {
        const connection = await connect(stub, { group, waiter, waitMs, dueInMs });
        return connection && (await awaitWake(connection, scope, { waitMs, expiresInMs }));
      });
      if (wake !== null) return wake;
      // A framework's dev server relays no WebSocket to the object, so fall back to RPC.
      return await callMonitor(topic, longPoll, (stub) =>
        stub.next(group, waiter, Math.min(waitMs, expiresInMs), dueInMs),
      );
    },
    done: ({ topic, group, waiter }, hasMore) =>
      notify(topic, (stub) => stub.done(group, waiter, hasMore)),
  };
}

interface Connection {
  readonly socket: WebSocket;
  /** The number of calls that are waiting on the same object. */
  readonly waiters: number;
}

async function connect(stub: StreamMonitorStub, wait: SocketWait): Promise<Connection | null> {
  const url = `http://monitor/?${encodeURIComponent(JSON.stringify(wait))}`;
  const reply = await stub.fetch(url, { headers: { Upgrade: "websocket" } }).catch(() => null);
  if (!reply?.webSocket) return null;
  return { socket: reply.webSocket, waiters: Number(reply.headers.get(WAITERS_HEADER)) };
}

/**
 * Waits for the object's wake-up message. A timeout is also confirmed by the object, so that a wake-up at that same
 * moment is not lost.
 */
async function awaitWake(
  { socket, waiters }: Connection,
  { after }: ObjectCallScope,
  { waitMs, expiresInMs }: { readonly waitMs: number; readonly expiresInMs: number },
): Promise<WakeAction> {
  const timers: Timer[] = [];
  const delay = (ms: number) => new Promise<void>((resolve) => timers.push(after(ms, resolve)));
  const received = new Promise<WakeAction | null>((resolve) => {
    socket.addEventListener("message", ({ data }) => {
      resolve(data as WakeAction);
      socket.close(1000);
    });
    socket.addEventListener("close", () => resolve(null));
    socket.addEventListener("error", () => resolve(null));
    socket.accept();
  });
  const send = (message: string) => {
    if (socket.readyState === WebSocket.OPEN) socket.send(message);
  };
  const waitEnded = delay(waitMs).then(() => send("over"));
  if (expiresInMs < waitMs) timers.push(after(expiresInMs, () => send(EXPIRED_MESSAGE)));
  try {
    const wake = await received;
    if (wake !== null) return wake;
    // A restart closes all sockets at once. The jitter keeps their waiters from all reconnecting together.
    const jitterMs = Math.random() * (waiters - 1) * RECONNECT_MS_PER_WAITER;
    if (jitterMs > 0) await Promise.race([waitEnded, delay(jitterMs)]);
    return "unknown";
  } finally {
    for (const timer of timers) timer.cancel();
  }
}
