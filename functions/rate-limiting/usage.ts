/**
 * @module
 * Reading and resetting what one key has used of a policy.
 */
import { attemptRead } from "../../shared/kernel/attempts.ts";
import { MalformedReply } from "../../shared/redis/reply.ts";
import { type LimiterAccess, timeLeft, writeOnce } from "./access.ts";
import { noteChange } from "./blocked.ts";
import { judgeGcra, levelOf } from "./gcra.ts";
import { hasLevels, type Policy } from "./policy.ts";
import { limitKeys } from "./redis/keys.ts";
import type { Verdict } from "./verdict.ts";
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
