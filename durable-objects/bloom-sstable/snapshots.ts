/**
 * @module
 * Lets all pages of a listing read the same state while writes continue. A snapshot is a shallow copy of the memtables,
 * and the list of tables, which are immutable. Values still expire by the current time.
 *
 * 1. A snapshot exists only in memory, so even a full store can be exported, and a restart loses it.
 * 2. Its name is the store's sequence number, so a lost snapshot reopens unless there has been a write since.
 * 3. Writers come first: a snapshot ends as soon as they need its memory or its disk space.
 */
import type { After, Clock, Timer } from "../../shared/kernel/time.ts";
import { frozenSource, type Page, type ScanSource } from "./scan.ts";
import type { StoreState } from "./store-state.ts";
import type { MemoryAccount, MemoryHolder } from "./write/isolate-memory.ts";

/** How long a snapshot waits for its next page. The timer also keeps the object from hibernating. */
export const SNAPSHOT_IDLE_MS = 30_000;
/** How long a snapshot remains after its last page, in case that response is lost. */
const LINGER_MS = 3_000;
const SNAPSHOTS_MAX = 2;
/** The memory pressure at which snapshots end. Writes are rejected at 1. */
const PRESSURE_MAX = 1 / 2;

interface Snapshot {
  readonly source: ScanSource;
  readonly memoryBytes: number;
  /** Whether several listings have opened it. If so, the last page of one says nothing about the others. */
  isShared: boolean;
  isFinished: boolean;
}

interface SnapshotsDeps {
  readonly state: StoreState;
  readonly account: MemoryAccount;
  readonly clock: Clock;
  readonly after: After;
  /** Starts the background work, which deletes the tables that a snapshot has let go. */
  readonly onWork: () => void;
}

export class Snapshots implements MemoryHolder {
  readonly #deps: SnapshotsDeps;
  /** By name, with the least recently used first. */
  readonly #open = new Map<string, Snapshot>();
  readonly #timers = new Map<string, Timer>();

  constructor(deps: SnapshotsDeps) {
    this.#deps = deps;
    deps.account.addHolder(this);
  }

  /** Reads a page of the named snapshot, or of a `new` one. Returns null if the snapshot is lost. */
  async read(wanted: string, scan: (source: ScanSource) => Promise<Page>): Promise<Page | null> {
    const isNew = wanted === "new";
    const current = String(this.#deps.state.sequence);
    const name = isNew ? current : wanted;
    const existing = this.#open.get(name);
    if (existing === undefined && name !== current) return null;
    if (existing !== undefined && isNew) existing.isShared = !existing.isFinished;
    const snapshot = existing ?? this.#create();
    snapshot.isFinished = false;
    this.#open.delete(name);
    this.#open.set(name, snapshot);
    this.#closeAfter(name, SNAPSHOT_IDLE_MS);
    // The scan pins its tables itself, so the snapshot may end while it runs.
    const page = await scan(snapshot.source);
    if (page.after === null && !snapshot.isShared && this.#open.get(name) === snapshot) {
      snapshot.isFinished = true;
      if (isNew && existing === undefined) this.#close(name);
      else this.#closeAfter(name, LINGER_MS);
    }
    return { ...page, snapshot: name };
  }

  /** Ends the snapshots that keep replaced tables on disk. */
  releaseTables(): void {
    const held = new Set(this.#deps.state.pins.held.map(({ id }) => id));
    for (const [name, { source }] of this.#open) {
      if (source.levels.flat().some(({ id }) => held.has(id))) this.#close(name);
    }
  }

  closeAll(): void {
    for (const name of this.#timers.keys()) this.#close(name);
  }

  /** Any store in the isolate may call this, so it must not touch this object's timers or storage. */
  release(): void {
    for (const [name, { memoryBytes }] of this.#open) {
      if (memoryBytes > 0 && this.#deps.account.pressure() >= PRESSURE_MAX) this.#drop(name);
    }
  }

  #create(): Snapshot {
    const { state, account, clock } = this.#deps;
    const open = [...this.#open];
    const [evicted] = open.find(([, { isFinished }]) => isFinished) ?? open[0] ?? [];
    if (evicted !== undefined && open.length >= SNAPSHOTS_MAX) this.#close(evicted);
    const { source, memoryBytes } = frozenSource(state);
    state.pins.hold(source.levels.flat());
    account.add(memoryBytes);
    account.makeRoom(clock());
    return { source, memoryBytes, isShared: false, isFinished: false };
  }

  #closeAfter(name: string, delayMs: number): void {
    this.#timers.get(name)?.cancel();
    const timer = this.#deps.after(delayMs, () => this.#close(name));
    this.#timers.set(name, timer);
  }

  #close(name: string): void {
    this.#timers.get(name)?.cancel();
    this.#timers.delete(name);
    this.#drop(name);
    if (this.#deps.state.pins.retired.length > 0) this.#deps.onWork();
  }

  #drop(name: string): void {
    const snapshot = this.#open.get(name);
    if (snapshot === undefined) return;
    this.#open.delete(name);
    this.#deps.account.add(-snapshot.memoryBytes);
    this.#deps.state.pins.unhold(snapshot.source.levels.flat());
  }
}
