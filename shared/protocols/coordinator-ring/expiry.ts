/**
 * @module
 * Values that expire.
 *
 * Invariants:
 *
 * 1. The leader that orders a write decides by its clock when the value expires. The record says so, and it is the same on
 *    every node, whoever copies it (`redis/expiry.lua`).
 * 2. The node that serves a read or evaluates a write compares this with its own clock. From then on, the key does not
 *    exist for it.
 * 3. The key is not reported as missing before a quorum has a newer record that says so, or the clocks of all nodes are
 *    past the expiry. Otherwise another leader, whose clock is behind, would still return the value.
 * 4. A record whose value has expired is removed like that of a deleted key, with the same allowance for late messages.
 *    But it waits for a fraction of the value's lifetime (`waitMs`), even if a reader has missed the value.
 */
import type { StoredRecord } from "../records/write-types.ts";
import type { InRing, RingRecord } from "./node-interface.ts";
import type { RingClient } from "./protocol-context.ts";
import { writeRecord } from "./write.ts";

/** The clocks of two nodes differ by less. The README names this as a limit, because the third invariant depends on it. */
const CLOCKS_APART_MS = 10_000;

/** `ending`: it has expired for the node that answered, but perhaps not for all others. `over`: for all of them. */
export function lifeOf({ expiresInMs = 1 }: StoredRecord): "alive" | "ending" | "over" {
  if (expiresInMs > 0) return "alive";
  return expiresInMs > -CLOCKS_APART_MS ? "ending" : "over";
}

const WAIT_SHARE = 0.1;
const WAIT_MS_MAX = 24 * 60 * 60_000;

/** How long a value that has lived for this time may wait for its removal after it has expired. */
export function waitMs(livedMs: number): number {
  return Math.min(WAIT_MS_MAX, WAIT_SHARE * livedMs);
}

/**
 * Makes sure that nobody finds this `ending` value any more. Returns `exists` if the leader's clock is not yet so far, and
 * `changed` if there may be another value: read again then.
 */
export async function withdraw(
  client: RingClient,
  at: InRing,
  { version }: StoredRecord,
  { atMs }: Pick<RingRecord, "atMs">,
): Promise<"withdrawn" | "exists" | "changed"> {
  // A deletion under the condition that the key does not exist: it stores that, and never deletes a value.
  const { written } = await writeRecord(client, {
    ...at,
    content: null,
    ttlMs: Math.ceil(waitMs(Math.max(0, client.attempts.clock() - atMs))),
    op: { id: `expired-${client.attempts.random().toString(36).slice(2)}`, body: "", nonce: "" },
    condition: { kind: "absent" },
  });
  if (written.kind === "deleted") return "withdrawn";
  return written.kind === "refused" && written.version === version ? "exists" : "changed";
}
