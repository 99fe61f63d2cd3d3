/**
 * @module
 * What requests with large bodies or replies use of the isolate's memory. One that does not fit is rejected before its body
 * is kept.
 */
import { isolateWide } from "../../../shared/kernel/isolate-wide.ts";
import { MemoryBudget, type MemoryClaim } from "../../../shared/kernel/memory-budget.ts";
import type { Deps } from "../../runtime/deps.ts";

const MIB = 1024 * 1024;

/**
 * The platform gives 128 MB. The rest is for the program, small requests, and what is not collected yet. Measured: an isolate
 * with this limit of its heap lives with 27 MB of bodies at once and dies with 31 MB. Here large ones get 16 MB.
 */
const BUDGET = /* @__PURE__ */ isolateWide(
  "memory-budget@1",
  () =>
    new MemoryBudget({
      bytesMax: 80 * MIB,
      reservedBytes: 16 * MIB,
      largeBytes: MIB,
    }),
);

/**
 * How often a body is in memory while its request runs: as text, as parsed values, as arguments of a script, and as the bytes
 * of the call to the store.
 */
const BODY_COPIES = 4;

/** Requests that need less are not counted: a thousand of them at once fit beside the budget. */
const COUNTED_BYTES_MIN = 40 * 1024;

/** The memory of one request. */
export class RequestMemory {
  readonly #deps: Deps;
  #claim: MemoryClaim | null = null;
  #end = () => {};

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  /** Claims so many bytes in all. Returns false when there is no room. */
  take(bytes: number): boolean {
    if (bytes < COUNTED_BYTES_MIN) return true;
    const nowMs = this.#deps.clock();
    const claim = this.#claim ?? BUDGET.begin(nowMs);
    if (!BUDGET.resize(claim, bytes, nowMs)) {
      BUDGET.release(claim);
      this.release();
      return false;
    }
    if (this.#claim === null) this.#begin(claim);
    return true;
  }

  /** The same for a body of so many bytes. */
  readonly hasRoomFor = (bodyBytes: number): boolean => this.take(BODY_COPIES * bodyBytes);

  release(): void {
    if (this.#claim === null) return;
    BUDGET.release(this.#claim);
    this.#claim = null;
    this.#end();
  }

  /** The request runs to its end also when its client is gone. Otherwise it would stop without a word, and release nothing. */
  #begin(claim: MemoryClaim): void {
    const ended = new Promise<void>((resolve) => {
      this.#end = resolve;
    });
    this.#deps.waitUntil(ended);
    this.#claim = claim;
  }
}
