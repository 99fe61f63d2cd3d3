/**
 * @module
 * Shared fixture for the tests of consumers that run inside the Worker.
 */
import { runDurableObjectAlarm, runInDurableObject } from "cloudflare:test";
import { env, exports } from "cloudflare:workers";
import { beforeEach, inject, vi } from "vitest";
import { claimLinesAbout, spyOnLog } from "../../../../local/testing/spy-on-log.ts";
import { topicKeys } from "../../../../shared/protocols/line-streams/keys.ts";
import { patterns } from "../../../library/patterns.ts";
import type { HandlerOptions } from "../../consumers/handler-types.ts";
import { type ConsumedMessage, consumers, type Handlers } from "../../consumers/index.ts";
import { declaredConsumers } from "../../consumers/registry.ts";
import { createHttpCalls } from "../http-calls.ts";

const http = createHttpCalls(exports.default, inject("apiKey"));
export const { call } = http;

/** Returns the list that holds the errors and warnings of the running test. */
export function collectLog(): readonly string[] {
  const logged: string[] = [];
  beforeEach(() => {
    logged.length = 0;
    for (const level of ["error", "warn"] as const)
      spyOnLog(level).mockImplementation((...parts) => logged.push(parts.join(" ")));
  });
  return logged;
}
/** Shorter than an announcement, at the end of which a message is fetched even without a wake-up. */
const PATIENT = { timeout: 18_000, interval: 10 };
export const until = (isSo: () => unknown) => vi.waitUntil(isSo, PATIENT);

/** Replaces the topic's groups and settings, as a deployment does. */
export function redeclare(name: string, groups: Handlers<object>[string] = {}): void {
  declaredConsumers.delete(name);
  consumers({ [name]: groups });
}

/** A new topic with the consumer `g`. */
export function createConsumedTopic({
  handle = () => {},
  ...settings
}: Partial<HandlerOptions<object>> = {}) {
  const name = http.newName();
  claimLinesAbout(name);
  const seen: ConsumedMessage[] = [];
  const g: HandlerOptions<object> = {
    retryMs: 1,
    ...settings,
    handle: (message, ...rest) => seen.push(message) && handle(message, ...rest),
  };
  consumers({ [name]: { g } });
  const object = () => env.STREAM_MONITOR.getByName(`${env.INSTANCE}/test/${name}/g`);
  const alarm = () => runInDurableObject(object(), (_, { storage }) => storage.getAlarm());
  const topicIn = (bindings: object) => patterns(bindings, { tenant: "test" }).topic(name);
  const stats = async () => (await call("GET", `${name}/stats`)).body.groups[0];
  const groupKeys = topicKeys({ instance: env.INSTANCE, tenant: "test" }, name).group("g");
  return {
    name,
    seen,
    object,
    alarm,
    topicIn,
    stats,
    topic: topicIn(env),
    groupKeys,
    payloads: () => seen.map(({ payload }) => payload),
    /** Ends the visibility timeouts in the topic's four partitions. */
    async expireDeliveries() {
      for (const key of [0, 1, 2, 3].map(groupKeys.due))
        await redis("ZUNIONSTORE", key, 1, key, "WEIGHTS", 0);
    },
    /** Simulates the end of the time that sends have announced. */
    async endAnnouncement() {
      await runInDurableObject(object(), (_, { storage: { kv } }) =>
        kv.put("consumed", { ...kv.get<object>("consumed"), expectedUntilMs: 0 }),
      );
      await runDurableObjectAlarm(object());
    },
  };
}

/**
 * Handlers that block until the test releases them. They poll, because a promise belongs to the request that created
 * it.
 */
export function gate() {
  let isOpen = false;
  return {
    open() {
      isOpen = true;
    },
    async pass() {
      while (!isOpen) await scheduler.wait(10);
    },
  };
}

export async function redis(...command: readonly (string | number)[]): Promise<unknown> {
  const { url, token } = inject("redis");
  const headers = { Authorization: `Bearer ${token}` };
  const reply = await fetch(url, { method: "POST", headers, body: JSON.stringify(command) });
  return (await reply.json<{ result: unknown }>()).result;
}
