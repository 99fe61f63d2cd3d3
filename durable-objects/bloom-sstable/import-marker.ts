/**
 * @module
 * The marker of a store's latest import: one row, which only an import creates. A repeated command recognizes its own work
 * by it, so it never has to judge by the store's values.
 *
 * While the import is unfinished, the store sends no timer, because a handler would find only some of its keys. That
 * has no time limit, so an import that makes no progress raises the outbox's alert.
 */

import { tenantNote } from "../../shared/kernel/tenant-names.ts";
import type { Clock } from "../../shared/kernel/time.ts";
import {
  RETRY_MS_MAX,
  registeredSender,
  type SenderHost,
} from "../../shared/protocols/outbox/topic-sender.ts";
import type { ImportMode } from "../../shared/protocols/records/store-import.ts";
import { sequenceAt } from "../../shared/protocols/records/store-sequence.ts";
import type { ImportProgress } from "./write-types.ts";

const MARKER_KEY = "import";

export interface ImportStart extends ImportProgress {
  /** A hash that identifies what is imported. */
  readonly source: string;
  readonly mode: ImportMode;
  /** When the earlier run began that this one continues. Default: now. */
  readonly startedAtMs?: number | undefined;
  /** Begins only in a store that has never been written to, imported into or erased. */
  readonly ifNew: boolean;
}

interface ImportState extends Omit<ImportStart, "ifNew"> {
  readonly startedAtMs: number;
  /** When the import last wrote a batch, or ended. */
  readonly updatedAtMs: number;
  readonly isComplete: boolean;
}

interface Marker extends ImportState {
  /** The object's name, which it may not know when an alarm wakes it. */
  readonly name: string;
  /** The store's sequence number when the import was completed. */
  readonly endSequence?: number;
}

export type ImportBegun =
  | { readonly kind: "begun"; readonly startedAtMs: number }
  | { readonly kind: "erased" }
  | { readonly kind: "used"; readonly earlier: ImportState | null };

export type ImportStats = Pick<ImportState, "startedAtMs" | "updatedAtMs"> | null;

interface MarkerDeps {
  readonly storeId: string;
  readonly kv: SyncKvStorage;
  readonly host: SenderHost;
  readonly clock: Clock;
  /** Whether the store has been written to since it was last erased. */
  readonly isUsed: () => boolean;
  readonly sequence: () => number | null;
  readonly isBeingErased: () => boolean;
  readonly wasErased: (name: string) => Promise<boolean>;
  readonly wakeBy: (atMs: number) => void;
  readonly onEnd: () => void;
}

export class ImportMarker {
  readonly #deps: MarkerDeps;
  /** Undefined until it is needed, which it is not for ordinary calls to a store without timers. */
  #cached: Marker | null | undefined;
  #reportedAtMs = 0;

  constructor(deps: MarkerDeps) {
    this.#deps = deps;
  }

  get isUnfinished(): boolean {
    return this.#unfinished !== null;
  }

  /** Whether a snapshot may have only a part of the import, which may have been completed since. */
  isUnfinishedIn(snapshot: number = Number.POSITIVE_INFINITY): boolean {
    const { startedAtMs = 0, endSequence = 0 } = this.#marker ?? {};
    return this.isUnfinished || (snapshot >= sequenceAt(startedAtMs, 0) && snapshot < endSequence);
  }

  /**
   * Takes over from any earlier run. A retry changes nothing, even after its run has ended.
   *
   * @param name the object's own name
   */
  async begin(name: string, { ifNew, ...start }: ImportStart): Promise<ImportBegun> {
    const { clock, isUsed, isBeingErased, wasErased, wakeBy } = this.#deps;
    const isNew = () => this.#marker === null && !isUsed();
    const isErased = ifNew && isNew() && (await wasErased(name));
    if (isErased || isBeingErased()) return { kind: "erased" };
    if (this.#marker?.run === start.run)
      return { kind: "begun", startedAtMs: this.#marker.startedAtMs };
    if (ifNew && !isNew()) return { kind: "used", earlier: this.#describe(start.source) };
    const updatedAtMs = clock();
    const { startedAtMs = updatedAtMs } = start;
    this.#save({ ...start, name, startedAtMs, updatedAtMs, isComplete: false });
    wakeBy(updatedAtMs + RETRY_MS_MAX);
    return { kind: "begun", startedAtMs };
  }

  /** Whether the run may still write. One that was only paused would bring back what has been deleted since. */
  isCurrent({ run }: Pick<ImportProgress, "run">): boolean {
    return this.#unfinished?.run === run;
  }

  /** Call it once the batch that carried the progress is committed. */
  advance(progress: ImportProgress): void {
    const marker = this.#unfinished;
    if (marker?.run !== progress.run || progress.lines < marker.lines) return;
    this.#save({ ...marker, ...progress, updatedAtMs: this.#deps.clock() });
  }

  /** Returns false, and changes nothing, if the run has been abandoned or another has taken over. */
  complete({ run }: Pick<ImportProgress, "run">): boolean {
    const marker = this.#marker;
    if (marker?.run !== run) return false;
    const { clock, sequence, onEnd } = this.#deps;
    if (!marker.isComplete)
      this.#save({
        ...marker,
        updatedAtMs: clock(),
        endSequence: sequence() ?? 0,
        isComplete: true,
      });
    onEnd();
    return true;
  }

  /** Accepts the store as it is, so that no run can continue. */
  abandon(): void {
    if (!this.isUnfinished) return;
    this.forget();
    this.#deps.onEnd();
  }

  forget(): void {
    this.#deps.kv.delete(MARKER_KEY);
    this.#cached = null;
  }

  /** Call it in each alarm. */
  reportIfStalled(): void {
    const marker = this.#unfinished;
    if (marker === null) return;
    const { storeId, host, clock, wakeBy } = this.#deps;
    const dueMs = () => Math.max(marker.updatedAtMs, this.#reportedAtMs) + RETRY_MS_MAX;
    if (clock() >= dueMs()) {
      this.#reportedAtMs = clock();
      const [instance = "", tenant = "", store] = marker.name.split("/");
      console.warn(
        `The store "${store}"${tenantNote(tenant)} has an unfinished import, so it may lack keys, and sends no timers. This is outbox_stalled. Run the import again, or see "An import was abandoned" in docs/recovery.md.`,
      );
      const to = { instance, tenant, topic: "" };
      const waiting = { to, laneId: `${storeId}-import`, ageMs: clock() - marker.updatedAtMs };
      registeredSender.sender?.reportFailure(host, waiting, "import_unfinished");
    }
    wakeBy(dueMs());
  }

  stats(): ImportStats {
    const marker = this.#unfinished;
    return marker && { startedAtMs: marker.startedAtMs, updatedAtMs: marker.updatedAtMs };
  }

  /** The names of keys are only for a caller who has the same file. */
  #describe(source: string): ImportState | null {
    if (this.#marker === null) return null;
    const { name: _, endSequence: __, ...state } = this.#marker;
    return state.source === source ? state : { ...state, keptKeys: [] };
  }

  get #marker(): Marker | null {
    if (this.#cached === undefined) this.#cached = this.#deps.kv.get<Marker>(MARKER_KEY) ?? null;
    return this.#cached;
  }

  get #unfinished(): Marker | null {
    return this.#marker?.isComplete === false ? this.#marker : null;
  }

  #save(marker: Marker): void {
    this.#deps.kv.put(MARKER_KEY, marker);
    this.#cached = marker;
  }
}
