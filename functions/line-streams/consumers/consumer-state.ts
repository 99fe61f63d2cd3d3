/**
 * @module
 * What the Durable Object of a push consumer remembers between runs.
 */

import { groupLabel } from "../../../shared/client/patterns/line-streams/failure.ts";
import { CONSUMER_STATE_KEY } from "../../../shared/protocols/line-streams/push-consumers.ts";
import { type GroupWatch, type RunFindings, watchGroup } from "./lost-group.ts";
import type { ConsumedGroup } from "./schedule-wakeup.ts";

interface StoredState extends GroupWatch {
  readonly of: ConsumedGroup;
  /** The time until which announced sends may still append messages. */
  readonly expectedUntilMs: number;
  /** Number of consecutive runs that ended in failure. */
  readonly failures: number;
  /** The time until which a group that the code does not declare is not logged. */
  readonly quietUntilMs?: number;
}

export interface RunEnd extends Pick<RunFindings, "hasMessages"> {
  /** When the next run must start, or Infinity. */
  readonly untilMs: number;
  readonly failures: number;
}

export class ConsumerState {
  readonly #kv: SyncKvStorage;

  constructor(kv: SyncKvStorage) {
    this.#kv = kv;
  }

  /** Returns undefined in the object of a topic, and before a group's first message. */
  load(): StoredState | undefined {
    return this.#kv.get(CONSUMER_STATE_KEY);
  }

  save(state: StoredState): void {
    this.#kv.put(CONSUMER_STATE_KEY, state);
  }

  /** Stores that a send may append messages until `untilMs`. */
  recordAnnouncement(
    of: ConsumedGroup,
    { untilMs, isDeclared }: { untilMs: number; isDeclared: boolean },
  ): void {
    const state = this.load();
    const { expectedUntilMs = 0, failures = 0, quietUntilMs = 0 } = state ?? {};
    this.save({
      ...(state ?? { awaited: null }),
      of,
      expectedUntilMs: Math.max(expectedUntilMs, untilMs),
      failures,
      // The sender declares the group, so a deployment that brings it back may be about to reach this object.
      quietUntilMs: isDeclared ? 0 : Math.max(quietUntilMs, untilMs),
    });
  }

  /** Stores that messages are waiting, so that their loss is noticed even if the run is killed. */
  recordWaiting(group: Pick<RunFindings, "revision">, nowMs: number): void {
    const state = this.load();
    if (state && state.awaited !== group.revision)
      this.recordRun({ failures: state.failures, hasMessages: true }, group, nowMs);
  }

  /** Stores what the run has changed, if anything. Returns when to check for a lost group, or Infinity. */
  recordRun(
    { failures, hasMessages }: Omit<RunEnd, "untilMs">,
    group: Pick<RunFindings, "revision"> | undefined,
    nowMs: number,
  ): number {
    const state = this.load();
    if (state === undefined) return Infinity;
    const findings = { revision: group?.revision, hasMessages };
    const { awaited, lost, isNewLoss } = watchGroup(state, findings, nowMs);
    if (failures !== state.failures || awaited !== state.awaited || lost !== state.lost)
      this.save({ ...state, failures, awaited, lost });
    if (isNewLoss) {
      console.warn(
        `${groupLabel(state.of)}: the group was deleted or lost, along with any messages that were waiting. If Redis is restored within about a day, their delivery resumes by itself. After that, send a message to the topic to wake the consumer.`,
      );
    }
    // A consumer that was removed from the code has nothing to resume.
    return group && lost ? lost.checkAtMs : Infinity;
  }

  /** Returns the time until which announced sends may still append messages, or Infinity if that is not after `atMs`. */
  announcedUntilMs(atMs: number): number {
    const { expectedUntilMs = 0 } = this.load() ?? {};
    return expectedUntilMs > atMs ? expectedUntilMs : Infinity;
  }
}
