const UNITS = [
  { ms: 86_400_000, name: "day" },
  { ms: 3_600_000, name: "hour" },
  { ms: 60_000, name: "minute" },
  { ms: 1_000, name: "second" },
] as const;

/** Formats a duration in words: "15 minutes", "1 hour", "2.5 seconds", "40 ms". */
export function duration(ms: number): string {
  const unit = UNITS.find((one) => ms >= one.ms);
  if (unit === undefined) return `${ms} ms`;
  const exact = ms / unit.ms;
  const count = exact < 10 ? Math.round(exact * 10) / 10 : Math.round(exact);
  return `${count} ${unit.name}${count === 1 ? "" : "s"}`;
}

/** Formats a duration in seconds: "2.5 s". */
export function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(1)} s`;
}
