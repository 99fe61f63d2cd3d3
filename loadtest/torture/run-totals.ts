/** @module The results of a run so far: counts, the first violations, and the longest waits of writes. */
import type { KeyValueCall } from "../../shared/histories/register-model.ts";
import { Availability } from "./checks/availability.ts";
import type { KeyCheckResult, KeyViolation } from "./checks/check-key.ts";
import type { CallOutcome } from "./clients/http-mapping.ts";
import type { LiveKey } from "./clients/live-key.ts";

export interface SettledCall {
  readonly key: Pick<LiveKey, "name" | "use">;
  readonly call: KeyValueCall;
  readonly startedAt: number;
  readonly endedAt: number;
  readonly meaning: CallOutcome;
}

/** Maximum number of contract violations that the report shows. All of them are counted. */
const REPORTED_BREACHES_MAX = 10;

export class Tally {
  readonly availability: Availability;
  /** Counts by call and outcome: `write done`, `write unknown: ambiguous`. */
  readonly calls = new Map<string, number>();
  readonly breaches: string[] = [];
  readonly violations: KeyViolation[] = [];
  /** Keys that had lost an acknowledged write when they were read at the end of the run. */
  readonly lost: KeyViolation[] = [];
  breachCount = 0;
  callCount = 0;
  keysChecked = 0;
  callsJudged = 0;
  keysUndecided = 0;
  keysReadBack = 0;
  /** Keys that could not be read after the last fault, despite repeated attempts. */
  keysUnread = 0;

  constructor(beganAt: number) {
    this.availability = new Availability(beganAt);
  }

  settled({ key, call, startedAt, endedAt, meaning }: SettledCall): void {
    const outcome =
      "code" in meaning ? `${meaning.kind}: ${meaning.code}` : describeOutcome(meaning);
    const name = `${call.kind} ${outcome}`;
    this.calls.set(name, (this.calls.get(name) ?? 0) + 1);
    this.callCount += 1;
    if (meaning.kind === "breach") this.breach(`${call.kind} of ${key.name}: ${meaning.detail}`);
    if (call.kind !== "write" || outcome === "refused") return;
    this.availability.settled({
      // A slow key gets few writes, so the gaps between them do not measure availability.
      key: key.use === "slow" ? null : key.name,
      startedAt,
      endedAt,
      isAcknowledged: meaning.kind === "answered",
    });
  }

  breach(detail: string): void {
    this.breachCount += 1;
    if (this.breaches.length < REPORTED_BREACHES_MAX) this.breaches.push(detail);
  }

  judged(result: KeyCheckResult, calls: number): void {
    this.keysChecked += 1;
    this.callsJudged += calls;
    if (result.kind === "undecided") this.keysUndecided += 1;
    if (result.kind === "violation") this.violations.push(result);
  }

  /** Records the check result of a key that was read once more at the end of the run. */
  readBack(result: KeyCheckResult): void {
    this.keysReadBack += 1;
    if (result.kind === "undecided") this.keysUndecided += 1;
    if (result.kind === "violation") this.lost.push(result);
  }

  get isWrong(): boolean {
    return this.violations.length + this.lost.length > 0 || this.breachCount > 0;
  }
}

function describeOutcome(meaning: Exclude<CallOutcome, { readonly code: string }>): string {
  return meaning.kind === "answered" ? meaning.answer.kind : meaning.kind;
}
