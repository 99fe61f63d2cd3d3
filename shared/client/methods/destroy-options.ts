/** @module The check that keeps a mistaken call of `destroy` from erasing a store, board, topic or group. */
import { asRecord } from "../../kernel/as-record.ts";
import type { CallOptions } from "../call/call-types.ts";
import { badOption } from "./unknown-options.ts";

/**
 * Session stores have a `destroy(id)` that deletes one entry, so anything but options is rejected. That includes
 * `undefined`, which may be the ID of a visitor without a session.
 */
export function destroyOptions(
  args: readonly CallOptions[],
  { erases, toRemove }: { readonly erases: string; readonly toRemove: string },
): CallOptions {
  if (args.length > 1 || !args.every(isCallOptions)) {
    throw badOption(
      `destroy erases the whole ${erases}, and takes no argument except { deadlineMs, signal }. To remove ${toRemove}.`,
    );
  }
  return args[0] ?? {};
}

function isCallOptions(value: unknown): boolean {
  // Compared by name, because a test runner may create objects in another realm.
  const isPlain = asRecord(value) === value && (value?.constructor?.name ?? "Object") === "Object";
  return (
    isPlain &&
    Object.keys(asRecord(value)).every((name) => name === "deadlineMs" || name === "signal")
  );
}
