/**
 * @module
 * Key expiry: the `ttlMs` parameter of writes, and the remaining time that reads report.
 */
import * as z from "zod";
import { LIMITS } from "../../../shared/limits.ts";

export const TTL_MS_MAX: number = LIMITS.ttlMs;

const TTL = {
  description:
    "Time to live, in milliseconds. Without it, the key never expires. Each write replaces the previous expiry",
} as const;

export const ExpiryQuery = z.strictObject({
  ttlMs: z.coerce.number().int().min(1).max(TTL_MS_MAX).optional().meta(TTL),
});

/** `ttlMs` as a field of a JSON body. */
export const TtlMs = z.int().min(1).max(TTL_MS_MAX).optional().meta(TTL);

export const EXPIRES_IN_DESCRIPTION =
  "The remaining time to live, in milliseconds. Omitted if the key does not expire";

/** The response header in which reads report the remaining time to live. */
export const EXPIRES_IN_HEADER = "Kv-Expires-In-Ms";
