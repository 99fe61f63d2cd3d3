/**
 * @module
 * Reading and resetting what one key has used of a policy, and finding the keys that have nothing left.
 */
import { attemptRead } from "../../shared/kernel/attempts.ts";
import type { Place } from "../../shared/protocols/rate-limiting/store-operations.ts";
import { MalformedReply } from "../../shared/redis/reply.ts";
import {
  SCAN_REQUESTS_MAX,
  type ScanResult,
  scanPage,
} from "../http/key-value/skip-empty-pages.ts";
import { noteChange } from "./blocked-cache.ts";
import { type LimiterAccess, timeLeft, writeOnce } from "./context.ts";
import type { Verdict } from "./decision.ts";
import { judgeGcra, levelOf } from "./gcra.ts";
import { hasLevels, type Policy } from "./policy.ts";
import { limitKeys } from "./redis/keys.ts";
import { lookAtWindow, windowKeys, windowPort } from "./windows/windows.ts";

/** What a check of cost 1 would be answered. Nothing is counted. One round trip. */
export async function lookAtUsage(
  access: LimiterAccess,
  policy: Policy,
  key: string,
): Promise<Verdict> {
  return await attemptRead(access.attempts, async (timeoutMs) => {
    const leftMs = timeLeft(access.attempts.clock, timeoutMs);
    if (!hasLevels(policy)) return await lookAtWindow(windowPort(access, leftMs), { policy, key });
    const check = { ...levelOf(access, policy, key), cost: 1 };
    const { verdicts } = await judgeGcra(access.store, [check], {
      leftMs,
      charges: false,
    });
    const [verdict] = verdicts;
    if (verdict === undefined) throw new MalformedReply();
    return verdict;
  });
}

export type LimitedKey = { readonly key: string } & Pick<Verdict, "resetMs" | "retryAfterMs">;

/** Calls to Durable Objects have a separate and much higher limit, so one page can visit all objects of a tenant. */
const OBJECT_STEPS_MAX = 40;

/**
 * The keys whose check of cost 1 would be refused, of a policy that has levels. No check keeps a list for this, so it looks
 * through the store: two round trips for each part of it.
 */
export function listLimited(
  access: LimiterAccess,
  policy: Policy,
  start: Place,
): Promise<ScanResult<LimitedKey, Place>> {
  const { store, attempts } = access;
  const prefix = levelOf(access, policy, "").level;
  const look = async (place: Place | null) => {
    const { keys, next } = await attemptRead(attempts, (timeoutMs) =>
      store.run("keysOfLevels", { prefix, ...(place ?? start) }, timeoutMs),
    );
    if (keys.length === 0) return { items: [], next };
    const checks = keys.map((key) => ({ ...levelOf(access, policy, key), cost: 1 }));
    const { verdicts } = await attemptRead(attempts, (timeoutMs) =>
      judgeGcra(store, checks, { leftMs: timeLeft(attempts.clock, timeoutMs), charges: false }),
    );
    const items = verdicts.flatMap(({ allowed, resetMs, retryAfterMs }, i) =>
      allowed ? [] : [{ key: keys[i] ?? "", resetMs, retryAfterMs }],
    );
    return { items, next };
  };
  const stepsMax = store.dependency === "redis" ? SCAN_REQUESTS_MAX / 2 : OBJECT_STEPS_MAX;
  return scanPage(attempts.deadline, look, stepsMax);
}

/** Forgets what a key has used. One round trip. Other isolates may refuse from memory for up to `BLOCKED_MS_MAX` more. */
export async function resetUsage(
  access: LimiterAccess,
  policy: Policy,
  key: string,
): Promise<void> {
  const { level } = levelOf(access, policy, key);
  const port = { keys: limitKeys(access.space), clock: access.attempts.clock };
  await writeOnce(access, (once, timeoutMs) => {
    const counters = hasLevels(policy) ? [] : windowKeys(port, { policy, key });
    return access.store.run("reset", { ...once, key, counts: [level, ...counters] }, timeoutMs);
  });
  noteChange(access.blocked, [level], access.attempts.clock());
}
