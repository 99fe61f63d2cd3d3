/**
 * @module
 * Resends a call that found its board, policy, topic or group missing. An attempt of the first call may still arrive, so
 * both calls share a `PendingWrite`.
 */
import type { Service } from "../call/call.ts";
import { PendingWrite } from "../call/pending-write.ts";
import { type Input, withSerializedBody } from "../call/request.ts";
import type { ApiResult } from "../call/response.ts";
import type { Route } from "../call/routes.ts";

type ResendableInput = Input & { readonly pendingWrite: PendingWrite };

/** Apply it before the first call. */
export function resendable(route: Route, input: Input): ResendableInput {
  const { pendingWrite = new PendingWrite() } = input;
  return { ...withSerializedBody(route, input), pendingWrite };
}

/** @param createAndSend creates the resource and sends the call. If the first step fails, its outcome is `not_applied` */
export async function resend(
  { clock }: Service,
  { pendingWrite }: ResendableInput,
  createAndSend: () => Promise<ApiResult>,
): Promise<ApiResult> {
  const result = await createAndSend();
  const { error } = result;
  return error?.outcome === "not_applied" && pendingWrite.mayHaveApplied(error, clock())
    ? { error: pendingWrite.finalProblem(error, clock()) }
    : result;
}
