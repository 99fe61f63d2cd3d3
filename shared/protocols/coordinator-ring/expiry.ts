/**
 * @module
 * Expiry of values in the ring.
 *
 * Invariants:
 *
 * 1. The leader that orders a write sets the expiry time by its own clock. The time is stored in the record, and is the
 *    same on every node, however the record was copied (`redis/expiry.lua`).
 * 2. The node that serves a read or evaluates a write compares the expiry time with its own clock. Once that time has
 *    passed, the node treats the key as missing.
 * 3. The key is not reported as missing until a quorum has stored a newer tombstone, or the clocks of all nodes are
 *    past the expiry. Otherwise another leader, whose clock is behind, could still return the value.
 * 4. An expired record is removed like a tombstone, with the same margin for late messages. Its removal also waits for
 *    a fraction of the value's lifetime (`removalDelayMs`), even if a reader has already found the value expired.
 */
import type { StoredRecord } from "../records/write-types.ts";
import type { KeyLocation, RingRecord } from "./node-interface.ts";
import type { RingClient } from "./protocol-context.ts";
import { writeRecord } from "./write.ts";

/**
 * Upper bound on the clock skew between two nodes. The README lists it as a limit, because invariant 3 depends on it.
 */
const CLOCK_SKEW_MS_MAX = 10_000;

/**
 * Classifies a value by its expiry. `ending`: it has expired on the node that responded, but perhaps not on all others.
 * `over`: it has expired on every node.
 */
export function expiryState({ expiresInMs = 1 }: StoredRecord): "alive" | "ending" | "over" {
  if (expiresInMs > 0) return "alive";
  return expiresInMs > -CLOCK_SKEW_MS_MAX ? "ending" : "over";
}

const REMOVAL_DELAY_RATIO = 0.1;
const REMOVAL_DELAY_MS_MAX = 24 * 60 * 60_000;

/** Returns how long the removal of an expired value may be delayed, given the value's lifetime. */
export function removalDelayMs(lifetimeMs: number): number {
  return Math.min(REMOVAL_DELAY_MS_MAX, REMOVAL_DELAY_RATIO * lifetimeMs);
}

/**
 * Stores a tombstone for a value in the state `ending`, so that no later read finds the value. Returns `exists` if the
 * value has not yet expired by the leader's clock, and `changed` if the key may have a new value and must be read
 * again.
 */
export async function commitExpiry(
  client: RingClient,
  location: KeyLocation,
  { version }: StoredRecord,
  { atMs }: Pick<RingRecord, "atMs">,
): Promise<"withdrawn" | "exists" | "changed"> {
  // A delete on condition that the key is absent stores a tombstone, but can never delete a live value.
  const { written } = await writeRecord(client, {
    ...location,
    content: null,
    ttlMs: Math.ceil(removalDelayMs(Math.max(0, client.attempts.clock() - atMs))),
    op: { id: `expired-${client.attempts.random().toString(36).slice(2)}`, body: "", nonce: "" },
    condition: { kind: "absent" },
  });
  if (written.kind === "deleted") return "withdrawn";
  return written.kind === "refused" && written.version === version ? "exists" : "changed";
}
