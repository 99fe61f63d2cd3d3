/**
 * @module
 * The demo's locks. All pages use one space, because a space cannot be deleted.
 */
import type { DemoContext } from "../../demo-runtime/demo-context.ts";

export const SPACE = "console";

interface AcquireParams {
  readonly ttlMs: number;
  readonly waitMs: number;
  readonly requestId?: string;
}

/** Extracts the name that was passed to `acquire` from a lock's owner. */
export const nameOf = (owner: string) => owner.split(" ")[0] ?? "";

/** Formats a fencing token. Tokens have 13 digits, but the last three are enough to distinguish them here. */
export const formatToken = (fence: number) => `token …${String(fence).slice(-3)}`;

/** @param name the lock's name. The default is private to this panel */
export function createLock(
  { kv, prefix }: DemoContext,
  resource: string,
  name = `${prefix}-${resource}`,
) {
  const path = { space: SPACE, name };
  const ownerOf = (worker: string) => `${worker} ${prefix}`;
  return {
    name,
    ownerOf,
    acquire: (worker: string, options: AcquireParams) =>
      kv.request("POST /distributed-lock/{space}/locks/{name}/acquire", {
        path,
        body: { owner: ownerOf(worker), ...options },
      }),
    heartbeat: (lease: string) =>
      kv.request("POST /distributed-lock/{space}/locks/{name}/heartbeat", {
        path,
        body: { lease },
      }),
    release: (lease: string) =>
      kv.request("POST /distributed-lock/{space}/locks/{name}/release", { path, body: { lease } }),
    state: async () =>
      (await kv.request("GET /distributed-lock/{space}/locks/{name}", { path })).data,
  };
}

/** The demo's record of a lease. */
export interface Lease {
  readonly owner: string;
  /** Fencing token. */
  readonly fence: number;
  readonly fromMs: number;
  /** When the owner stops relying on the lease, because it was released or has expired. */
  readonly untilMs: number;
}

/**
 * Whether a new lease violates the guarantee: an earlier lease is still held, or has an equal or higher fencing token.
 */
export function violatesExclusion(earlier: readonly Lease[], next: Lease): boolean {
  return earlier.some(({ fence, untilMs }) => untilMs > next.fromMs || fence >= next.fence);
}
