/** @module Rejects a change to something that has changed since it was shown. */
import type { LoadResult } from "./data-loader.tsx";

/** @param subject what the user wanted to change, such as "this value" */
export function describeConflict(subject: string): string {
  return `Someone else has changed or deleted ${subject}, so your change was not applied. Cancel to see its current state.`;
}

/** Throws an error with the given message if the write's precondition fails. */
export async function throwOnConflict<Data>(description: string, write: Promise<LoadResult<Data>>) {
  const result = await write;
  // If the outcome is `unknown`, the conflicting write may be an earlier attempt of this one.
  if (result.error?.status === 412 && result.error.outcome !== "unknown")
    throw new Error(description);
  return result;
}

/** For a write that takes no precondition: rereads what it changes, and throws unless that is still as shown. */
export async function checkUnchanged<Data>(
  subject: string,
  read: Promise<LoadResult<Data>>,
  isUnchanged: (current: Data) => boolean,
): Promise<void> {
  const data = await reread(read);
  if (data === undefined || !isUnchanged(data)) throw new Error(describeConflict(subject));
}

/** For a deletion that succeeds whether or not there is anything to delete: rereads it, and throws if it is gone. */
export async function checkExists<Data>(
  goneMessage: string,
  read: Promise<LoadResult<Data>>,
  exists: (current: Data) => boolean = () => true,
): Promise<void> {
  const data = await reread(read);
  if (data === undefined || !exists(data)) throw new Error(goneMessage);
}

/** Returns undefined if it no longer exists. */
async function reread<Data>(read: Promise<LoadResult<Data>>): Promise<Data | undefined> {
  const { data, error } = await read;
  if (error !== undefined && error.status !== 404) throw new Error(error.detail);
  return data;
}
