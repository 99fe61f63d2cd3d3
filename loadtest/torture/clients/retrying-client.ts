/**
 * @module
 * A client that retries a write under one `Idempotency-Key` until its outcome is known. It sometimes replays a
 * completed write, and checks that the response is the same.
 */
import { setTimeout as sleep } from "node:timers/promises";
import type { KeyValueCall, KeyValueResult } from "../../../shared/histories/register-model.ts";
import type { Random } from "../../../shared/kernel/time.ts";
import { formatCall, formatResponse } from "../format-calls.ts";
import type { Tally } from "../run-totals.ts";
import {
  buildRequest,
  type CallOptions,
  type CallOutcome,
  combineOutcomes,
  interpretResponse,
  type KeyResponse,
} from "./http-mapping.ts";
import type { KeyClient } from "./key-client.ts";
import type { LiveKey } from "./live-key.ts";

export interface RetryingClientSettings {
  readonly name: string;
  readonly client: KeyClient;
  readonly random: Random;
  readonly clock: () => number;
  readonly tally: Tally;
}

const DEADLINES_MS = [700, 1_000, 1_000, 2_000] as const;
const DEADLINE_MS_DEFAULT = 1_000;
const IDEMPOTENT_SHARE = 0.4;
/** The fraction of reads that are session reads, if the pattern supports them. */
const SESSION_READ_SHARE = 0.6;
const REPLAY_SHARE = 0.3;
/** Attempts of one write under one `Idempotency-Key`. */
const ATTEMPTS_MAX = 4;
const RETRY_PAUSE_MS = 100;

export class RetryingClient {
  readonly #settings: RetryingClientSettings;
  #callCount = 0;

  constructor(settings: RetryingClientSettings) {
    this.#settings = settings;
  }

  async call(key: LiveKey, call: KeyValueCall): Promise<CallOutcome> {
    const { name, clock, tally } = this.#settings;
    const options = this.#pickOptions(key, call);
    const startedAt = clock();
    const settle = options.isSessionRead ? key.beginSessionRead(name) : key.begin(name, call);
    const attempts: CallOutcome[] = [];
    do {
      if (attempts.length > 0) await sleep(RETRY_PAUSE_MS);
      attempts.push(await this.#send(key, call, options));
    } while (options.idempotencyKey !== null && shouldRetry(attempts));
    const outcome = combineOutcomes(attempts);
    settle(outcome);
    tally.settled({ key, call, startedAt, endedAt: clock(), meaning: outcome });
    if (options.idempotencyKey !== null && outcome.kind === "answered") {
      await this.#replay(key, call, { options, answer: outcome.answer });
    }
    return outcome;
  }

  #pickOptions(key: LiveKey, call: KeyValueCall): CallOptions {
    const { name, client, random } = this.#settings;
    this.#callCount += 1;
    const isIdempotent = call.kind !== "read" && key.use !== "plain" && random() < IDEMPOTENT_SHARE;
    const { hasSessions } = client;
    return {
      isSessionRead:
        hasSessions && call.kind === "read" && key.use === "plain" && random() < SESSION_READ_SHARE,
      deadlineMs: DEADLINES_MS[Math.floor(random() * DEADLINES_MS.length)] ?? DEADLINE_MS_DEFAULT,
      idempotencyKey: isIdempotent ? `${name}.${this.#callCount}`.replaceAll(" ", "-") : null,
    };
  }

  async #send(key: LiveKey, call: KeyValueCall, options: CallOptions): Promise<CallOutcome> {
    const { client } = this.#settings;
    const delivery = await client.send(key.name, buildRequest(call, options), options.deadlineMs);
    if (delivery === "lost") return { kind: "unknown", code: "no_reply", isSettled: false };
    if (delivery === "not sent") return { kind: "not applied", code: "no_connection" };
    return interpretResponse(call, delivery satisfies KeyResponse);
  }

  async #replay(
    key: LiveKey,
    call: KeyValueCall,
    { options, answer }: { readonly options: CallOptions; readonly answer: KeyValueResult },
  ): Promise<void> {
    const { random, tally } = this.#settings;
    if (random() >= REPLAY_SHARE) return;
    const replayed = await this.#send(key, call, options);
    if (replayed.kind === "breach") {
      tally.breach(`${formatCall(call)} on key ${key.name}, sent again: ${replayed.detail}`);
    }
    if (replayed.kind !== "answered") return;
    const [first, second] = [formatResponse(answer), formatResponse(replayed.answer)];
    if (first === second) return;
    tally.breach(
      `${formatCall(call)} on key ${key.name}, retried with the same Idempotency-Key: first response "${first}", second response "${second}"`,
    );
  }
}

function shouldRetry(attempts: readonly CallOutcome[]): boolean {
  const last = attempts.at(-1);
  return (
    attempts.length < ATTEMPTS_MAX &&
    (last?.kind === "unknown" || last?.kind === "not applied") &&
    attempts.some(({ kind }) => kind === "unknown")
  );
}
