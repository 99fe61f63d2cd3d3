/** @module Measures how many sets one key takes in each key-value pattern, and what its readers see meanwhile. */
import { createClient, KvError } from "../../shared/client/index.ts";
import type { Kv } from "../../shared/client/patterns/create-kv.ts";
import { sleep } from "../../shared/kernel/time.ts";
import { startOwnStack } from "../runner/stack/own-stack.ts";
import { startFarWorker } from "../scenarios/far-worker.ts";

type Keys = Pick<Kv["items"], "get" | "set">;

const SUBJECTS: Readonly<Record<string, (kv: Kv) => Keys>> = {
  "kv.store": (kv) => kv.store("popular"),
  "kv.ring": (kv) => kv.ring,
  "kv.quorum": (kv) => kv.quorum,
  "kv.shards": (kv) => kv.shards,
  "kv.items": (kv) => kv.items,
};

/** Long enough that distance sets the pace, and not this machine's CPU. */
const ROUND_TRIP_MS = 100;
const ISOLATES = 32;
const WRITERS = 32;
const READERS = 4;
const DURATION_MS = 20_000;
/** The readers continue for this long after the last set has ended. */
const AFTERMATH_MS = 3_000;

interface Context {
  readonly log: (line: string) => void;
  readonly signal: AbortSignal;
}

interface Tally {
  /** Calls that succeeded before the load ended. */
  succeeded: number;
  readonly errorCodes: string[];
}

/** @returns whether every read succeeded */
export async function runPopularKey({ log, signal }: Context): Promise<boolean> {
  await using stack = await startOwnStack(log, signal, { isEmptied: true });
  let failedReads = 0;
  const options = { entry: "service", isolates: ISOLATES, delayMs: ROUND_TRIP_MS } as const;
  await using worker = await startFarWorker(stack.startWorker, options);
  const clients = worker.urls.map((url) => createClient({ url, key: stack.stack().key }));
  for (const [name, keysOf] of Object.entries(SUBJECTS)) {
    const isolates = clients.map(keysOf);
    for (const keys of isolates) await keys.set("warm-up", 0, { signal });
    for (const count of [ISOLATES, 1]) {
      const { sets, reads } = await overload(isolates.slice(0, count), signal);
      const perTrip = (sets.succeeded * ROUND_TRIP_MS) / DURATION_MS;
      const where = count === 1 ? "one isolate" : `${count} isolates`;
      log(`${name}, ${where}: ${perTrip.toFixed(1)} sets per round trip`);
      log(`  sets: ${describe(sets)}; reads: ${describe(reads)}`);
      failedReads += reads.errorCodes.length;
    }
  }
  return failedReads === 0;
}

async function overload(
  isolates: readonly Keys[],
  signal: AbortSignal,
): Promise<{ sets: Tally; reads: Tally }> {
  const key = crypto.randomUUID();
  const callers = (length: number) =>
    Array.from({ length }).flatMap((_, at) => isolates[at % isolates.length] ?? []);
  const writing = keepCalling(callers(WRITERS), sleep(DURATION_MS), (keys) =>
    keys.set(key, Date.now(), { signal }),
  );
  const aftermath = Promise.allSettled([writing]).then(() => sleep(AFTERMATH_MS));
  const reading = keepCalling(callers(READERS), aftermath, (keys) => keys.get(key, { signal }));
  const [sets, reads] = await Promise.all([writing, reading]);
  return { sets, reads };
}

/** Each caller calls again as soon as its last call has ended, until `end` resolves. */
async function keepCalling(
  callers: readonly Keys[],
  end: Promise<void>,
  call: (keys: Keys) => Promise<unknown>,
): Promise<Tally> {
  const tally: Tally = { succeeded: 0, errorCodes: [] };
  let hasEnded = false;
  void end.then(() => {
    hasEnded = true;
  });
  const loop = async (keys: Keys) => {
    while (!hasEnded) {
      try {
        await call(keys);
        if (!hasEnded) tally.succeeded += 1;
      } catch (error) {
        if (!(error instanceof KvError)) throw error;
        tally.errorCodes.push(error.code);
      }
    }
  };
  await Promise.all(callers.map(loop));
  return tally;
}

function describe({ succeeded, errorCodes }: Tally): string {
  const codes = errorCodes.length === 0 ? "" : ` (${[...new Set(errorCodes)].join(", ")})`;
  return `${succeeded} succeeded, ${errorCodes.length} failed${codes}`;
}
