/**
 * The three loads of one caller, with the same numbers of requests as the reference figures (`report/reference-figures.ts`).
 */
export const TIERS = [
  { id: "light", requests: 1_000 },
  { id: "medium", requests: 10_000 },
  { id: "heavy", requests: 50_000 },
] as const;

export type TierId = (typeof TIERS)[number]["id"];

export const TIER_IDS = TIERS.map((tier) => tier.id);

/** Requests also arrive at these parts of the capacity. */
export const STEADY_PARTS = [0.5, 0.7, 0.9] as const;
/** The part at which a service should run. There the P99 is told and compared. */
export const WORKING_PART = 0.7;

/** Concurrent callers of the bench. */
export const VUS_DEFAULT = 16;
export const VUS_MAX = 256;
