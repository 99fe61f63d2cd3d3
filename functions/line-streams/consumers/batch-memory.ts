/**
 * @module
 * Bounds the payloads that the `handleAll` groups of an isolate hold at once. A group reserves memory before it fetches,
 * and keeps as much of it as its batch needs.
 */
import { PAYLOAD_BYTES_MAX } from "../../http/request/message.ts";

/** Bytes of JSON in one call. */
export const BATCH_BYTES_MAX = 1_000_000;
/** Bytes of JSON in all batches. Parsing them, and the handlers' own copies, take several times as much. */
export const ALL_BATCHES_BYTES_MAX = 8_000_000;
/** A fetch gets at most this share of the free memory, so that a few hanging handlers cannot block all other groups. */
const FREE_SHARE_MAX = 1 / 4;
/** The share of the memory that groups may keep while they wait for a rate limit. Only searches get its second half. */
const WAITING_SHARE_MAX = 1 / 2;
/** An object that is reset releases nothing. A live one renews its reservation at each alarm, which can be a minute late. */
export const RESERVATION_TTL_MS = 90_000;

interface Reservation {
  bytes: number;
  expiresAtMs: number;
  isKept?: boolean;
}

/** Reservations are keyed by the object's ID, so a restarted object replaces its predecessor's. */
export class BatchMemory {
  readonly #reservations = new Map<string, Reservation>();

  /** Returns how many bytes the object may fetch, or 0 if that would be too few for the largest message. */
  reserve(objectId: string, nowMs: number): number {
    let freeBytes = ALL_BATCHES_BYTES_MAX;
    for (const [id, { bytes, expiresAtMs }] of this.#reservations) {
      if (id === objectId || expiresAtMs <= nowMs) this.#reservations.delete(id);
      else freeBytes -= bytes;
    }
    const bytes = Math.min(BATCH_BYTES_MAX, Math.floor(freeBytes * FREE_SHARE_MAX));
    if (bytes < PAYLOAD_BYTES_MAX) return 0;
    this.#reservations.set(objectId, { bytes, expiresAtMs: nowMs + RESERVATION_TTL_MS });
    return bytes;
  }

  /**
   * Returns whether the object may keep its batch while it waits. Once it may, it can finish that batch. Running calls
   * are not counted, so some search always keeps its place.
   */
  keepWhileWaiting(objectId: string, { isSearch }: { readonly isSearch: boolean }): boolean {
    const own = this.#reservations.get(objectId);
    if (!own) return true;
    let keptBytes = own.bytes;
    for (const { bytes, isKept } of this.#reservations.values()) if (isKept) keptBytes += bytes;
    own.isKept ||= keptBytes <= (ALL_BATCHES_BYTES_MAX * WAITING_SHARE_MAX) / (isSearch ? 1 : 2);
    return own.isKept;
  }

  shrink(objectId: string, bytes: number): void {
    const reservation = this.#reservations.get(objectId);
    if (bytes === 0) this.#reservations.delete(objectId);
    else if (reservation) reservation.bytes = bytes;
  }

  renew(objectId: string, nowMs: number): void {
    const reservation = this.#reservations.get(objectId);
    if (reservation) reservation.expiresAtMs = nowMs + RESERVATION_TTL_MS;
  }
}

export const batchMemory: BatchMemory = /* @__PURE__ */ new BatchMemory();
