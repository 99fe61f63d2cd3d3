/**
 * @module
 * Resends a call that found its board, policy, topic or group missing. An attempt of the first call may still arrive, so
 * both calls share a `WriteInDoubt`.
 */
import type { Service } from "../call/call.ts";
import { type Input, withSerializedBody } from "../call/request.ts";
import type { ApiResult } from "../call/response.ts";
import type { Route } from "../call/routes.ts";
import { WriteInDoubt } from "../call/write-in-doubt.ts";

type ResendableInput = Input & { readonly writeInDoubt: WriteInDoubt };

/** Apply it before the first call. */
export function resendable(route: Route, input: Input): ResendableInput {
  const { writeInDoubt = new WriteInDoubt() } = input;
  return { ...withSerializedBody(route, input), writeInDoubt };
}

/** @param createAndSend creates the resource and sends the call. If the first step fails, its outcome is `not_applied` */
export async function resend(
  { clock }: Service,
  { writeInDoubt }: ResendableInput,
  createAndSend: () => Promise<ApiResult>,
): Promise<ApiResult> {
  const result = await createAndSend();
  const { error } = result;
  return error?.outcome === "not_applied" && writeInDoubt.mayHaveApplied(error, clock())
    ? { error: writeInDoubt.finalProblem(error, clock()) }
    : result;
}
