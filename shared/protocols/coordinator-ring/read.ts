/**
 * @module
 * Linearizable reads. Most take one round trip (`read-attempt.ts`). The first read of a value that has just expired takes
 * three.
 */
import { attemptWrite } from "../../kernel/attempts.ts";
import type { Configuration } from "./configuration.ts";
import { expiryState, withdraw } from "./expiry.ts";
import type { KeyLocation, RingRecord } from "./node-interface.ts";
import { noQuorumError, type RingClient, ringError } from "./protocol-context.ts";
import { readOnce } from "./read-attempt.ts";

export interface RingReadResult {
  readonly record: RingRecord;
  readonly configuration: Configuration;
  /** The node that the record comes from. */
  readonly node: string;
}

/** Maximum number of reads of a key whose expired value keeps being replaced concurrently. */
const READS_MAX = 10;

/**
 * Reads the newest acknowledged record. An expired value is returned as null.
 * @throws UpstreamError with a RingFault as its `storeCode` if nodes responded but could not return a record
 */
export async function readRecord(client: RingClient, at: KeyLocation): Promise<RingReadResult> {
  for (let reads = 0; reads < READS_MAX; reads += 1) {
    const found = await readStored(client, at);
    const { value } = found.record;
    const life = value === null ? "alive" : expiryState(value);
    if (value === null || life === "alive") return found;
    const outcome = life === "over" ? "withdrawn" : await withdraw(client, at, value, found.record);
    if (outcome === "changed") continue;
    const left = outcome === "exists" ? { ...value, expiresInMs: 0 } : null;
    return { ...found, record: { ...found.record, value: left } };
  }
  throw ringError("TOO_FEW_REPLICAS", "not_applied");
}

async function readStored(client: RingClient, at: KeyLocation): Promise<RingReadResult> {
  let beyond = 0;
  // Retry for as long as a write does, because the partition may be electing a new leader.
  const { reply } = await attemptWrite("redis", client.attempts, async () => {
    const configuration = await client.map.configurationOf(at.partition, beyond);
    const outcome = await readOnce(client, configuration, at, { isOfLeader: false });
    if (outcome.kind === "agreed") return { ...outcome, configuration };
    if (outcome.kind !== "stale") {
      const failure = { storeCode: "TOO_FEW_REPLICAS", outcome: "not_applied" } as const;
      throw noQuorumError(client, configuration, failure);
    }
    beyond = configuration.epoch;
    throw ringError("STALE_EPOCH", "not_applied");
  });
  return reply;
}
