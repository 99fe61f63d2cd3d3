import { env, exports } from "cloudflare:workers";
import { sleep } from "../../../shared/kernel/time.ts";

/** A space of the running Worker, with helpers for calls to it. */
export function workerSpace(key: string, name = `s-${crypto.randomUUID()}`) {
  const send = (method: string, path: string, body?: unknown, signal?: AbortSignal) =>
    exports.default.fetch(`http://x/distributed-lock/${name}${path}`, {
      method,
      headers: { Authorization: `Bearer ${key}`, "Content-Type": "application/json" },
      ...(body === undefined ? {} : { body: JSON.stringify(body) }),
      ...(signal === undefined ? {} : { signal }),
    });
  const call = async (...sent: Parameters<typeof send>) => {
    const reply = await send(...sent);
    const text = await reply.text();
    return { status: reply.status, headers: reply.headers, body: text ? JSON.parse(text) : null };
  };
  const acquire = (owner: string, more = {}, lock = "a", signal?: AbortSignal) =>
    call("POST", `/locks/${lock}/acquire`, { owner, ttlMs: 60_000, ...more }, signal);
  const release = (lease: string, lock = "a") => call("POST", `/locks/${lock}/release`, { lease });
  const stub = env.LOCK_SERVER.getByName(`${env.INSTANCE}/test/${name}`);
  /**
   * Waits until the lock has the given number of waiters. Without the pause, the Worker's timers could not fire in the
   * meantime.
   */
  const waiting = async (count: number, lock = "a") => {
    while ((await call("GET", `/locks/${lock}`)).body.waiters.length < count) await sleep(5);
  };
  return { name, ask: send, call, acquire, release, waiting, stub };
}
