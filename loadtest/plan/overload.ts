/** @module Holds an overload for long enough that queues fill up, and then checks that the service recovers. */
import type { Load } from "../run-file/schema.ts";
import { isServedNormally } from "../statistics/overload.ts";

/** No local Worker reaches these numbers of requests, so the time ends both loads. */
const OVERLOAD = { kind: "overload", forMs: 8_000, requests: 400_000 } as const;
const RECOVERY = { kind: "recovery", forMs: 1_000, requests: 50_000 } as const;
const RECOVERY_CALLERS = 4;
/** Gives a backlog time to drain, and keeps one stall from deciding the result. */
const RECOVERY_ATTEMPTS_MAX = 3;

type Spec = (typeof OVERLOAD | typeof RECOVERY) & { readonly callers: number };

interface Plan {
  readonly isRemote: boolean;
  readonly repeat: number;
  readonly vus: number;
}

/** Only the first repeat holds it, to save time. On a deployment it would cost money, and one caller is no overload. */
const hasOverload = ({ isRemote, repeat, vus }: Plan): boolean =>
  !isRemote && repeat === 0 && vus > 1;

export const overloadRequestsMax = (plan: Plan): number =>
  hasOverload(plan) ? OVERLOAD.requests + RECOVERY_ATTEMPTS_MAX * RECOVERY.requests : 0;

/** @param levels the session's `capacity` loads, which show what is normal */
export async function holdOverload(
  send: (spec: Spec) => Promise<Load>,
  plan: Plan,
  levels: readonly Load[],
): Promise<void> {
  if (!hasOverload(plan)) return;
  await send({ ...OVERLOAD, callers: plan.vus });
  for (let attempt = 0; attempt < RECOVERY_ATTEMPTS_MAX; attempt += 1) {
    const recovery = await send({ ...RECOVERY, callers: Math.min(RECOVERY_CALLERS, plan.vus) });
    if (isServedNormally(recovery, levels)) return;
  }
}
