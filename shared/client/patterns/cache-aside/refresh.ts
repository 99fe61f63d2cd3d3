/**
 * @module
 * Refreshes an expired value in the background, for reads with `staleWhileRevalidateMs`.
 *
 * The lease in Redis decides who refreshes. The pauses here only limit how often an isolate asks for it. They hold no
 * lease, so they never delay a caller that needs a value. Each belongs to one expired entry, and ends with it.
 */
import type { FindRequest } from "../../../kernel/batching/current-request.ts";
import { boundedCache } from "../../../kernel/bounded-cache.ts";
import { isolateWide } from "../../../kernel/isolate-wide.ts";
import { tenantNote } from "../../../kernel/tenant-names.ts";
import { logThrottle } from "../../../kernel/warnings.ts";
import type { TypedCall } from "../../call/call-types.ts";
import { newId } from "../../platform/new-id.ts";
import { clock, random } from "../../platform/platform.ts";
import { hideKey, Refused } from "../../problem.ts";
import { awaitTurn } from "./refresh-queue.ts";

/** The pause during this isolate's own refresh. It must end by itself, because a Worker cancels work without notice. */
const RUNNING_PAUSE_MS = 30_000;
/** The pause after finding that another caller holds the lease, or that the entry is gone. */
const HELD_PAUSE_MS = 1_000;
/** The pause after a refresh that did not replace the entry. */
const FAILURE_PAUSE_MS = 5_000;
const PAUSES_MAX = 5_000;
/** Per logging interval. More than one, so that one failing loader does not hide another. */
const WARNINGS_MAX = 10;

/** The time at which each entry's pause ends. */
const pauses = /* @__PURE__ */ isolateWide("refresh-pauses@1", () =>
  boundedCache<number>({ entriesMax: PAUSES_MAX, ttlMs: RUNNING_PAUSE_MS }),
);

const throttle = /* @__PURE__ */ logThrottle(clock, WARNINGS_MAX);

interface StaleEntry {
  /** Distinguishes the caches of one isolate. */
  readonly cache: string | undefined;
  readonly id: string;
  /** Identifies the entry, so that no lease is granted once it has been replaced or invalidated. */
  readonly cursor: number;
  readonly tenant: string | undefined;
  readonly deadlineMs: number | undefined;
  readonly findRequest: FindRequest;
}

/**
 * Waits for its turn, and then calls `reload` if this caller gets the lease. Logs failures, and never rejects.
 *
 * The turn ends with `onLoaded`, so that storing this value and asking for the next lease share a subrequest.
 */
export async function refresh(
  request: TypedCall,
  { cache, id, cursor, tenant, deadlineMs, findRequest }: StaleEntry,
  reload: (grant: string, onLoaded: () => void) => Promise<unknown>,
): Promise<void> {
  const key = `${cache} ${cursor} ${id}`;
  const isPaused = () => clock() < (pauses.get(key, clock()) ?? Number.NEGATIVE_INFINITY);
  if (isPaused()) return;
  const endTurn = await awaitTurn(await findRequest(), key, random);
  if (endTurn === null) return;
  // Another call may have started this refresh in the meantime.
  if (isPaused()) return endTurn();
  const pauseFor = (ms: number) => pauses.set(key, clock() + ms, clock());
  pauseFor(RUNNING_PAUSE_MS);
  try {
    const { data, error } = await request("GET /cache-aside/loaded/{id}", {
      path: { id },
      query: { token: newId(), cursor },
      deadlineMs,
    });
    if (error) throw new Refused(error);
    if (!data.grant) return pauseFor(HELD_PAUSE_MS);
    await reload(data.grant, endTurn);
  } catch (reason) {
    // The message omits the id, which may be a secret.
    const message = `kv.cached${tenantNote(tenant)} could not refresh an expired value.`;
    throttle((skipped) =>
      console.warn(
        skipped ? `${message} (${skipped} more since the last warning)` : message,
        hideKey(reason),
      ),
    );
  } finally {
    endTurn();
  }
  // If the refresh succeeded, no later read sees this entry.
  pauseFor(FAILURE_PAUSE_MS);
}
