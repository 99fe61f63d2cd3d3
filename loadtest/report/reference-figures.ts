/**
 * @module
 * The article's figures for the same ten patterns, from its author's raw results:
 * `key_value_store/analysis/data/comprehensive_test_20250912_131633.csv` in the repository below. They come from another
 * workload and machine, so the charts show only their trend, and they are left out of all rankings.
 */
import type { PatternId } from "../../shared/patterns.ts";
import type { TierId } from "../protocol/tiers.ts";

export const REFERENCE_SOURCE = {
  url: "https://qiita.com/sugiyama404/items/4e0d566ec729a2ef73da",
  dataUrl: "https://github.com/sugiyama404/practice_infra_arch",
  stack: "Python with Flask and Redis",
} as const;

export interface ReferenceFigures {
  readonly perSecond: number;
  readonly meanMs: number;
  readonly p95Ms: number;
  readonly p99Ms: number;
  /** Memory of the largest container, read after the load. */
  readonly memoryMib: number;
}

/** In the reference's run of 50,000 requests, 99.6% of the requests to bloom-sstable failed. */
export const REFERENCE_ERRORS = { pattern: "bloom-sstable", tier: "heavy", rate: 0.996 } as const;

/** Returns an empty array if the reference does not cover the pattern. */
export const findReference = (id: PatternId, tier: TierId): ReferenceFigures[] =>
  REFERENCE[id] ? [REFERENCE[id][tier]] : [];

const REFERENCE: Partial<Record<PatternId, Record<TierId, ReferenceFigures>>> = {
  "coordinator-ring": {
    light: { perSecond: 300, meanMs: 3.3, p95Ms: 4.9, p99Ms: 5.9, memoryMib: 77 },
    medium: { perSecond: 248, meanMs: 4, p95Ms: 5.3, p99Ms: 6.6, memoryMib: 69 },
    heavy: { perSecond: 247, meanMs: 4, p95Ms: 5.2, p99Ms: 8.4, memoryMib: 66 },
  },
  "quorum-consistency": {
    light: { perSecond: 168, meanMs: 5.9, p95Ms: 7.3, p99Ms: 8.3, memoryMib: 71 },
    medium: { perSecond: 192, meanMs: 5.2, p95Ms: 7.5, p99Ms: 9.5, memoryMib: 87 },
    heavy: { perSecond: 174, meanMs: 5.7, p95Ms: 6.9, p99Ms: 7.6, memoryMib: 443 },
  },
  "sharding-replica": {
    light: { perSecond: 230, meanMs: 4.3, p95Ms: 5.7, p99Ms: 6.5, memoryMib: 68 },
    medium: { perSecond: 212, meanMs: 4.7, p95Ms: 6.1, p99Ms: 6.9, memoryMib: 60 },
    heavy: { perSecond: 207, meanMs: 4.8, p95Ms: 6.1, p99Ms: 7.1, memoryMib: 61 },
  },
  "distributed-lock": {
    light: { perSecond: 195, meanMs: 5.1, p95Ms: 6.8, p99Ms: 7.9, memoryMib: 85 },
    medium: { perSecond: 236, meanMs: 4.2, p95Ms: 6.6, p99Ms: 8.5, memoryMib: 174 },
    heavy: { perSecond: 222, meanMs: 4.5, p95Ms: 6.5, p99Ms: 10.1, memoryMib: 227 },
  },
  "cache-aside": {
    light: { perSecond: 126, meanMs: 7.9, p95Ms: 10.1, p99Ms: 11.2, memoryMib: 77 },
    medium: { perSecond: 124, meanMs: 8, p95Ms: 10.3, p99Ms: 11.8, memoryMib: 70 },
    heavy: { perSecond: 132, meanMs: 7.5, p95Ms: 10.1, p99Ms: 11.7, memoryMib: 65 },
  },
  "bloom-sstable": {
    light: { perSecond: 249, meanMs: 4, p95Ms: 5.1, p99Ms: 6.2, memoryMib: 62 },
    medium: { perSecond: 253, meanMs: 3.9, p95Ms: 5.1, p99Ms: 6.3, memoryMib: 61 },
    heavy: { perSecond: 0.89, meanMs: 4, p95Ms: 5.4, p99Ms: 8.1, memoryMib: 3564 },
  },
  "rate-limiting": {
    light: { perSecond: 266, meanMs: 3.7, p95Ms: 4.7, p99Ms: 5.6, memoryMib: 86 },
    medium: { perSecond: 268, meanMs: 3.7, p95Ms: 4.6, p99Ms: 5.6, memoryMib: 76 },
    heavy: { perSecond: 261, meanMs: 3.8, p95Ms: 4.9, p99Ms: 8.9, memoryMib: 65 },
  },
  "line-streams": {
    light: { perSecond: 262, meanMs: 3.8, p95Ms: 5.2, p99Ms: 6.4, memoryMib: 60 },
    medium: { perSecond: 257, meanMs: 3.8, p95Ms: 5, p99Ms: 6.1, memoryMib: 58 },
    heavy: { perSecond: 249, meanMs: 4, p95Ms: 5.1, p99Ms: 8.8, memoryMib: 62 },
  },
  "session-store": {
    light: { perSecond: 243, meanMs: 4.1, p95Ms: 5, p99Ms: 6, memoryMib: 76 },
    medium: { perSecond: 254, meanMs: 3.9, p95Ms: 4.9, p99Ms: 5.9, memoryMib: 68 },
    heavy: { perSecond: 250, meanMs: 4, p95Ms: 5.1, p99Ms: 8.4, memoryMib: 66 },
  },
  leaderboard: {
    light: { perSecond: 256, meanMs: 3.9, p95Ms: 4.9, p99Ms: 6, memoryMib: 63 },
    medium: { perSecond: 256, meanMs: 3.9, p95Ms: 4.9, p99Ms: 6.1, memoryMib: 59 },
    heavy: { perSecond: 245, meanMs: 4, p95Ms: 5.2, p99Ms: 8.5, memoryMib: 63 },
  },
};
