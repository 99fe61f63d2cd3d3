/** @module The calls that `durable-objects/bloom-sstable/test/simulated-history.ts` can fail once. `scheduled` is a restore that throws after it has had its effect. */
export const HISTORY_FAULTS = ["time", "bookmark", "restore", "scheduled"] as const;
export type HistoryFault = (typeof HISTORY_FAULTS)[number];
