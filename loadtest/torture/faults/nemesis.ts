/**
 * @module
 * Causes faults on a local stack through its control endpoint. After each round of faults it waits until the pattern has
 * recovered, and then a quiet time longer. Every fault that began is also ended.
 */
import { setTimeout as sleep } from "node:timers/promises";
import type { StackFile } from "../../../local/stack-file.ts";
import { type ControlCall, controlStack } from "../../runner/stack/control-stack.ts";
import type { FaultLog } from "./fault-log.ts";
import { FAULTS, type PlannedFault } from "./schedule.ts";

export interface NemesisSettings {
  readonly rounds: Iterable<readonly PlannedFault[]>;
  readonly seed: number;
  /** No round begins after this time. */
  readonly durationMs: number;
  /** Time without faults before each round. */
  readonly quietMs: number;
  /** Wait for the recovery of the pattern only before a round that deletes data. */
  readonly isRelentless: boolean;
  readonly pattern: string;
  readonly stack: () => StackFile;
  /** Whether the pattern could survive another lost node. */
  readonly isWhole: () => Promise<boolean>;
  readonly clock: () => number;
  readonly stop: AbortSignal;
  readonly log: FaultLog;
}

const MEND_WITHIN_MS = 90_000;
const MEND_POLL_MS = 250;

/**
 * Resolves when the time is over, or if the pattern does not recover in time. Stopping it ends all current faults at once.
 */
export async function runNemesis(settings: NemesisSettings): Promise<void> {
  const { rounds, durationMs, quietMs, isRelentless, clock, stop } = settings;
  for (const round of rounds) {
    await until(Math.min(clock() + quietMs, durationMs), settings);
    const isLoss = round.some(({ kind }) => kind === "empty");
    if (isRelentless && isLoss && !(await mends(settings))) return;
    if (stop.aborted || clock() >= durationMs) break;
    const faults = round.map((fault) => carryOut(fault, settings));
    for (const one of await Promise.allSettled(faults)) {
      if (one.status === "rejected") throw one.reason;
    }
    if (!isRelentless && !(await mends(settings))) return;
  }
  await until(durationMs, settings);
}

async function carryOut(fault: PlannedFault, settings: NemesisSettings): Promise<void> {
  const { clock, stack, seed, log } = settings;
  const { begin, end } = FAULTS[fault.kind];
  log.began(fault);
  const call = begin(fault.target, seed + fault.round);
  if (call.isForPattern) await operate(settings, call);
  const reply = call.isForPattern ? {} : await controlStack(stack(), call);
  await until(clock() + fault.lastsMs, settings);
  if (end !== undefined) await controlStack(stack(), end(fault.target));
  else if (call.path === "/faults") {
    await controlStack(stack(), { method: "DELETE", path: `/faults/${reply["id"]}` });
  }
  log.ended(fault);
}

async function mends({ isWhole, clock, stop, log }: NemesisSettings): Promise<boolean> {
  const untilMs = clock() + MEND_WITHIN_MS;
  while (!stop.aborted && clock() < untilMs) {
    if (await isWhole()) {
      log.mended();
      return true;
    }
    await sleep(MEND_POLL_MS);
  }
  if (!stop.aborted) log.gaveUp();
  return false;
}

async function until(at: number, { clock, stop }: NemesisSettings): Promise<void> {
  await sleep(Math.max(0, at - clock()), undefined, { signal: stop }).catch(() => undefined);
}

/** Calls the pattern as an operator would. A refusal is fine, such as of a second migration while one is running. */
async function operate({ stack, pattern }: NemesisSettings, call: ControlCall): Promise<void> {
  const { url, key } = stack();
  const { method = "POST", path, body = {} } = call;
  await fetch(`${url}/${pattern}${path}`, {
    method,
    headers: { authorization: `Bearer ${key}`, "content-type": "application/json" },
    ...(method === "DELETE" ? {} : { body: JSON.stringify(body) }),
    signal: AbortSignal.timeout(OPERATED_WITHIN_MS),
  }).catch(() => undefined);
}

const OPERATED_WITHIN_MS = 5_000;
