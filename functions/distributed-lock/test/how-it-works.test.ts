/**
 * @module
 * Plays through the example under "How it works" in `../README.md`, with the same steps and values.
 */
import { assert, it } from "vitest";
import { memorySql } from "../../../local/testing/stores/memory-sql.ts";
import { evaluateWrite, type KnownOp } from "../../../shared/protocols/records/write-conditions.ts";
import { STORE_MODES } from "./simulated-space.ts";
import { newSpace } from "./space-fixture.ts";

it.for(STORE_MODES)(
  "%s, a paused holder cannot overwrite its successor's work",
  (form, { expect }) => {
    const { world, take, granted } = newSpace(memorySql, form);
    const lock = (owner: string) =>
      granted(take(owner, { lock: "invoices", ttlMs: 10_000, waitMs: 15_000 }));
    /** Decides a write as a store does. `ops` is what the key remembers of earlier writes. */
    const write = (token: number, ops: readonly KnownOp[]) => {
      const op = { id: `write-${token}`, body: "", nonce: "" };
      const condition = { kind: "none", fence: { lock: "main/invoices", number: token } } as const;
      return evaluateWrite(
        { version: null, ops },
        { op, condition, expiresAtMs: world.clock() },
        world.clock(),
      );
    };

    const scenario = async () => {
      // 1. Ann gets the lock, and Bob queues.
      const ann = await lock("ann");
      const grantedAtMs = world.clock();
      const waiting = lock("bob");

      // 2. Ann stalls, and does not renew her lease.
      await world.sleep(10_000);

      // 3. Bob gets the lock a second after it has expired, with the next token.
      const bob = await waiting;
      expect((world.clock() - grantedAtMs) / 1_000).toBeCloseTo(11, 0);
      expect(bob.fence).toBe(ann.fence + 1);

      // 4. Bob writes.
      const bobsWrite = write(bob.fence, []);
      assert(bobsWrite.kind === "accepted");

      // 5. Ann's write is rejected. Before Bob's, it would have been accepted.
      expect(write(ann.fence, bobsWrite.ops)).toMatchObject({ written: { kind: "stale_fence" } });
      expect(write(ann.fence, []).kind).toBe("accepted");
    };
    return world.run(scenario());
  },
);
