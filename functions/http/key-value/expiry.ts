/**
 * @module
 * Values that expire: what a write says of it, and what a read tells.
 */
import * as z from "zod";
import { LIMITS } from "../../../shared/limits.ts";

export const TTL_MS_MAX: number = LIMITS.ttlMs;

const TTL = {
  description:
    "The key does not exist any more after so many milliseconds. Without it, it exists until it is deleted. Each write decides anew",
} as const;

export const ExpiryQuery = z.strictObject({
  ttlMs: z.coerce.number().int().min(1).max(TTL_MS_MAX).optional().meta(TTL),
});

/** The same inside a JSON body. */
export const TtlMs = z.int().min(1).max(TTL_MS_MAX).optional().meta(TTL);

export const EXPIRES_IN_MS = "How long the value still exists. Missing if it does not expire";

/** The reply header of reads. */
export const EXPIRES_IN = "Kv-Expires-In-Ms";
