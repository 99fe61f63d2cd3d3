/**
 * @module
 * Lets the patterns take turns at their best number of callers, so that the machine's drift affects all their peaks
 * alike. Each turn is a load of its own. Only one task runs at a time, so all patterns share the generator's threads.
 */
import { PEAK_ROUNDS, PEAK_TURN, type SendLoad } from "../../plan/plan.ts";
import { randomStream } from "../../protocol/random.ts";
import { type LoadFailedError, returnIfLoadFailed } from "../generators/generator.ts";
import { type FinishedSession, runSession, type SessionOptions } from "../run-session.ts";
import { getStackPids } from "../sampler/roles.ts";
import { startSampler } from "../sampler/sampler.ts";
import type { ExtraWorker } from "../stack/extra-workers.ts";
import type { Interleaving, Participant } from "./interleave.ts";
import { shuffle } from "./rounds.ts";

type Result = FinishedSession | LoadFailedError;

interface PeakTurns extends Pick<Interleaving, "target" | "seed"> {
  readonly patterns: readonly (Participant & { readonly callers: number })[];
}

interface OpenSession {
  /** Does nothing if the session has failed. */
  takeTurn(kind: "warm-up" | "peak"): Promise<void>;
  /** Lets the session verify its data. */
  finish(): Promise<Result>;
}

/**
 * Returns the result of each pattern, in order. A pattern whose generator fails does not stop the others.
 *
 * @throws whatever ends the run early, such as `RunStoppedError`, once all sessions have ended
 */
export async function takePeakTurns({ target, seed, patterns }: PeakTurns): Promise<Result[]> {
  const workers: ExtraWorker[] = [];
  const sessions: OpenSession[] = [];
  const stack = target.stack();
  let generatorPid: number | null = null;
  const sampler = await startSampler(() => ({
    labPid: process.pid,
    generatorPid,
    stack: stack && getStackPids(stack),
    extraWorkerPids: workers.map(({ workerPid }) => workerPid),
  }));
  const sampling = {
    onStart(pid: number) {
      generatorPid = pid;
    },
    resources: async (startMs: number) => sampler.resources(startMs),
  };
  try {
    for (const { callers, ...participant } of patterns) {
      const worker = await target.startWorker?.();
      if (worker !== undefined) workers.push(worker);
      const own = {
        target: { ...target, url: worker?.url ?? target.url },
        isFreshProcess: worker !== undefined,
      };
      sessions.push(await open({ ...participant, ...own, sampling, sharesProcess: true }, callers));
    }
    // Durable Objects leave memory after ten idle seconds. The first round wakes them, and a fixed order keeps them awake.
    const order = shuffle(sessions, randomStream(seed));
    for (let round = 0; round <= PEAK_ROUNDS; round += 1)
      for (const session of order) await session.takeTurn(round === 0 ? "warm-up" : "peak");
  } finally {
    await sampler.stop();
    for (const session of sessions) await Promise.allSettled([session.finish()]);
    await Promise.allSettled(workers.map((worker) => worker.stop()));
  }
  return Promise.all(sessions.map((session) => session.finish()));
}

/** Resolves once the session has been set up and warmed up, or has failed. */
function open(options: SessionOptions, callers: number): Promise<OpenSession> {
  return new Promise((onOpen, onFatalError) => {
    const waitForTurns = (send: SendLoad) =>
      new Promise<void>((end, fail) => {
        let hasFailed = false;
        onOpen({
          async takeTurn(kind) {
            if (hasFailed) return;
            try {
              await send({ kind, callers, ...PEAK_TURN });
            } catch (error) {
              hasFailed = true;
              fail(error);
              await result;
            }
          },
          finish() {
            end();
            return result;
          },
        });
      });
    const drive = (send: SendLoad) => options.drive(send).then(() => waitForTurns(send));
    const result: Promise<Result> = runSession({ ...options, drive }).catch(returnIfLoadFailed);
    result.then(() => onOpen({ async takeTurn() {}, finish: () => result }), onFatalError);
  });
}
