/**
 * @module
 * Runs one torture test. Clients call a pattern while faults are injected, until the time is up or a violation is
 * found. Then every key is checked and read once more.
 */
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { CommandError } from "../../local/command-support/command-error.ts";
import type { StackFile } from "../../local/stack/stack-file.ts";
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
class PatternError extends CommandError {
  override readonly name = "PatternError";
}

const PROGRESS_INTERVAL_MS = 1_000;
const READY_TIMEOUT_MS = 60_000;
const READY_POLL_MS = 200;
/** The time allowed for the final reads after the last fault, which is longer than any pattern may need to recover. */
const FINAL_READS_TIMEOUT_MS = 60_000;

export async function runTorture(settings: TortureSettings): Promise<TortureRun> {
  const { pattern, seed, clients, stack, signal, progress } = settings;
  const { isolates, key: apiKey } = stack();
  const { hasSessions, hasLocks, canExpire } = getProfile(pattern);
  const services = isolates.map((url): KeyService => ({ url, apiKey, pattern, hasSessions }));
  const keyPrefix = `${seed}-${Date.now().toString(36)}`;
  if (!hasLocks) for (const service of services) await waitUntilServing(service, keyPrefix, signal);

  const startedAt = performance.now();
  const clock = () => performance.now() - startedAt;
  const tally = new Tally(clock());
  const faults = new FaultLog(tally.availability, clock);
  const run = () => ({ settings, durationMs: clock(), tally, faults });
  const endController = new AbortController();
  const giveUp = new AbortController();
  const stop = AbortSignal.any([signal, endController.signal]);
  const timer = setInterval(() => {
    progress?.(run());
    if (tally.isWrong) endController.abort();
  }, PROGRESS_INTERVAL_MS);
  const nemesis = runNemesis({
    ...settings,
    clock,
    stop,
    log: faults,
    rounds: faultRounds(settings),
    hasRecovered: () => hasRecovered(stack(), pattern),
  }).finally(() => endController.abort());
  const clientSettings = { clients, seed, clock, tally, stop };
  const shutdownSettings = { giveUp: AbortSignal.any([signal, giveUp.signal]) };
  const keySettings = { keyPrefix, canExpire, lateMs: settings.clockSkewMs };
  const spaces = services.map(({ url }) => ({ url, apiKey, space: keyPrefix }));
  const traffic = (
    hasLocks
      ? runLockTraffic({ ...clientSettings, ...shutdownSettings, services: spaces })
      : runTraffic({ ...clientSettings, ...shutdownSettings, ...keySettings, services })
  ).finally(() => endController.abort());
  if (!stop.aborted) await once(stop, "abort");
  faults.close();
  const finalReadsTimer = setTimeout(() => giveUp.abort(), FINAL_READS_TIMEOUT_MS);
  const results = await Promise.allSettled([nemesis, traffic]);
  clearInterval(timer);
  clearTimeout(finalReadsTimer);
  for (const one of results) if (one.status === "rejected") throw one.reason;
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
  const untilMs = performance.now() + READY_TIMEOUT_MS;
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
