import { duration } from "../../view/duration.ts";

interface Span {
  readonly windowMs: number;
  readonly period?: string | undefined;
  readonly timeZone?: string | undefined;
}

/** Formats a policy's window or period: "in 15 minutes", "a month (Europe/Berlin)". */
export function formatWindow({ windowMs, period, timeZone }: Span): string {
  return period === undefined ? `in ${duration(windowMs)}` : `a ${period} (${timeZone})`;
}
