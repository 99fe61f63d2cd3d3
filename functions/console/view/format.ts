/** @module Formats sizes, durations and rate-limit windows for display. */

const KIB = 1_024;
const MIB = 1_024 * KIB;

export function formatSize(bytes: number): string {
  if (bytes < MIB / 10) return `${Math.ceil(bytes / KIB)} KB`;
  const mb = bytes / MIB;
  return `${mb < 10 ? mb.toFixed(1) : Math.round(mb)} MB`;
}

const UNITS = [
  { ms: 86_400_000, name: "day" },
  { ms: 3_600_000, name: "hour" },
  { ms: 60_000, name: "minute" },
  { ms: 1_000, name: "second" },
] as const;

/** Formats a duration in words: "15 minutes", "1 hour", "2.5 seconds", "40 ms". */
export function formatDuration(ms: number): string {
  const unit = UNITS.find((one) => ms >= one.ms);
  if (unit === undefined) return `${ms} ms`;
  const exact = ms / unit.ms;
  const count = exact < 10 ? Math.round(exact * 10) / 10 : Math.round(exact);
  return `${count} ${unit.name}${count === 1 ? "" : "s"}`;
}

/** Formats a duration in seconds: "2.5 s". */
export function formatSeconds(ms: number): string {
  return `${(ms / 1000).toFixed(1)} s`;
}

interface Span {
  readonly windowMs: number;
  readonly period?: string | undefined;
  readonly timeZone?: string | undefined;
}

/** Formats a policy's window or period: "in 15 minutes", "a month (Europe/Berlin)". */
export function formatWindow({ windowMs, period, timeZone }: Span): string {
  return period === undefined ? `in ${formatDuration(windowMs)}` : `a ${period} (${timeZone})`;
}
