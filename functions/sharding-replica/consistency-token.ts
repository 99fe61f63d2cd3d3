/**
 * @module
 * Remembers what a client has written and read, so that no later read shows it older data (Terry et al., "Session
 * Guarantees for Weakly Consistent Replicated Data", 1994; Cloudflare D1's sessions travel with the client in the same
 * way).
 *
 * Each write raises the sequence number of its stripe (a group of slots), and a replica receives the changes of its
 * primary in order. A replica whose stripe has reached a sequence number therefore has all earlier changes, so one
 * number per stripe is enough. `Session.saw` records a sequence number that the client has written or read, and
 * `Session.servedBy` records the epoch of the shard map that served a request.
 *
 * Invariants:
 * 1. Nothing that the session has seen is forgotten. Anything that does not fit into `SESSION_CHARACTERS_MAX` becomes
 *    "read from the primary only". If there are too many primaries even for that, the next read reports that data may
 *    be lost.
 * 2. A request with a session uses a shard map at least as new as the one that served the session last.
 * 3. A key that has expired for a session stays expired, even on a database whose clock is slightly behind.
 *
 * The token is the base64url encoding of these fields. Numbers are varints, with the low seven bits first.
 *
 * - Header: the format byte, the epoch of the map, and the highest sequence number.
 * - For each primary: its incarnation, then its number of stripes or `PRIMARY_ONLY`.
 * - For each stripe of that primary: the stripe byte, then the highest sequence number minus the stripe's own.
 *
 * A sequence number encodes a timestamp. If the highest sequence number belongs to no stripe, it encodes the latest
 * expiry that the session has seen.
 */
import { fromBase64Url, toBase64Url } from "../../shared/kernel/encoding/base64.ts";
import {
  CLOCK_SKEW_MS_MAX,
  SEQUENCES_PER_MS,
  timeOfSequence,
} from "../../shared/protocols/sharding-replica/sequence.ts";
import { STRIPES } from "../../shared/protocols/sharding-replica/shard-map.ts";

export const SESSION_CHARACTERS_MAX = 2_048;

const FORMAT = 1;
const PRIMARY_ONLY = 255;
/** Incarnations start at 1, so a read treats this value as a primary that no longer exists. */
const NO_PRIMARY = 0;
/** Maximum length of a varint. No number in a token exceeds 2^53. */
const VARINT_BYTES_MAX = 8;
/** Maximum length of a stripe and its sequence number in base64url. */
const STRIPE_CHARACTERS_MAX = ((1 + VARINT_BYTES_MAX) * 4) / 3;

type StripeSequences = Map<number, number> | "primary_only";

export class Session {
  #epoch: number;
  readonly #seen: Map<number, StripeSequences>;
  /**
   * The latest expiry time that this session knows to be in the past, because it found a key with that time expired.
   */
  #latestExpiryMs: number;

  constructor(epoch = 0, seen = new Map<number, StripeSequences>(), latestExpiryMs = 0) {
    this.#epoch = epoch;
    this.#seen = seen;
    this.#latestExpiryMs = latestExpiryMs;
  }

  /** The epoch of the newest map that has served this session. */
  get epoch(): number {
    return this.#epoch;
  }

  /**
   * Returns the minimum sequence number that a replica's stripe needs in order to serve this session's read, or
   * infinity if only the primary may serve it.
   */
  needs(incarnation: number, stripe: number): number {
    const seen = this.#seen.get(incarnation);
    if (seen === "primary_only") return Number.POSITIVE_INFINITY;
    return seen?.get(stripe) ?? 0;
  }

  servedBy(epoch: number): void {
    this.#epoch = Math.max(this.#epoch, epoch);
  }

  saw(incarnation: number, stripe: number, sequence: number): void {
    const seen = this.#seen.get(incarnation) ?? new Map<number, number>();
    this.#seen.set(incarnation, seen);
    if (seen !== "primary_only") seen.set(stripe, Math.max(seen.get(stripe) ?? 0, sequence));
  }

  /**
   * Whether the expiry time `atMs` has passed, either by the serving database's clock (`nowMs`) or because this session
   * has already found a key expired at that time or later. Records a recent expiry, so that the key stays expired on
   * other databases.
   */
  isOver({ atMs, nowMs }: { readonly atMs: number; readonly nowMs: number }): boolean {
    const latestExpiryMs =
      this.#latestExpiryMs <= nowMs + CLOCK_SKEW_MS_MAX ? this.#latestExpiryMs : 0;
    const hasExpired = atMs <= Math.max(nowMs, latestExpiryMs);
    if (hasExpired && !hasPassedEverywhere(atMs, nowMs))
      this.#latestExpiryMs = Math.max(this.#latestExpiryMs, atMs);
    return hasExpired;
  }

  /** Forgets primaries that no longer exist. Returns whether there were any. */
  keepOnly(incarnations: ReadonlySet<number>): boolean {
    const lost = [...this.#seen.keys()].filter((incarnation) => !incarnations.has(incarnation));
    for (const incarnation of lost) this.#seen.delete(incarnation);
    return lost.length > 0;
  }

  /**
   * Forgets a stripe whose data was lost, so that the loss is reported once and later reads no longer require that
   * data.
   */
  forget(incarnation: number, stripe: number): void {
    const seen = this.#seen.get(incarnation);
    if (seen !== "primary_only") seen?.delete(stripe);
  }

  /** Resets a session that belongs to another deployment, or to a deployment whose directory was reset. */
  forgetAll(): void {
    this.#epoch = 0;
    this.#seen.clear();
  }

  toString(): string {
    for (;;) {
      const text = toBase64Url(new Uint8Array(this.#bytes()));
      if (text.length <= SESSION_CHARACTERS_MAX) return text;
      this.#shorten(text.length - SESSION_CHARACTERS_MAX);
    }
  }

  /** Shortens the token by about `characters`. The primaries with the most stripes become "primary only" first. */
  #shorten(characters: number): void {
    const perStripeEntries = [...this.#seen].filter(([, seen]) => stripeCount(seen) > 0);
    if (perStripeEntries.length === 0) {
      this.#seen.clear();
      this.#seen.set(NO_PRIMARY, "primary_only");
    }
    let remaining = characters;
    for (const [incarnation, seen] of perStripeEntries.sort(
      ([, a], [, b]) => stripeCount(b) - stripeCount(a),
    )) {
      if (remaining <= 0) return;
      this.#seen.set(incarnation, "primary_only");
      remaining -= stripeCount(seen) * STRIPE_CHARACTERS_MAX;
    }
  }

  #bytes(): number[] {
    let highest = highestSequence(this.#seen);
    if (
      this.#latestExpiryMs > 0 &&
      !hasPassedEverywhere(this.#latestExpiryMs, timeOfSequence(highest))
    ) {
      highest = Math.max(highest + 1, this.#latestExpiryMs * SEQUENCES_PER_MS);
    }
    const bytes = [FORMAT];
    pushVarint(bytes, this.#epoch);
    pushVarint(bytes, highest);
    for (const [incarnation, seen] of this.#seen) {
      pushVarint(bytes, incarnation);
      bytes.push(seen === "primary_only" ? PRIMARY_ONLY : seen.size);
      if (seen === "primary_only") continue;
      for (const [stripe, sequence] of seen) {
        bytes.push(stripe);
        pushVarint(bytes, highest - sequence);
      }
    }
    return bytes;
  }
}

/** Parses a consistency token. Returns null if it is invalid. */
export function parseSession(text: string): Session | null {
  const bytes = text.length > SESSION_CHARACTERS_MAX ? null : fromBase64Url(text);
  if (bytes === null) return null;
  const reader = new TokenReader(bytes);
  if (reader.byte() !== FORMAT) return null;
  const [epoch, highest] = [reader.number(), reader.number()];
  const seen = new Map<number, StripeSequences>();
  while (!reader.isAtEnd && !reader.isBroken) {
    const incarnation = reader.number();
    const count = reader.byte();
    if (seen.has(incarnation) || (count > STRIPES && count !== PRIMARY_ONLY)) return null;
    const stripes = new Map<number, number>();
    for (let remaining = count === PRIMARY_ONLY ? 0 : count; remaining > 0; remaining -= 1) {
      const stripe = reader.byte();
      const sequence = highest - reader.number();
      if (stripe >= STRIPES || stripes.has(stripe) || sequence < 0) return null;
      stripes.set(stripe, sequence);
    }
    seen.set(incarnation, count === PRIMARY_ONLY ? "primary_only" : stripes);
  }
  if (reader.isBroken) return null;
  return new Session(epoch, seen, highest > highestSequence(seen) ? timeOfSequence(highest) : 0);
}

/** Whether `atMs` has passed on every database's clock, allowing for clock skew. */
function hasPassedEverywhere(atMs: number, nowMs: number): boolean {
  return atMs + CLOCK_SKEW_MS_MAX <= nowMs;
}

function highestSequence(all: ReadonlyMap<number, StripeSequences>): number {
  let highest = 0;
  for (const seen of all.values()) {
    if (seen === "primary_only") continue;
    for (const sequence of seen.values()) highest = Math.max(highest, sequence);
  }
  return highest;
}

function stripeCount(seen: StripeSequences): number {
  return seen === "primary_only" ? 0 : seen.size;
}

/**
 * Appends a varint. Each request encodes and decodes hundreds of varints. `&` is exact up to 2^53, and much faster than
 * `%` beyond 2^31.
 */
function pushVarint(bytes: number[], value: number): void {
  let rest = value;
  for (; rest >= 128; rest = Math.floor(rest / 128)) bytes.push((rest & 127) + 128);
  bytes.push(rest | 0);
}

class TokenReader {
  readonly #bytes: Uint8Array;
  #offset = 0;
  isBroken = false;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  get isAtEnd(): boolean {
    return this.#offset === this.#bytes.length;
  }

  byte(): number {
    const byte = this.#bytes[this.#offset];
    if (byte === undefined) this.isBroken = true;
    else this.#offset += 1;
    return byte ?? 0;
  }

  number(): number {
    let value = 0;
    for (
      let byteIndex = 0, weight = 1;
      byteIndex < VARINT_BYTES_MAX;
      byteIndex += 1, weight *= 128
    ) {
      const byte = this.byte();
      value += (byte & 127) * weight;
      if (byte < 128) {
        this.isBroken ||= value > Number.MAX_SAFE_INTEGER;
        return value;
      }
    }
    this.isBroken = true;
    return 0;
  }
}
