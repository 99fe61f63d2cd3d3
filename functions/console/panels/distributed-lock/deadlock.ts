/**
 * @module
 * Two workers each hold what the other needs. The service rejects the request that would deadlock them. If each
 * requests both locks at once, there is no deadlock.
 */
import { signal } from "@preact/signals";
import type { DemoContext } from "../../demo-runtime/demo-context.ts";
import { InvariantCheck } from "../../demo-runtime/invariant-check.ts";
import { unwrap } from "../../view/unwrap.ts";
import { createLock, SPACE } from "./locks.ts";

/** A worker's relation to one of the two locks. */
export type LockRelation =
  `${"eva" | "fin"} ${"has" | "wants" | "cannot get"} the ${"pen" | "paper"}`;

const OPTIONS = { ttlMs: 30_000, waitMs: 10_000 };
/** A pause that gives the user time to read. */
const READING_PAUSE_MS = 1_200;
const EACH_HOLDS_ONE: readonly LockRelation[] = ["eva has the pen", "fin has the paper"];
const EVA_WAITS: readonly LockRelation[] = [...EACH_HOLDS_ONE, "eva wants the paper"];
const EVA_HOLDS_BOTH: readonly LockRelation[] = ["eva has the pen", "eva has the paper"];

export function createDeadlockScenario(context: DemoContext) {
  const [pen, paper] = [createLock(context, "pen"), createLock(context, "paper")];
  /** The current step, or null while this scenario is not playing. */
  const shown = signal<{
    readonly ties: readonly LockRelation[];
    readonly description: string;
  } | null>(null);
  const refused = new InvariantCheck();
  const show = (readings: number, ties: readonly LockRelation[], description: string) => {
    shown.value = { ties, description };
    return context.pause(readings * READING_PAUSE_MS);
  };
  /**
   * Waits until the request is queued. Throws if the request fails first, as when the page was hidden for several
   * seconds.
   */
  const untilQueued = async (request: Promise<unknown>) => {
    request.catch(() => undefined);
    while (!(await paper.state())?.waiting) await Promise.race([context.pause(100), request]);
  };
  const acquireBoth = (worker: string) => {
    const body = { locks: [pen.name, paper.name], owner: pen.ownerOf(worker), ...OPTIONS };
    const path = { space: SPACE };
    return unwrap(context.kv.request("POST /distributed-lock/{space}/acquire", { path, body }));
  };

  const cause = async () => {
    const evasPen = await unwrap(pen.acquire("eva", OPTIONS));
    const finsPaper = await unwrap(paper.acquire("fin", OPTIONS));
    await show(
      1,
      EACH_HOLDS_ONE,
      "Two workers need a pen and paper. eva has the pen, fin has the paper.",
    );
    const evasPaper = unwrap(paper.acquire("eva", OPTIONS));
    await untilQueued(evasPaper);
    await show(1, EVA_WAITS, "eva waits for the paper, which fin has.");
    const { error } = await pen.acquire("fin", OPTIONS);
    refused.check(error?.code === "deadlock");
    const description =
      "fin asks for the pen: **rejected immediately**. Otherwise both would wait forever.";
    await show(3, [...EVA_WAITS, "fin cannot get the pen"], description);
    await paper.release(finsPaper.lease);
    const { lease } = await evasPaper;
    await show(2, EVA_HOLDS_BOTH, "fin has put the paper back. eva has both and can continue.");
    await Promise.all([paper.release(lease), pen.release(evasPen.lease)]);
  };
  const avoid = async () => {
    const evasGrant = await acquireBoth("eva");
    await show(2, EVA_HOLDS_BOTH, "eva asked for pen and paper in one request and got both.");
    const request = acquireBoth("fin");
    await untilQueued(request);
    const description =
      "fin asks for both too, and **waits without holding either**: there is no deadlock.";
    await show(3, [...EVA_HOLDS_BOTH, "fin wants the pen", "fin wants the paper"], description);
    // One release frees all locks of the request.
    await pen.release(evasGrant.lease);
    const finsGrant = await request;
    const ties = ["fin has the pen", "fin has the paper"] as const;
    await show(2, ties, "eva is done, and fin gets both at once.");
    await pen.release(finsGrant.lease);
  };
  const play = (act: () => Promise<void>) => () => {
    shown.value = { ties: [], description: "Two workers need a pen and paper." };
    return act().finally(() => (shown.value = null));
  };
  return { shown, refused, cause: play(cause), avoid: play(avoid) };
}
