/**
 * @module
 * Checks shared updates for linearizability. Callers in competing isolates throw, stall, abort and vanish, while writes
 * fail and lose their responses. Set `SEEDS` for more runs.
 */
import { afterEach, describe, it, vi } from "vitest";
import { findDetectingSeed, RUNS } from "../../../../../../local/testing/bug-detection-rate.ts";
import { runSeed } from "../../../../../../local/testing/runner/run-seed.ts";
import { History } from "../../../../../histories/history.ts";
import { checkLinearizable } from "../../../../../histories/linearizability.ts";
import type { Model } from "../../../../../histories/model.ts";
import { asRecord } from "../../../../../kernel/as-record.ts";
import { WriteInDoubt } from "../../../../call/write-in-doubt.ts";
import { Round } from "../round.ts";
import { CONFLICT, outOfSubrequests, SimulatedKey, UNKNOWN } from "./fixture.ts";

const CALLERS = 30;
const UNAVAILABLE = { status: 503, outcome: "not_applied" };

/** Each call appends its id to a list, or throws. Either way, its result is the list that it saw. */
interface Call {
  readonly id: string;
  readonly throws: boolean;
}

/** The list only grows, so every state must be a prefix of the final one. That keeps the search short. */
const listModel = (final: readonly string[]): Model<number, Call, string[]> => ({
  initial: 0,
  key: String,
  step(length, { id, throws }, seen) {
    if (seen && seen.join() !== final.slice(0, length).join()) return [];
    if (throws) return [length];
    return final[length] === id ? [length + 1] : [];
  },
  trace: ({ id, throws }, seen) => ({
    shows: seen ? [seen.at(-1) ?? ""] : [],
    leaves: throws ? [] : [id],
  }),
});

async function simulate(seed: number) {
  const key = new SimulatedKey<string[]>(seed);
  const { world } = key;
  const history = new History<Call, string[]>(world.clock);
  const events = new Set<string>();
  const isolates = world.between(1, 3);
  const throwRate = world.pick([0.1, 0.5, 0.9]);
  const faultRate = world.pick([0.05, 0.3]);
  const spanMs = world.pick([200, 1_500]);
  key.oneWayMs = () => (world.chance(0.02) ? world.between(500, 3_000) : world.between(5, 60));
  world.after(world.between(0, spanMs), () => {
    key.computedMs = world.pick([0, 0, 800, 12_000]);
  });

  /** A write from right beside the store, which makes the reads in flight stale. */
  function appendAtOnce(id: string) {
    const list = key.value ?? [];
    key.set([...list, id]);
    history.begin(id, "key", { id, throws: false }).ended(list);
  }

  async function call(id: string, vanish: () => void) {
    await world.sleep(world.between(0, spanMs));
    if (world.chance(0.1)) world.after(world.between(0, 50), () => appendAtOnce(`near ${id}`));
    const throws = world.chance(throwRate);
    const changeMs = world.chance(0.1) ? world.pick([20, 300, 900, 2_600]) : 0;
    const stop = new AbortController();
    let hasVanished = false;
    const endRequest = () => {
      hasVanished = true;
      vanish();
    };
    if (world.chance(0.1)) world.after(world.between(0, 400), endRequest);
    if (world.chance(0.1)) world.after(world.between(0, 400), () => stop.abort("aborted"));
    const change = async (list: string[] | null) => {
      if (changeMs > 0) await world.sleep(changeMs);
      if (throws) throw list ?? [];
      return [...(list ?? []), id];
    };
    const onWrite = (apply: () => void) => {
      if (world.chance(faultRate)) endRequest();
      if (world.chance(faultRate)) throw world.pick([UNAVAILABLE, UNKNOWN]);
      if (world.chance(faultRate)) throw outOfSubrequests(world.pick(["not_applied", "unknown"]));
      apply();
      if (world.chance(0.2)) throw world.pick([UNKNOWN, outOfSubrequests("unknown")]);
    };
    const pending = history.begin(id, "key", { id, throws });
    try {
      const list = await key.update(change, {
        isolate: world.between(1, isolates),
        sharing: world.chance(0.1) ? null : [],
        waitMsMax: world.chance(0.1) ? 200 : 10_000,
        signal: stop.signal,
        hasVanished: () => hasVanished,
        onWrite,
      });
      pending.ended((list as string[]).slice(0, -1));
    } catch (error) {
      const { code, outcome } = asRecord(error);
      const isOwnAbort = error === "aborted" && stop.signal.aborted;
      if (Array.isArray(error)) pending.ended(error);
      else if (outcome === "not_applied") pending.notApplied();
      else if (outcome === "unknown" || isOwnAbort) pending.unknown();
      else throw error;
      events.add(Array.isArray(error) ? "threw" : String(code ?? outcome ?? error));
    }
  }

  const untilEndedOrVanished = (_: unknown, id: number) =>
    new Promise<void>((resolve, reject) => void call(`${id}`, resolve).then(resolve, reject));
  await world.run(Promise.all(Array.from({ length: CALLERS }, untilEndedOrVanished)));
  await world.run(world.sleep(10_000));
  const final = key.value ?? [];
  history.begin("last", "key", { id: "last", throws: true }).ended(final);
  // The final list shows whether a call without a result took effect, and what it saw.
  const operations = history.operations().flatMap((operation) => {
    if (operation.ended) return [operation];
    const position = final.indexOf(operation.call.id);
    const ended = { at: world.clock(), answer: final.slice(0, position) };
    return position < 0 ? [] : [{ ...operation, ended }];
  });
  if (final.filter((id) => !id.startsWith("near")).length > key.counts.writes) events.add("shared");
  return { events, ...checkLinearizable(listModel(final), operations, { stepsMax: 1_000_000 }) };
}

const { beginWrite, endChange, fail } = Round.prototype;

const BUGS: Readonly<Record<string, () => unknown>> = {
  "a caller trusts a read that began before its call": () =>
    vi.spyOn(Round.prototype, "beganAfter").mockReturnValue(true),
  "an error is thrown before the draft is stored": () =>
    vi.spyOn(Round.prototype, "endChange").mockImplementation(function (
      this: Round,
      caller,
      result,
      nowMs,
    ) {
      endChange.call(this, caller, result, nowMs);
      if ("error" in result) caller.result = result;
    }),
  "a round is repeated after an unknown outcome": () =>
    vi.spyOn(Round.prototype, "fail").mockImplementation(function (this: Round, error) {
      return fail.call(this, error === UNKNOWN ? CONFLICT : error);
    }),
  "a write is resent with a new idempotency key": () =>
    vi.spyOn(Round.prototype, "beginWrite").mockImplementation(function (
      this: Round,
      caller,
      nowMs,
    ) {
      return { ...beginWrite.call(this, caller, nowMs), writeInDoubt: new WriteInDoubt() };
    }),
};

describe("simulated updates of one key", { timeout: 60_000 + 500 * RUNS }, () => {
  afterEach(() => void vi.restoreAllMocks());

  it("are linearizable, and every live caller gets a result", async ({ expect }) => {
    const reached = new Set<string>();
    for (let seed = 1; seed <= RUNS; seed += 1) {
      const { events, ...verdict } = await runSeed(() => simulate(seed));
      expect(verdict, `seed ${seed}`).toEqual({ kind: "linearizable" });
      for (const event of events) reached.add(event);
    }
    expect(reached).toEqual(
      new Set(["shared", "threw", "aborted", "not_applied", "unknown", "no_answer", "subrequests"]),
    );
  });

  it.for(Object.entries(BUGS))("reveal the planted bug: %s", async ([name, plant], { expect }) => {
    plant();
    const first = await findDetectingSeed(name, async (seed) => {
      vi.clearAllMocks();
      return (await simulate(seed)).kind === "violation";
    });
    expect(first).not.toBeNull();
  });
});
