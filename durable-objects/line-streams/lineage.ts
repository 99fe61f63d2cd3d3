/**
 * @module
 * Follows a handler's work through renames. The Durable Object of each group compares the groups in its code with those
 * that it saw last. When a group disappears, its work passes to those that appear at the same time, and to no later one.
 *
 * This is stored in the object, so that it outlives a restore of Redis.
 */
import {
  CONSUMER_STATE_KEY,
  DEFINITION_STORAGE_KEY,
  type Lineage,
} from "../../shared/protocols/line-streams/push-consumers.ts";

const LINEAGE_KEY = "lineage";

/** Returns the lineage after a deployment whose code has the groups `declared`. */
function followDeployment(before: Lineage, declared: readonly string[]): Lineage {
  // A group that is back in the code is active only once its object has stored it.
  if (declared.includes(before.group)) return before;
  const hasLeft = !before.heirs.includes(before.group);
  if (hasLeft && declared.join() === before.declared.join()) return before;
  const remaining = before.heirs.filter((heir) => declared.includes(heir));
  const added = declared.filter((group) => !before.declared.includes(group));
  const heirs = remaining.length < before.heirs.length ? [...remaining, ...added] : remaining;
  return { ...before, declared, heirs, isActive: false };
}

export class StoredLineage {
  readonly #kv: SyncKvStorage;

  constructor(kv: SyncKvStorage) {
    this.#kv = kv;
  }

  /** Returns undefined in the object of a topic, and in that of a group that never had a handler or webhook. */
  load(nowMs: number): Lineage | undefined {
    const stored = this.#kv.get<Lineage>(LINEAGE_KEY);
    if (stored !== undefined) return stored;
    // Before format 23, an object stored only its state.
    const state = this.#kv.get<{ of: { group: string }; expectedUntilMs: number }>(
      CONSUMER_STATE_KEY,
    );
    if (state === undefined) return undefined;
    const { group } = state.of;
    return this.save({
      group,
      declared: [],
      heirs: [group],
      isActive: false,
      lacksSiblings: true,
      upgrade: { atMs: nowMs, announcedUntilMs: state.expectedUntilMs },
      wasOnlyAnnounced: this.#kv.get(DEFINITION_STORAGE_KEY) === undefined || undefined,
    });
  }

  /** Like `load`, but starts the lineage of a new group. Call it before the object stores its state. */
  open(group: string, nowMs: number): Lineage {
    return this.load(nowMs) ?? this.save({ group, declared: [], heirs: [], isActive: false });
  }

  /** @param declared the topic's groups in this object's code, or null if they are unknown */
  follow(before: Lineage, declared: readonly string[] | null): Lineage {
    const after = declared === null ? before : followDeployment(before, declared);
    return after === before ? before : this.save(after);
  }

  save(lineage: Lineage): Lineage {
    this.#kv.put(LINEAGE_KEY, lineage);
    return lineage;
  }
}
