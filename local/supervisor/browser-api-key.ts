/**
 * @module
 * The scopes of a local stack's second API key. It can only read leaderboards, so it is safe to embed in a web page.
 */
import { createHmac } from "node:crypto";
import type { KeyScope } from "../../shared/config/scopes-and-tenants.ts";

export const PAGE_KEY_SCOPES: readonly KeyScope[] = ["leaderboard:read"];

/**
 * Derives the page key from the stack's main key, so that it survives restarts. The result does not reveal the main
 * key.
 */
export function derivePageKey(key: string): string {
  return `page_${createHmac("sha256", key).update("page").digest("hex")}`;
}
