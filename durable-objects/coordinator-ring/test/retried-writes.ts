import { UpstreamError } from "../../../shared/kernel/errors.ts";
import type { RingClient } from "../../../shared/protocols/coordinator-ring/protocol-context.ts";
import {
  type RingWrite,
  type RingWriteResult,
  writeRecord,
} from "../../../shared/protocols/coordinator-ring/write.ts";
import type { Simulation } from "../../../shared/testing/simulation/simulation.ts";

const RETRIED_SHARE = 0.5;
const PAUSE_MS_MAX = 600;

/** Retries some writes with the same `Idempotency-Key`. A retry must change nothing, and return the original result. */
export class RetriedWrites {
  /** Retries that returned a different result. */
  readonly contradictions: string[] = [];
  readonly #world: Simulation;

  constructor(world: Simulation) {
    this.#world = world;
  }

  async maybeRepeat(
    clientNow: () => RingClient,
    write: RingWrite,
    original: RingWriteResult["written"],
  ): Promise<void> {
    const world = this.#world;
    if (original.kind === "ambiguous" || !world.chance(RETRIED_SHARE)) return;
    await world.sleep(world.between(0, PAUSE_MS_MAX));
    const op = { ...write.op, nonce: "again" };
    try {
      const again = await writeRecord(clientNow(), { ...write, op });
      if (again.written.kind === "ambiguous") return;
      const [first, second] = [original, again.written].map((written) =>
        JSON.stringify({ ...written, isReplayed: null }),
      );
      if (first !== second) this.contradictions.push(`${op.id}: ${first}, then ${second}`);
    } catch (error) {
      if (!(error instanceof UpstreamError)) throw error;
    }
  }
}
