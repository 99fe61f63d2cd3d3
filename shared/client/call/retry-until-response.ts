/**
 * @module
 * Lets long-running calls, such as `consume` and `watch`, outlast an outage.
 */

import { backoffMs, pause } from "../platform/abortable.ts";
import { type Problem, Refused } from "../problem.ts";

/**
 * Retries `send` while the service is unavailable. Returns null if `signal` is aborted before there is a response, even
 * if the abort makes `send` throw.
 */
export async function retryUntilResponse<Data>(
  send: () => Promise<{ readonly data?: Data | undefined; readonly error?: Problem | undefined }>,
  onError: (error: unknown) => void,
  signal: AbortSignal | undefined,
): Promise<Data | null> {
  for (let failures = 0; !signal?.aborted; failures += 1) {
    const { data, error } = await send().catch(
      (reason: unknown): Awaited<ReturnType<typeof send>> => {
        if (signal?.aborted) return {};
        throw reason;
      },
    );
    if (!error) return data ?? null;
    if (!error.retryable) throw new Refused(error);
    onError(new Refused(error));
    // The service rejects these calls at almost no cost, and a long backoff would delay the recovery.
    const outagePauseMs = error.storeDown ? error.retryAfterMs : undefined;
    await pause(outagePauseMs ?? backoffMs(failures), signal);
  }
  return null;
}
