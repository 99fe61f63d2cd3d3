/**
 * @module
 * Records that a receiver has asked for no requests, either temporarily (`Retry-After`) or permanently (410 Gone). The
 * pause is persisted, so it survives a restart. It ends early when the webhook's `url` or `revision` changes.
 */
import { shortHash } from "../../../shared/kernel/encoding/short-hash.ts";
import { warnOnce } from "../../../shared/kernel/warnings.ts";
import type { ConsumerDefinition } from "./registry.ts";
import { GONE_ADVICE } from "./webhook.ts";

const KEY = "paused";

interface StoredPause {
  /** A hash, because the URL may contain a token. */
  readonly endpoint: string;
  readonly untilMs: number;
}

export class WebhookPause {
  readonly #kv: SyncKvStorage;

  constructor(kv: SyncKvStorage) {
    this.#kv = kv;
  }

  /**
   * Returns the end of the pause: a past time if there is none, or Infinity if the webhook is disabled, which is also
   * logged.
   */
  untilMs(declared: ConsumerDefinition): number {
    if ("handle" in declared) return 0;
    const stored = this.#kv.get<StoredPause>(KEY);
    if (stored === undefined || stored.endpoint !== hashEndpoint(declared)) return 0;
    if (stored.untilMs === Infinity)
      warnOnce(`${declared.topic}.${declared.group}: ${GONE_ADVICE}`);
    return stored.untilMs;
  }

  /** Starts or extends a pause, but never shortens one. */
  set(declared: ConsumerDefinition, untilMs: number): void {
    if ("handle" in declared || untilMs <= this.untilMs(declared)) return;
    this.#kv.put<StoredPause>(KEY, { endpoint: hashEndpoint(declared), untilMs });
  }
}

function hashEndpoint({
  url,
  revision,
}: {
  readonly url: string;
  readonly revision: number;
}): string {
  return shortHash(`${revision} ${url}`);
}
