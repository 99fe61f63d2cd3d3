/**
 * @module
 * Resends a call that found its board, policy, topic or group missing. An attempt of the first call may still arrive, so the
 * second inherits its idempotency key and its age.
 */
import { forgottenWrite } from "../call/call.ts";
import type { Input } from "../call/request.ts";
import type { ApiResult } from "../call/response.ts";
import { retentionMs } from "../call/retry-window.ts";
import type { Route } from "../call/routes.ts";
import type { Problem } from "../problem.ts";
import type { Dispatch } from "./invoke.ts";

interface FailedCall {
  readonly route: Route;
  readonly input: Input;
  readonly error: Problem;
  readonly sentAtMs: number;
}

/** @param createAndSend creates the resource and sends the call. If the first step fails, its outcome is `not_applied` */
export async function resend(
  clock: () => number,
  { route, input, error, sentAtMs }: FailedCall,
  createAndSend: Dispatch,
): Promise<ApiResult> {
  const { idempotencyKey = input.idempotencyKey } = error;
  const { doubtAgeMs = error.outcome === "unknown" ? () => clock() - sentAtMs : undefined } = input;
  const result = await createAndSend(route, { ...input, idempotencyKey, doubtAgeMs });
  if (!doubtAgeMs || result.error?.outcome !== "not_applied") return result;
  if (doubtAgeMs() >= retentionMs({ route, idempotencyKey })) return { error: forgottenWrite() };
  return {
    error: { ...result.error, outcome: "unknown", ...(idempotencyKey && { idempotencyKey }) },
  };
}
