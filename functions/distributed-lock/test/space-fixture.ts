import type { Sql } from "../../../durable-objects/sql.ts";
import { deadlineAfter } from "../../../shared/kernel/deadline.ts";
import { Network } from "../../../shared/testing/simulation/network.ts";
import { Simulation } from "../../../shared/testing/simulation/simulation.ts";
import {
  type AcquireOptions,
  acquire,
  extendLease,
  type LockContext,
  release,
} from "../lock-calls.ts";
import { NODES, SimulatedSpace, type StoreMode } from "./simulated-space.ts";

export const SPACE = { instance: "i", tenant: "t", space: "s" };
export const TTL_MS = 20_000;

/** A restartable space, with helpers for calls on its lock `a`. */
export function newSpace(newRows: () => Sql, form: StoreMode = "with Redis") {
  const world = new Simulation(1, setImmediate);
  let rows = newRows();
  const sql = { exec: (...query: Parameters<typeof rows.exec>) => rows.exec(...query) };
  const network = new Network(world);
  const space = new SimulatedSpace(world, network, { sql, form });
  const { clock, random, sleep } = world;
  const context = (deadlineMs = 60_000): LockContext => ({
    space: SPACE,
    callSpace: space.callSpace,
    newId: space.newId,
    countTrips: () => {},
    afterReply: (work) => void work({ callSpace: space.callSpace }),
    attempts: { deadline: deadlineAfter(clock, deadlineMs), clock, random, sleep },
  });
  const take = (
    owner: string,
    { lock = "a", ...more }: Partial<AcquireOptions> & { readonly lock?: string } = {},
    signal = new AbortController().signal,
  ) => {
    const options = { locks: [lock], owner, ttlMs: TTL_MS, waitMs: 0, maxHoldMs: 60_000 };
    return acquire(context(), { ...options, requestId: null, ...more }, signal);
  };
  const granted = async (taken: ReturnType<typeof take>) => {
    const result = await taken;
    if (result.kind !== "granted") throw new Error(result.kind);
    return result;
  };
  const beat = (lease: string, ttlMs = TTL_MS, lock = "a") =>
    extendLease(context(), lock, lease, ttlMs);
  const give = (lease: string, lock = "a") => release(context(), lock, lease);
  const foreign = (does: "set" | "delete") => {
    for (const id of NODES) {
      if (does === "set") space.nodes.get(id)?.setForeign("a", "f", TTL_MS);
      else space.nodes.get(id)?.deleteForeign("a", "f");
    }
  };
  const loseRows = () => {
    rows = newRows();
    space.restart();
  };
  return { world, network, space, context, take, granted, beat, give, foreign, loseRows };
}

export type Space = ReturnType<typeof newSpace>;

/** Runs scenarios, each in a new space with this mode. */
export function createScenarioRunner(newRows: () => Sql, form: StoreMode) {
  return (scenario: (space: Space) => Promise<void>): Promise<void> => {
    const space = newSpace(newRows, form);
    return space.world.run(scenario(space));
  };
}
