/**
 * @module
 * Locks under load: each virtual user acquires a lock, shows its fencing token to a resource, and releases the lock.
 *
 * In the history a grant is a write of its fencing token, and an accepted check a read. So a holder that is accepted after
 * another client got the lock appears as a stale read, and a fencing token that does not rise as a write of an old version.
 */
import exec from "k6/execution";
import { lockCalls } from "../../local/testing/plain-requests.ts";
import type { JourneyMeta } from "../protocol/journey-meta.ts";
import { unit } from "../protocol/random.ts";
import { zipf } from "../protocol/zipf.ts";
import type { Client } from "./lib/client.ts";
import { finding, judged, observed, range, wrongStatus } from "./lib/expect.ts";
import { defineJourney, type Run } from "./lib/journey.ts";

export const meta = {
  pattern: "distributed-lock",
  workload:
    "acquire a lock without waiting, check its fencing token, release it; 400 locks in 8 spaces chosen by Zipf 0.99, so some are requested while they are held",
  verifies:
    "no lock has two holders at a time, each fencing token is higher than the one before, and after the load every lock is free",
  consistency: "linearizable",
  operations: [
    { id: "acquire", label: "Acquire", kind: "write", share: 0.4, storeCommands: 18 },
    { id: "check", label: "Check the fencing token", kind: "read", share: 0.3, storeCommands: 0 },
    { id: "release", label: "Release", kind: "write", share: 0.3, storeCommands: 15 },
  ],
  needsAdmin: true,
  sideRequests: 1_200,
  sideCommands: 18_000,
} as const satisfies JourneyMeta;

const [ACQUIRE, CHECK, RELEASE] = [0, 1, 2];
const LOCKS = 400;
const SPACES = 8;
/** Longer than any holder needs. */
const TTL_MS = 300_000;
const SALT = 2;

const lockRank = zipf(LOCKS);

interface Held {
  readonly lock: number;
  readonly lease: string;
  readonly fence: number;
  isChecked: boolean;
}

/** The lease of this virtual user. */
let held: Held | null = null;

export const { options, setup, run, teardown } = defineJourney({
  meta,
  setup: () => [],
  request(service, run, index) {
    if (held === null) return acquire(service, run, lockRank(unit(run.seed, index, SALT)));
    return held.isChecked ? release(service, run, held) : check(service, run, held);
  },
  // Otherwise the others would find a hot lock held for as long as this user pauses.
  leave(service, run) {
    if (held !== null) release(service, run, held);
  },
  verify,
  cleanUp: forceAll,
});

const callsOf = (run: Run, lock: number) =>
  lockCalls(`lab-${run.id}-${lock % SPACES}`, `lock-${lock}`);

function acquire(service: Client, run: Run, lock: number) {
  const owner = `vu-${exec.vu.idInTest}`;
  const reply = service.send(callsOf(run, lock).acquire({ owner, ttlMs: TTL_MS }));
  const outcome = judged(reply, [200, 423], ({ fence, lease }) => {
    if (reply.status === 423) return { wrong: null };
    if (typeof fence !== "number" || typeof lease !== "string") {
      return { wrong: "wrong_answer: lease or fencing token is missing" };
    }
    held = { lock, lease, fence, isChecked: false };
    return { wrong: null, history: [observed("write", `lock-${lock}`, fence)] };
  });
  return { operation: ACQUIRE, ...outcome };
}

function check(service: Client, run: Run, holder: Held) {
  const { lock, fence } = holder;
  const reply = service.send(callsOf(run, lock).check({ fence }));
  holder.isChecked = true;
  const history = [observed("read", `lock-${lock}`, fence)];
  return { operation: CHECK, ...judged(reply, [200], () => ({ wrong: null, history })) };
}

function release(service: Client, run: Run, { lock, lease }: Held) {
  const reply = service.send(callsOf(run, lock).release({ lease }));
  held = null;
  return { operation: RELEASE, reply, wrong: wrongStatus(reply, [200]) };
}

function forceAll(service: Client, run: Run): void {
  service.sendAll(range(LOCKS).map((lock) => callsOf(run, lock).force()));
}

function verify(service: Client, run: Run) {
  // The load may end while virtual users still hold leases.
  forceAll(service, run);
  const replies = service.sendAll(range(LOCKS).map((lock) => callsOf(run, lock).state()));
  const states = replies.map((reply, lock) =>
    judged(reply, [200], ({ state, fence }) => ({
      wrong: state === "free" ? null : `it is ${state}`,
      history: Number(fence) > 0 ? [observed("read", `lock-${lock}`, Number(fence))] : [],
    })),
  );
  const violations = states.flatMap(({ wrong }, lock) => (wrong ? `lock ${lock}: ${wrong}` : []));
  return {
    findings: [finding("every lock is free after its lease was ended", LOCKS, violations)],
    final: states.flatMap(({ history }) => history ?? []),
  };
}
