/** @module Reads bookmarks from Cloudflare's point-in-time recovery, and explains why there is none. */
import { hash32 } from "../../../shared/kernel/encoding/hash32.ts";

export type NoHistory =
  | { readonly kind: "local_runtime" | "too_young" | "foreign" }
  | { readonly kind: "no_history"; readonly cause: string };

/** A time, a signed bookmark, or null for the present. */
export type RewindTarget = number | string | null;

/**
 * Appends a checksum that ties a bookmark or a plan to its object. The platform may take another object's bookmark for a
 * moment of this one, and a store takes a plan that it lacks for an applied one.
 */
export function sign({ id }: DurableObjectState, text: string): string {
  return `${text}.${hash32(`${id} ${text}`).toString(16)}`;
}

/** Returns the text that `sign` was given, or null if it was not signed by this object. */
export function verify(ctx: DurableObjectState, signed: string): string | null {
  const text = signed.slice(0, signed.lastIndexOf("."));
  return sign(ctx, text) === signed ? text : null;
}

/** Returns the bookmarks of the target and of the present, which has every write that was committed before this call. */
export async function findBookmarks(
  ctx: DurableObjectState,
  to: RewindTarget,
  nowMs: number,
): Promise<{ readonly kind: "found"; readonly target: string; readonly now: string } | NoHistory> {
  const { storage } = ctx;
  // Asked for every kind of target, because locally `getCurrentBookmark` succeeds too.
  const byTime = await storage
    .getBookmarkForTime(typeof to === "number" ? to : nowMs)
    .catch(explain);
  if (typeof byTime !== "string" && byTime.kind === "local_runtime") return byTime;
  await storage.sync();
  const now = await storage.getCurrentBookmark().catch(explain);
  if (typeof now !== "string") return now;
  const target = typeof to === "number" ? byTime : to === null ? now : verify(ctx, to);
  if (target === null) return { kind: "foreign" };
  return typeof target === "string" ? { kind: "found", target, now } : target;
}

/** The platform's errors have no codes. */
function explain(error: unknown): NoHistory {
  const cause = String(error);
  if (cause.includes("does not implement point-in-time recovery")) return { kind: "local_runtime" };
  if (cause.includes("before this database existed")) return { kind: "too_young" };
  return { kind: "no_history", cause };
}
