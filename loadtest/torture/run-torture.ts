/**
 * @module
 * Runs one torture test. Clients call a pattern while faults are injected, until the time is up or a violation is
 * found. Then every key is checked and read once more.
 */
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import type { StackFile } from "../../local/stack-file.ts";
import { buildRequest, interpretResponse } from "./clients/http-mapping.ts";
import { KeyClient, type KeyService } from "./clients/key-client.ts";
import { runLockTraffic } from "./clients/lock-traffic.ts";
import { runTraffic } from "./clients/traffic.ts";
import { FaultLog } from "./faults/fault-log.ts";
import { runNemesis } from "./faults/nemesis.ts";
import { faultRounds, type ScheduleSettings } from "./faults/schedule.ts";
import { Tally } from "./run-totals.ts";
import { getProfile, hasRecovered, KNOWN_PATTERNS } from "./testable-patterns.ts";

export interface TortureSettings extends ScheduleSettings {
  readonly pattern: string;
  readonly durationMs: number;
  /** Time without faults before each fault, after the pattern has recovered from the last one. */
  readonly quietMs: number;
  /** If true, the next fault starts without waiting for the pattern to recover, unless that fault deletes data. */
  readonly isRelentless: boolean;
  readonly clients: number;
  /** Number of isolates of the Worker. */
  readonly isolates: number;
  /** How far the clocks of the isolates differ from that of the stores. */
  readonly clockSkewMs: number;
  /** Reads the current state of the stack, because a restarted process may have a new address. */
  readonly stack: () => StackFile;
  readonly signal: AbortSignal;
  /** Called every second. */
  readonly progress?: (run: TortureRun) => void;
}

export interface TortureRun {
  readonly settings: TortureSettings;
  readonly durationMs: number;
  readonly tally: Tally;
  readonly faults: FaultLog;
}

/** The pattern does not serve keys on this stack. The message contains its response. */
export class PatternError extends Error {
  override readonly name = "PatternError";
}

const PROGRESS_EVERY_MS = 1_000;
const READY_WITHIN_MS = 60_000;
const READY_POLL_MS = 200;
/** The time allowed for the final reads after the last fault, which is longer than any pattern may need to recover. */
const READ_WITHIN_MS = 60_000;

export async function runTorture(settings: TortureSettings): Promise<TortureRun> {
  const { pattern, seed, clients, stack, signal, progress } = settings;
  const { isolates, key: apiKey } = stack();
  const { readQuery, hasSessions, hasLocks, canExpire } = getProfile(pattern);
  const services = isolates.map(
    (url): KeyService => ({ url, apiKey, pattern, readQuery, hasSessions }),
  );
  const keyPrefix = `${seed}-${Date.now().toString(36)}`;
  if (!hasLocks) for (const service of services) await waitUntilServing(service, keyPrefix, signal);

  const startedAt = performance.now();
  const clock = () => performance.now() - startedAt;
  const tally = new Tally(clock());
  const faults = new FaultLog(tally.availability, clock);
  const run = () => ({ settings, durationMs: clock(), tally, faults });
  const over = new AbortController();
  const giveUp = new AbortController();
  const stop = AbortSignal.any([signal, over.signal]);
  const timer = setInterval(() => {
    progress?.(run());
    if (tally.isWrong) over.abort();
  }, PROGRESS_EVERY_MS);
  const nemesis = runNemesis({
    ...settings,
    clock,
    stop,
    log: faults,
    rounds: faultRounds(settings),
    isWhole: () => hasRecovered(stack(), pattern),
  }).finally(() => over.abort());
  const calling = { clients, seed, clock, tally, stop };
  const leaving = { giveUp: AbortSignal.any([signal, giveUp.signal]) };
  const keys = { keyPrefix, canExpire, lateMs: settings.clockSkewMs };
  const spaces = services.map(({ url }) => ({ url, apiKey, space: keyPrefix }));
  const traffic = (
    hasLocks
      ? runLockTraffic({ ...calling, ...leaving, services: spaces })
      : runTraffic({ ...calling, ...leaving, ...keys, services })
  ).finally(() => over.abort());
  if (!stop.aborted) await once(stop, "abort");
  faults.close();
  const lastReads = setTimeout(() => giveUp.abort(), READ_WITHIN_MS);
  const done = await Promise.allSettled([nemesis, traffic]);
  clearInterval(timer);
  clearTimeout(lastReads);
  for (const one of done) if (one.status === "rejected") throw one.reason;
  return run();
}

/** Waits until a read succeeds, because the pattern may have to initialize first. */
async function waitUntilServing(
  service: KeyService,
  key: string,
  signal: AbortSignal,
): Promise<void> {
  const client = new KeyClient(service);
  const call = { kind: "read" } as const;
  const deadlineMs = 2_000;
  const untilMs = performance.now() + READY_WITHIN_MS;
  try {
    for (;;) {
      const response = await client.send(
        key,
        buildRequest(call, { deadlineMs, idempotencyKey: null }),
        deadlineMs,
      );
      const outcome = typeof response === "string" ? response : interpretResponse(call, response);
      if (typeof outcome !== "string" && outcome.kind === "answered") return;
      const isFatal = typeof outcome !== "string" && outcome.kind === "breach";
      if (isFatal || signal.aborted || performance.now() > untilMs) {
        throw new PatternError(
          `"${service.pattern}" failed to read a key on this stack: ${JSON.stringify(outcome)}. Choose one of these patterns: ${KNOWN_PATTERNS.join(", ")}.`,
        );
      }
      await sleep(READY_POLL_MS);
    }
  } finally {
    await client.close();
  }
}
