/**
 * @module
 * The lease on a value that a caller loads. Unlike the lease on an item (`cache.ts`), its holder can renew it.
 */
import type { RedisPort } from "../../../shared/redis/port.ts";
import { integer } from "../../../shared/redis/reply.ts";
import { defineScript } from "../../../shared/redis/script.ts";
import { decodeLease, GRANT_TTL_MS, type Grant, type LeaseResult } from "./cache.ts";
import { dataKey, type ItemRef, leaseKey } from "./keys.ts";
import leaseSource from "./lease.lua";
import renewSource from "./renew.lua";

/** How long other callers wait for a loader that sends no heartbeat. */
export const LOADER_LEASE_MS = 3_000;
/** The longest lease that a heartbeat can request. */
export const LOADER_LEASE_MS_MAX = 30_000;

export interface LoaderLeaseRequest {
  /** Identifies the caller. A retry with the same token gets the same grant. */
  readonly token: string;
  /**
   * `loadedAtMs` of an entry that the caller found expired, and that therefore counts as missing. 0 if there is no such
   * entry.
   */
  readonly expired: number;
  readonly timeoutMs: number;
}

/** Returns the entry, a grant to load it, or `held` if another caller is loading it. Safe to retry. */
export function acquireLoaderLease(
  redis: RedisPort,
  item: ItemRef,
  { token, expired, timeoutMs }: LoaderLeaseRequest,
): Promise<LeaseResult> {
  return runLoaderLease(
    redis,
    [dataKey(item), leaseKey(item)],
    [token, LOADER_LEASE_MS, GRANT_TTL_MS, "absent", LOADER_LEASE_MS_MAX, expired],
    { timeoutMs },
  );
}

const runLoaderLease = defineScript<
  [data: string, lease: string],
  [
    token: string,
    waitMs: number,
    retentionMs: number,
    mode: string,
    waitMsMax: number,
    expired: number,
  ],
  LeaseResult
>(leaseSource, decodeLease);

export interface Renewal extends Grant {
  /** How long other callers wait, starting now. */
  readonly leaseMs: number;
  readonly timeoutMs: number;
}

/** Returns false if the grant is no longer valid. Safe to retry. */
export async function renewLoaderLease(
  redis: RedisPort,
  item: ItemRef,
  { token, grant, leaseMs, timeoutMs }: Renewal,
): Promise<boolean> {
  const extraMs = leaseMs - LOADER_LEASE_MS;
  return (await runRenew(redis, [leaseKey(item)], [token, grant, extraMs], { timeoutMs })) === 1;
}

const runRenew = defineScript<
  [lease: string],
  [token: string, grant: string, extraMs: number],
  number
>(renewSource, integer);
