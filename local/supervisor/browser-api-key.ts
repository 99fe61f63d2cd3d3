/** @module The second API key of a local stack. It only reads leaderboards, like a key that is safe to put into a web page. */
import { createHmac } from "node:crypto";
import type { KeyScope } from "../../shared/config/scopes-and-tenants.ts";

export const PAGE_KEY_SCOPES: readonly KeyScope[] = ["leaderboard:read"];

/** Derived from the stack's main key, so that it survives restarts. It does not reveal that key. */
export function pageKeyOf(key: string): string {
  return `page_${createHmac("sha256", key).update("page").digest("hex")}`;
}
