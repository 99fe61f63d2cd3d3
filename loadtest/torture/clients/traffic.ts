/**
 * @module
 * The clients of a key-value test. Each sends a call, waits for its outcome, pauses briefly and sends the next call.
 * Exhausted keys are replaced and checked in the background.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { seededRandom } from "../../../shared/kernel/seeded-random.ts";
import type { Tally } from "../run-totals.ts";
import { KeyArchive } from "./key-archive.ts";
import { KeyClient, type KeyService } from "./key-client.ts";
import { KeyPool } from "./key-pool.ts";
import type { LiveKey } from "./live-key.ts";
import { RetryingClient } from "./retrying-client.ts";

export interface TrafficSettings {
  /** The same pattern in several isolates of the Worker. Clients are spread over them. */
  readonly services: readonly KeyService[];
  readonly clients: number;
  readonly seed: number;
  /** Prefix of every key name. It is unique to the run, because other runs may use the same stores. */
  readonly keyPrefix: string;
  readonly clock: () => number;
  readonly canExpire: boolean;
  /** How long after its reported expiry a write with an unknown outcome may still take effect. */
  readonly lateMs: number;
  readonly tally: Tally;
  /** Once aborted, clients begin no more calls. */
  readonly stop: AbortSignal;
  /** When this signal aborts, the final reads are no longer retried. */
  readonly giveUp: AbortSignal;
}

/** The longest pause of a client between two calls. */
const THINK_TIME_MS_MAX = 24;
const READ_CONCURRENCY = 4;

/** Resolves after every key has been checked and read back. */
export async function runTraffic(settings: TrafficSettings): Promise<void> {
  const { services, clients, seed, clock, tally, giveUp } = settings;
  const pool = new KeyPool(settings);
  // These reads must be linearizable, not only consistent for one client.
  const service = { ...(services[0] as KeyService), hasSessions: false };
  const client = new KeyClient(service, READ_CONCURRENCY);
  const reader = new RetryingClient({
    name: "reader",
    client,
    random: seededRandom(seed),
    clock,
    tally,
  });
  const archive = new KeyArchive({ reader, clock, tally, giveUp });
  const numbers = Array.from({ length: clients }, (_, index) => index + 1);
  await Promise.all(numbers.map((number) => runClient(settings, { number, pool, archive })));
  for (const key of pool.close()) archive.take(key);
  await archive.settled();
  await archive.readBack(READ_CONCURRENCY);
  await client.close();
}

interface ClientContext {
  readonly number: number;
  readonly pool: KeyPool;
  readonly archive: KeyArchive;
}

async function runClient(
  { services, seed, clock, tally, stop }: TrafficSettings,
  { number, pool, archive }: ClientContext,
): Promise<void> {
  const random = seededRandom(seed * 1_000 + number);
  const client = new KeyClient(services[number % services.length] as KeyService);
  const caller = new RetryingClient({ name: `client ${number}`, client, random, clock, tally });
  for (let turn = 1; !stop.aborted; turn += 1) {
    const key: LiveKey = pool.pick(random);
    await caller.call(key, key.draw(random, `${number}.${turn}`));
    if (pool.hasDone(key)) archive.take(key);
    await sleep(THINK_TIME_MS_MAX * random());
  }
  await client.close();
}
