/**
 * @module
 * Locks under load: each virtual user acquires a lock, fails to acquire it again as a rival, shows its fencing token to a
 * resource, and releases the lock. The rival provides contention even with a single caller. Half of the locks have a
 * new name, which exposes any state that the lock server retains per name.
 *
 * In the history a grant is a write of its fencing token, and an accepted check a read. So a holder that is accepted after
 * another client got the lock appears as a stale read, and a fencing token that does not rise as a write of an old version.
 */
import exec from "k6/execution";
import { lockCalls } from "../../local/command-support/plain-requests.ts";
import type { JourneyMeta } from "../protocol/journey-meta.ts";
import { uniformRandom, zipf } from "../protocol/random.ts";
import type { Client } from "./lib/client.ts";
import { checkResponse, finding, findStatusError, range, toObservation } from "./lib/expect.ts";
import { defineJourney, type Run } from "./lib/journey.ts";

export const meta = {
  pattern: "distributed-lock",
  workload:
    "acquire a lock without waiting, let a rival try it, check its fencing token, release it; half of the locks are new, and half are chosen from 400 by Zipf 0.99; 8 spaces",
  workloadVersion: 2,
  verifies:
    "no lock has two holders at a time, each fencing token is higher than the one before, and after the load the 400 shared locks are free",
  consistency: "linearizable",
  operations: [
    { id: "acquire", label: "Acquire", kind: "write", share: 0.25, storeCommands: 18 },
    { id: "contend", label: "Try a held lock", kind: "write", share: 0.25, storeCommands: 0 },
    { id: "check", label: "Check the fencing token", kind: "read", share: 0.25, storeCommands: 0 },
    { id: "release", label: "Release", kind: "write", share: 0.25, storeCommands: 15 },
  ],
  evidence: [
    { id: "contended", label: "attempts on a held lock", required: "always" },
    { id: "reused", label: "grants of a shared lock", required: "always" },
    { id: "created", label: "grants of a new lock", required: "always", isGrowth: true },
  ],
  needsAdmin: true,
  overheadRequests: 1_200,
  overheadCommands: 18_000,
} as const satisfies JourneyMeta;

const [ACQUIRE, CONTEND, CHECK, RELEASE] = [0, 1, 2, 3];
/** Number of locks that all callers share. Locks with higher numbers are used only once. */
const SHARED_LOCK_COUNT = 400;
const SPACE_COUNT = 8;
/** The longest lease that the service grants. */
const TTL_MS = 300_000;
/** A holder that had to wait this long for its turns abandons its lease, which could expire during the next request. */
const HOLD_MS_MAX = TTL_MS - 30_000;
const SALT = { isNew: 1, lock: 2 } as const;

const lockRank = zipf(SHARED_LOCK_COUNT);

interface HeldLock {
  readonly lock: number;
  readonly lease: string;
  readonly fence: number;
  readonly requestedAtMs: number;
  /** The index of the operation that the holder sends next. */
  next: number;
}

/** The lease that this virtual user currently holds. */
let heldLock: HeldLock | null = null;

export const { options, setup, run, teardown } = defineJourney({
  meta,
  setup: () => [],
  request(service, run, index) {
    if (run.isRemote && heldLock !== null && Date.now() - heldLock.requestedAtMs > HOLD_MS_MAX) {
      heldLock = null;
    }
    if (heldLock === null) {
      const isNew = uniformRandom(run.seed, index, SALT.isNew) < 0.5;
      return acquire(
        service,
        run,
        isNew ? SHARED_LOCK_COUNT + index : lockRank(uniformRandom(run.seed, index, SALT.lock)),
      );
    }
    if (heldLock.next === CONTEND) return contend(service, run, heldLock);
    return heldLock.next === CHECK
      ? check(service, run, heldLock)
      : release(service, run, heldLock);
  },
  // Release the lock, or a hot lock would stay held throughout the next load.
  leave(service, run) {
    if (heldLock !== null) release(service, run, heldLock);
  },
  verify,
  cleanUp: forceReleaseAll,
});

const callsFor = (run: Run, lock: number) =>
  lockCalls(`lab-${run.id}-${lock % SPACE_COUNT}`, `lock-${lock}`);

function acquire(service: Client, run: Run, lock: number) {
  const owner = `vu-${exec.vu.idInTest}`;
  const requestedAtMs = Date.now();
  const reply = service.send(callsFor(run, lock).acquire({ owner, ttlMs: TTL_MS }));
  const outcome = checkResponse(reply, [200, 423], ({ fence, lease }) => {
    if (reply.status === 423) return { violation: null, event: "contended" };
    if (typeof fence !== "number" || typeof lease !== "string") {
      return { violation: "wrong_answer: lease or fencing token is missing" };
    }
    heldLock = { lock, lease, fence, requestedAtMs, next: CONTEND };
    const history = [toObservation("write", `lock-${lock}`, fence)];
    return { violation: null, history, event: lock < SHARED_LOCK_COUNT ? "reused" : "created" };
  });
  if (!service.isUnknown(reply)) return { operation: ACQUIRE, ...outcome };
  // If the lock was granted, later attempts find it held until the lease expires or the verification ends it.
  return { operation: ACQUIRE, ...outcome, attempted: toObservation("write", `lock-${lock}`, 0) };
}

function contend(service: Client, run: Run, holder: HeldLock) {
  const reply = service.send(callsFor(run, holder.lock).acquire({ owner: "rival", ttlMs: TTL_MS }));
  holder.next = CHECK;
  const violation =
    reply.status === 200
      ? "wrong_holder: a held lock was granted to a rival"
      : findStatusError(reply, [423]);
  return { operation: CONTEND, reply, violation, event: "contended" };
}

function check(service: Client, run: Run, holder: HeldLock) {
  const { lock, fence } = holder;
  const reply = service.send(callsFor(run, lock).check({ fence }));
  holder.next = RELEASE;
  const history = [toObservation("read", `lock-${lock}`, fence)];
  return { operation: CHECK, ...checkResponse(reply, [200], () => ({ violation: null, history })) };
}

function release(service: Client, run: Run, { lock, lease }: HeldLock) {
  const reply = service.send(callsFor(run, lock).release({ lease }));
  heldLock = null;
  return { operation: RELEASE, reply, violation: findStatusError(reply, [200]) };
}

function forceReleaseAll(service: Client, run: Run): void {
  service.sendAll(range(SHARED_LOCK_COUNT).map((lock) => callsFor(run, lock).force()));
}

function verify(service: Client, run: Run) {
  // The load may end while virtual users still hold leases.
  forceReleaseAll(service, run);
  const replies = service.sendAll(
    range(SHARED_LOCK_COUNT).map((lock) => callsFor(run, lock).state()),
  );
  const states = replies.map((reply, lock) =>
    checkResponse(reply, [200], ({ state, fence }) => ({
      violation: state === "free" ? null : `it is ${state}`,
      history: Number(fence) > 0 ? [toObservation("read", `lock-${lock}`, Number(fence))] : [],
    })),
  );
  const violations = states.flatMap(({ violation }, lock) =>
    violation ? `lock ${lock}: ${violation}` : [],
  );
  return {
    findings: [
      finding("every lock is free after its lease was ended", SHARED_LOCK_COUNT, violations),
    ],
    final: states.flatMap(({ history }) => history ?? []),
  };
}
