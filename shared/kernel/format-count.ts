/** @module Writes counts in messages for people. */

/** Formats a count with its noun: "1 message", "1,200 messages". */
export function formatCount(count: number, noun: string): string {
  return `${count.toLocaleString("en-US")} ${noun}${count === 1 ? "" : "s"}`;
}

export const wasOrWere = (count: number): string => (count === 1 ? "was" : "were");
