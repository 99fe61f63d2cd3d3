/**
 * @module
 * Accounts for the isolate memory that large requests and responses use.
 */
import { isolateWide } from "../../../shared/kernel/isolate-wide.ts";
import { MemoryBudget, type MemoryClaim } from "../../../shared/kernel/memory-budget.ts";
import type { Deps } from "../../runtime/deps.ts";

const MIB = 1024 * 1024;

/**
 * The platform allows 128 MB per isolate. Memory outside this budget is left for code, small requests and uncollected
 * garbage. In measurements, an isolate with that heap limit survived 27 MB of concurrent bodies and crashed at 31 MB.
 * This budget admits up to 16 MB of large bodies.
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
 * Copies of a body in memory during its request: the text, the parsed strings, a script's arguments, and the bytes sent
 * to the store.
 */
const BODY_COPIES = 4;

/** The copies that a caller in the same isolate adds: its own value, and the encoded one that it keeps for a retry. */
const CALLER_COPIES = 2;

/** Returns how many times its size a call's body takes in this isolate. */
export function bodyCopies(
  spec: { readonly bodyCopies?: number | undefined },
  call: { readonly isInProcess?: boolean | undefined },
): number {
  return (spec.bodyCopies ?? BODY_COPIES) + (call.isInProcess ? CALLER_COPIES : 0);
}

/** Smaller requests are not tracked, because a thousand of them fit outside the budget. */
const TRACKED_BYTES_MIN = 40 * 1024;

/** One request's share of the memory budget. */
export class RequestMemory {
  readonly #deps: Deps;
  readonly #tenant: string;
  readonly #copies: number;
  #claim: MemoryClaim | null = null;
  /** Includes a size that is too small to claim. */
  #bytes = 0;
  #evict: MemoryClaim["evict"];
  #endKeepAlive = () => {};

  constructor(deps: Deps, tenant: string, copies: number = BODY_COPIES) {
    this.#deps = deps;
    this.#tenant = tenant;
    this.#copies = copies;
  }

  /** Sets the request's total claim to `bytes`. Returns false if that does not fit. */
  take(bytes: number): boolean {
    this.#bytes = bytes;
    if (bytes < TRACKED_BYTES_MIN) return true;
    const nowMs = this.#deps.clock();
    const claim =
      this.#claim ??
      Object.assign(BUDGET.begin(nowMs), { tenant: this.#tenant, evict: this.#evict });
    if (!BUDGET.resize(claim, bytes, nowMs)) {
      BUDGET.release(claim);
      this.release();
      return false;
    }
    if (this.#claim === null) this.#holdClaim(claim);
    return true;
  }

  /** Like `take`, in addition to what the request has taken. */
  takeMore(bytes: number): boolean {
    return this.take(this.#bytes + bytes);
  }

  /** While `evict` is set, the request is an unfinished upload, and may lose its memory. */
  setEvictable(evict: MemoryClaim["evict"]): void {
    this.#evict = evict;
    if (this.#claim !== null) this.#claim.evict = evict;
  }

  /** Like `take`, for all copies of a body of this size. */
  readonly hasRoomFor = (bodyBytes: number): boolean => this.take(this.#copies * bodyBytes);

  release(): void {
    if (this.#claim === null) return;
    BUDGET.release(this.#claim);
    this.#claim = null;
    this.#endKeepAlive();
  }

  /**
   * Keeps the request running after a client disconnect. Otherwise it would be cancelled silently and never release its
   * claim.
   */
  #holdClaim(claim: MemoryClaim): void {
    const released = new Promise<void>((resolve) => {
      this.#endKeepAlive = resolve;
    });
    this.#deps.waitUntil(released);
    this.#claim = claim;
  }
}
