/**
 * @module
 * Runs several actors whose store calls happen one at a time, in an order that the test chooses.
 *
 * An actor is an async function that awaits nothing but `step`. At each step it waits until the test chooses it. Its
 * call then runs to completion, and the actor continues to its next step. The list of choices therefore determines the
 * whole run.
 */
import { assert } from "../../../../shared/kernel/assert.ts";

/**
 * What happens to a call:
 *
 * - `applied`: it works.
 * - `duplicate`: it works, and a second copy arrives at any later time.
 * - `lost`: it fails and never arrives.
 * - `answer_lost`: it arrives, but the caller sees it fail.
 * - `late`: the caller sees it fail, and it arrives at any later time.
 * - `crash`: the caller dies before it.
 */
export type CallOutcome = "applied" | "duplicate" | "lost" | "answer_lost" | "late" | "crash";

export interface Choice {
  readonly actor: string;
  readonly label: string;
  readonly fate: CallOutcome;
}

interface Parked {
  readonly label: string;
  readonly proceed: (fate: CallOutcome) => Promise<void>;
}

export interface ScheduleOptions {
  /** The possible faults of a call. */
  readonly faultsOf: (actor: string, label: string) => readonly CallOutcome[];
  /** Maximum number of faults per run. */
  readonly faultsMax: number;
  /** The error that an actor gets when its call fails. */
  readonly errorOf: (label: string, fate: CallOutcome) => Error;
  /** The part of a result that decides how an actor continues. */
  readonly digest: (result: unknown) => string;
}

/** A late copy arrives as a separate actor. */
const COPY = "~";

const COPIED: ReadonlySet<CallOutcome> = new Set<CallOutcome>(["late", "duplicate"]);
const ANSWERED: ReadonlySet<CallOutcome> = new Set<CallOutcome>(["applied", "duplicate"]);

export type Schedule = ReturnType<typeof createSchedule>;

export function createSchedule({ faultsOf, faultsMax, errorOf, digest }: ScheduleOptions) {
  const parked = new Map<string, Parked>();
  const traces = new Map<string, string[]>();
  let faults = 0;
  let running = 0;
  let onIdle: (() => void) | null = null;
  let time = 0;

  const note = (actor: string, what: string) => {
    const trace = traces.get(actor) ?? [];
    traces.set(actor, trace);
    // After two identical polls, a third only changes the length of the next pause.
    if (trace.at(-1) === what && trace.at(-2) === what) return;
    trace.push(what);
  };
  const halt = () => {
    running -= 1;
    if (running === 0) onIdle?.();
  };

  const step = <Result>(actor: string, label: string, call: () => Promise<Result>) =>
    new Promise<Result>((resolve, reject) => {
      const proceed = async (fate: CallOutcome) => {
        if (fate === "crash") {
          traces.delete(actor);
          return halt();
        }
        const isAnswered = ANSWERED.has(fate);
        if (COPIED.has(fate)) parked.set(`${actor}${COPY}${label}`, copyOf(label, call));
        const result = isAnswered || fate === "answer_lost" ? await call() : undefined;
        note(actor, `${label} ${fate} ${isAnswered ? digest(result) : ""}`);
        if (isAnswered) resolve(result as Result);
        else reject(errorOf(label, fate));
      };
      assert(!parked.has(actor), `${actor} does two things at once`);
      parked.set(actor, { label, proceed });
      halt();
    });

  const copyOf = (label: string, call: () => Promise<unknown>): Parked => ({
    label,
    proceed: async () => {
      await call();
      halt();
    },
  });

  return {
    step,
    /**
     * Starts an actor, which immediately runs to its first step. An actor ends if it throws.
     *
     * @param parent the actor whose results this actor uses, if any
     */
    spawn(actor: string, run: () => Promise<unknown>, parent = actor) {
      running += 1;
      traces.set(actor, [...(traces.get(parent) ?? [])]);
      const end = () => {
        traces.delete(actor);
        halt();
      };
      run().then(end, end);
    },
    now: () => time,
    choices(): Choice[] {
      return [...parked].flatMap(([actor, { label }]) => {
        const fates = actor.includes(COPY) || faults >= faultsMax ? [] : faultsOf(actor, label);
        return (["applied", ...fates] as const).map((fate) => ({ actor, label, fate }));
      });
    },
    /** Lets one actor continue, and resolves when all actors wait again or have ended. */
    async take({ actor, fate }: Choice): Promise<void> {
      const chosen = parked.get(actor);
      assert(chosen !== undefined, `${actor} is not parked`);
      parked.delete(actor);
      time += 1;
      if (fate !== "applied") faults += 1;
      running += 1;
      const idle = new Promise<void>((resolve) => {
        onIdle = resolve;
      });
      await chosen.proceed(fate);
      await idle;
    },
    /** The state of all actors. Given equal stores, two runs with the same position have the same continuations. */
    position: () => JSON.stringify([faults, [...parked.keys()].sort(), [...traces].sort()]),
  };
}
