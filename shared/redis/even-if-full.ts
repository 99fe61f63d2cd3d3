/**
 * @module
 * Lets a script that frees space run on a full database.
 *
 * A full Redis rejects every script with a `#!lua` line, even one that only deletes, unless the script has the flag
 * `allow-oom`. Upstash does not document that flag. It only documents that reads and deletes keep working (Upstash
 * docs, "ERR DB capacity quota exceeded"). The flag is therefore added only after a full database has rejected the
 * script, and nothing depends on it while there is space.
 */
import { UpstreamError } from "../kernel/errors.ts";
import type { RedisPort } from "./port.ts";
import { deriveScript } from "./script.ts";

export function isFull(error: unknown): boolean {
  return error instanceof UpstreamError && error.storeCode === "OOM";
}

/** Creates the error for an operation that a full database interrupted. `outcome` describes the whole operation. */
export function fullError(outcome: UpstreamError["outcome"]): UpstreamError {
  return new UpstreamError({ dependency: "redis", fault: "refused", storeCode: "OOM", outcome });
}

/**
 * Wraps a port so that its scripts may exceed the database's size limit. Use it only for scripts that are safe to
 * retry, and that either free space or store a bounded amount in order to free space.
 */
export function evenIfFull(redis: RedisPort): RedisPort {
  return {
    command: (...call) => redis.command(...call),
    async script(script, ...call) {
      try {
        return await redis.script(script, ...call);
      } catch (firstError) {
        if (!(firstError instanceof UpstreamError && isFull(firstError))) throw firstError;
        return await redis
          .script(await deriveScript(script, script.source.replace("\n", ",allow-oom\n")), ...call)
          .catch((retryError: unknown) => {
            if (!(retryError instanceof UpstreamError)) throw retryError;
            const outcome = firstError.outcome === "unknown" ? "unknown" : retryError.outcome;
            // `ERR` means that the database does not support the flag.
            throw (retryError.storeCode === "ERR" ? firstError : retryError).withOutcome(outcome);
          });
      }
    },
  };
}
