/** A range of keys, given as byte strings (see `byte-key.ts`). */
export interface KeyRange {
  readonly from: string;
  /** The exclusive upper bound, or null for no bound. */
  readonly end: string | null;
  /** Reads in descending order. Default: false. */
  readonly isReversed?: boolean;
}

export const ALL_KEYS: KeyRange = { from: "", end: null };
