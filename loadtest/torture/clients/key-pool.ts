/** @module Holds the keys that clients use at the moment, and picks the key of the next call. */
import type { Random } from "../../../shared/kernel/time.ts";
import { KEY_WORKLOADS, type KeyClock, type KeyWorkload, LiveKey } from "./live-key.ts";

export interface KeyPoolSettings extends KeyClock {
  /** Prefix of every key name. It is unique to the run, because other runs may use the same stores. */
  readonly keyPrefix: string;
  /** Whether the pattern supports TTLs. Default: false. */
  readonly canExpire?: boolean;
}

export class KeyPool {
  readonly #keys: LiveKey[];
  /** Retired keys that still have calls in flight. */
  readonly #retired = new Set<LiveKey>();
  readonly #settings: KeyPoolSettings;
  #keyCount = 0;

  constructor(settings: KeyPoolSettings) {
    this.#settings = settings;
    const uses = (Object.keys(KEY_WORKLOADS) as KeyWorkload[]).filter(
      (use) => use !== "expiring" || settings.canExpire,
    );
    this.#keys = uses.flatMap((use) =>
      Array.from({ length: KEY_WORKLOADS[use].keys }, () => this.#createKey(use)),
    );
  }

  pick(random: Random): LiveKey {
    const weights = this.#keys.map(({ use }) => KEY_WORKLOADS[use].weight);
    let remainingWeight = random() * weights.reduce((sum, weight) => sum + weight, 0);
    const index = weights.findIndex((weight) => {
      remainingWeight -= weight;
      return remainingWeight < 0;
    });
    return this.#keys[Math.max(0, index)] as LiveKey;
  }

  /**
   * Call this after each call on the key. An exhausted key is retired and replaced by a new key. Returns true exactly
   * once, when the last call on a retired key has ended.
   */
  hasDone(key: LiveKey): boolean {
    const index = this.#keys.indexOf(key);
    if (index !== -1) {
      if (!key.isUsedUp) return false;
      this.#keys[index] = this.#createKey(key.use);
      this.#retired.add(key);
    }
    return key.isIdle && this.#retired.delete(key);
  }

  /** Removes and returns all keys in use. */
  close(): readonly LiveKey[] {
    return this.#keys.splice(0);
  }

  #createKey(use: KeyWorkload): LiveKey {
    this.#keyCount += 1;
    const { keyPrefix, clock, lateMs } = this.#settings;
    return new LiveKey(`${keyPrefix}-${this.#keyCount}-${use}`, use, { clock, lateMs });
  }
}
