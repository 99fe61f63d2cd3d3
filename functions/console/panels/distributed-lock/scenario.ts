/**
 * @module
 * Four workers take turns writing to one file, guarded by a lock. The user can freeze the holder: its lease expires,
 * other workers write, and its own write then arrives too late.
 */
import { signal } from "@preact/signals";
import type { DemoContext } from "../../demo-runtime/demo-context.ts";
import { InvariantCheck } from "../../demo-runtime/invariant-check.ts";
import { colourOf } from "../../view/colours.ts";
import { createLock, formatToken, type Lease, nameOf, SPACE, violatesExclusion } from "./locks.ts";

export const WORKERS = ["ann", "bob", "cid", "dan"] as const;
/** The time that a lease lasts if its owner does not release it. */
export const TTL_MS = 2_000;
const WORK_MS = 1_000;
const STEP_MS = 100;
/** A pause that gives the user time to read. */
const READING_PAUSE_MS = 1_500;

export class Workers {
  readonly description = signal(
    "Four workers write to one file. The lock makes them take turns. What if its holder freezes and wakes up too late?",
  );
  /** The latest lease. */
  readonly lease = signal<Lease | null>(null);
  /** The waiters, in queue order. */
  readonly line = signal<readonly string[]>([]);
  /** The lease of the last write that was acknowledged. */
  readonly file = signal<Lease | null>(null);
  readonly frozen = signal<{ lease: Lease; does: "frozen" | "awake" | "refused" } | null>(null);
  /** Checks that each lease starts after the previous one has ended, and has a higher token. */
  readonly alone = new InvariantCheck();
  /** Checks that a write with a stale token changes nothing. */
  readonly fenced = new InvariantCheck();
  readonly #context: DemoContext;
  readonly #lock: ReturnType<typeof createLock>;
  readonly #path: { readonly key: string };
  /** Set while a freeze is pending for the next holder. The callback runs when that holder's freeze is over. */
  #onThawed: (() => void) | null = null;

  /** @param isShown the workers pause while it returns false */
  constructor(context: DemoContext, isShown: () => boolean) {
    this.#context = context;
    this.#lock = createLock(context, "file");
    this.#path = { key: `${context.prefix}/file` };
    context.addCleanup("DELETE /quorum-consistency/keys/{key}", { path: this.#path });
    for (const worker of WORKERS)
      context.every(400, async () => isShown() && this.#takeTurn(worker));
    context.every(300, async () => {
      const state = isShown() && (await this.#lock.state());
      if (state) this.line.value = state.waiters.map(({ owner }) => nameOf(owner));
    });
  }

  /** Freezes the lock's holder. Resolves once its late write has received a response. */
  freeze(): Promise<void> {
    return new Promise((resolve) => {
      this.#onThawed = resolve;
    });
  }

  async #takeTurn(owner: string): Promise<void> {
    const { pause, trace } = this.#context;
    const sentAtMs = performance.now();
    const { data } = await this.#lock.acquire(owner, { ttlMs: TTL_MS, waitMs: 10_000 });
    if (data === undefined) return;
    const untilMs = sentAtMs + data.waitedMs + data.expiresInMs;
    const lease = { owner, fence: data.fence, fromMs: performance.now(), untilMs };
    if (this.lease.value !== null) this.alone.check(!violatesExclusion([this.lease.value], lease));
    this.lease.value = lease;
    trace.tick(owner, colourOf(WORKERS, owner), untilMs);
    for (let ms = 0; ms < WORK_MS && this.#onThawed === null; ms += STEP_MS) await pause(STEP_MS);
    const onThawed = this.#onThawed;
    this.#onThawed = null;
    await (onThawed === null ? this.#write(lease) : this.#writeLate(lease).finally(onThawed));
    trace.bar(owner, null);
    if (this.lease.value === lease) this.lease.value = { ...lease, untilMs: performance.now() };
    await this.#lock.release(data.lease);
  }

  async #write(lease: Lease) {
    const isLate = lease.fence < (this.file.value?.fence ?? 0);
    const headers = { "Kv-Fence": `${SPACE}/${this.#lock.name}/${lease.fence}` };
    const write = { path: this.#path, headers, body: `${lease.owner} ${lease.fence}` };
    const { error } = await this.#context.kv.request("PUT /quorum-consistency/keys/{key}", write);
    const isRefused = error?.code === "stale_fence";
    if (error === undefined) this.file.value = lease;
    if (isLate && (error === undefined || isRefused)) this.fenced.check(isRefused);
    return { error, isRefused };
  }

  async #writeLate(lease: Lease): Promise<void> {
    const { kv, withRetries, pause, trace } = this.#context;
    const { owner, fence } = lease;
    trace.mark(`${owner} frozen`, "bad");
    this.frozen.value = { lease, does: "frozen" };
    this.description.value = `**${owner} is frozen.** Its lease expires after two seconds. Then the next in line gets the lock, with a higher token.`;
    while (this.file.value === null || this.file.value.fence <= fence) await pause(STEP_MS);
    const newerLease = this.file.value;
    this.frozen.value = { lease, does: "awake" };
    this.description.value = `**${newerLease.owner} has written to the file** with ${formatToken(newerLease.fence)}. ${owner} wakes up, unaware, and writes with ${formatToken(fence)} …`;
    await pause(READING_PAUSE_MS);
    if ((await withRetries(() => this.#write(lease))).isRefused) {
      const path = this.#path;
      const read = await withRetries(() =>
        kv.request("GET /quorum-consistency/keys/{key}", { path }),
      );
      const [writer, storedFence] = (await read.data?.text())?.split(" ") ?? [];
      if (!(Number(storedFence) >= newerLease.fence)) this.fenced.check(false);
      trace.mark("late write rejected", "good");
      this.frozen.value = { lease, does: "refused" };
      this.description.value = `**The late write of ${owner} was rejected**: its ${formatToken(fence)} is stale. The file still has what ${writer} wrote with ${formatToken(Number(storedFence))}.`;
      await pause(2 * READING_PAUSE_MS);
    }
    this.frozen.value = null;
  }
}
