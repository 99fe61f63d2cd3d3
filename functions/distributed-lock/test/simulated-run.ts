/**
 * @module
 * One simulated run. Owners acquire locks, work, sleep past the end of their leases and wait for each other. Meanwhile
 * nodes fail, messages are lost and the Durable Object restarts. Some runs change its clock, and in others nodes lose
 * their data.
 *
 * Runs with data loss have no other Redlock clients, because nothing would keep two of those clients apart. Runs with
 * shared locks, or without Redis at any point, have none either.
 */
import { validityMs } from "../../../durable-objects/distributed-lock/lease.ts";
import { deadlineAfter } from "../../../shared/kernel/deadline.ts";
import { UpstreamError } from "../../../shared/kernel/errors.ts";
import { Network } from "../../../shared/testing/simulation/network.ts";
import { Simulation } from "../../../shared/testing/simulation/simulation.ts";
import {
  type AcquireOptions,
  acquire,
  type CallSpace,
  extendLease,
  type LockContext,
  type LockServerStub,
  release,
} from "../lock-calls.ts";
import { InvariantChecker } from "./invariant-checker.ts";
import { MultiLockChecker } from "./multi-lock-checker.ts";
import {
  NODES,
  SimulatedSpace,
  type SimulatedSpaceOptions,
  type StoreMode,
} from "./simulated-space.ts";

const OWNERS = ["ann", "bob", "cid", "dan", "eve"] as const;
const LOCKS = ["a", "b"] as const;
/** In a run with shared locks, the owners request different holder limits. */
const HOLDERS = [1, 2, 2, 2, 3, 3, 3];
const TURNS = 4;
/** How often an owner retries a request whose wait timed out. */
const WAITS_MAX = 3;
const STORY_MS = 12_000;
const SPACE = { instance: "i", tenant: "t", space: "s" };

export interface SimulationReport {
  readonly violations: readonly string[];
  readonly answers: readonly string[];
}

export interface SimulatedRunOptions extends SimulatedSpaceOptions {
  /** Whether locks have several holders. Default: false. */
  readonly isShared?: boolean;
}

export async function simulatedRun(
  seed: number,
  options: SimulatedRunOptions,
): Promise<SimulationReport> {
  const world = new Simulation(seed, setImmediate);
  const scenario = new LockStory(world, options, {
    areClocksTrue: seed % 3 !== 0,
    isDataKept: seed % 5 !== 0,
  });
  await world.run(scenario.run());
  return { violations: scenario.checker.violations, answers: scenario.answers };
}

interface Promises {
  readonly areClocksTrue: boolean;
  readonly isDataKept: boolean;
}

class LockStory {
  readonly checker: InvariantChecker;
  readonly answers: string[] = [];
  readonly #world: Simulation;
  readonly #network: Network;
  readonly #space: SimulatedSpace;
  readonly #kept: Promises;
  readonly #several: MultiLockChecker;
  readonly #form: StoreMode;
  readonly #isShared: boolean;
  #isOver = false;

  constructor(world: Simulation, options: SimulatedRunOptions, kept: Promises) {
    this.#world = world;
    this.#kept = kept;
    this.#form = options.form ?? "with Redis";
    this.#isShared = options.isShared ?? false;
    this.checker = new InvariantChecker(world.clock, kept.areClocksTrue, this.#isShared);
    const objectClock = () => world.clock() + this.#space.clockStepMs;
    this.#several = new MultiLockChecker(options.sql, objectClock, this.checker);
    this.#network = new Network(world);
    const conditions = { lostRequest: 0.02, lostResponse: 0.03, duplicated: 0.03, late: 0.03 };
    this.#network.conditions = { ...conditions, travelMs: [1, 12], lateMs: 1_500 };
    const disguise = (stub: LockServerStub, ...rest: [never]) =>
      this.#observed(options.disguise?.(stub, ...rest) ?? stub);
    this.#space = new SimulatedSpace(world, this.#network, {
      lostResponses: 0.03,
      ...options,
      disguise: disguise as NonNullable<SimulatedSpaceOptions["disguise"]>,
    });
  }

  async run(): Promise<void> {
    const troubles = [this.#trouble(), this.#lookOut()];
    const hasOthers = this.#kept.isDataKept && this.#form === "with Redis" && !this.#isShared;
    const foreigners = hasOthers ? [this.#foreigner()] : [];
    await Promise.all([...OWNERS.map((owner) => this.#owner(owner)), ...foreigners]);
    this.#isOver = true;
    await Promise.all(troubles);
  }

  /** Shows each grant to the checker as the Durable Object sends it, which is where fencing tokens must increase. */
  #observed(stub: LockServerStub): LockServerStub {
    return {
      ...stub,
      acquire: async (of, sent) => {
        if (sent.locks) return await this.#several.acquireAll(stub)(of, sent);
        const { owner, lock, request } = sent;
        this.checker.asks(request, lock);
        const result = await stub.acquire(of, sent);
        if (result.kind === "granted") this.checker.granted(owner, lock, result, request);
        return result;
      },
    };
  }

  #access(deadlineMs: number): LockContext {
    const { clock, random, sleep } = this.#world;
    const { callSpace, newId } = this.#space;
    const deadline = deadlineAfter(clock, deadlineMs);
    const afterReply: LockContext["afterReply"] = (work) => {
      work({ callSpace }).catch(() => {});
    };
    const callInTime: CallSpace = (call) =>
      new Promise((resolve, reject) => {
        this.#world.after(deadline.remainingMs(), () => reject(tooLate()));
        callSpace(call).then(resolve, reject);
      });
    const attempts = { deadline, clock, random, sleep };
    const context = { space: SPACE, callSpace: callInTime, newId, afterReply, attempts };
    return { ...context, countTrips: () => {} };
  }

  async #owner(owner: string): Promise<void> {
    const world = this.#world;
    for (let turn = 0; turn < TURNS; turn += 1) {
      await world.sleep(world.between(0, 800));
      const [first = "a", second = "b"] = world.chance(0.5) ? LOCKS : [...LOCKS].reverse();
      if (world.chance(0.3)) await this.#hold(owner, [first, second]);
      else {
        await this.#hold(owner, [first], async () => {
          if (world.chance(0.6)) await this.#hold(owner, [second]);
        });
      }
    }
  }

  /**
   * Acquires locks together, works, writes to the protected resource with the fencing token, and releases the locks.
   */
  async #hold(owner: string, locks: readonly string[], work = async () => {}): Promise<void> {
    const world = this.#world;
    const isSeveral = locks.length > 1;
    const waitMs = world.pick([0, 1_500, 6_000]);
    const ttlMs = world.pick([400, 3_000, 5_000]);
    const maxHoldMs = world.pick([600, 60_000]);
    const holders = this.#isShared && !isSeveral ? world.pick(HOLDERS) : 1;
    const params = { locks, owner, ttlMs, waitMs, maxHoldMs, holders };
    const requestId = world.chance(0.5) ? this.#space.newId() : null;
    const waited = waitMs > 0 ? locks : [];
    const waits = waited.map((lock) => this.checker.waits(owner, lock, waitMs, isSeveral, holders));
    let result = await this.#acquire({ ...params, requestId });
    for (let times = 1; times < WAITS_MAX && result.kind === "held"; times += 1) {
      if (waitMs === 0 || requestId === null) break;
      this.answers.push("held and asked again");
      for (const wait of waits) this.checker.waitsOn(wait, waitMs);
      result = await this.#acquire({ ...params, requestId });
    }
    this.answers.push(isSeveral ? `all ${result.kind}` : result.kind);
    for (const wait of waits) {
      if (result.kind === "granted") this.checker.served(wait, maxHoldMs - result.holdDeadlineInMs);
      else this.checker.waitsNoMore(wait);
    }
    if (result.kind !== "granted") return;
    const { lease, fence, expiresInMs } = result;
    for (const lock of locks) {
      const hold = { lock, lease, holder: owner, holders };
      this.answers.push(`holder ${this.checker.holds(hold, expiresInMs, maxHoldMs)}`);
    }
    // Any one lock identifies the whole lease.
    const lock = world.pick(locks);
    await work();
    await world.sleep(world.between(0, 300));
    if (world.chance(0.3)) {
      const kept = await extendLease(this.#access(1_000), lock, lease, null).catch(failure);
      if (kept.kind === "kept") this.checker.keeps(lease, kept.expiresInMs);
      this.answers.push(kept.kind);
    }
    // Sometimes the owner sleeps far beyond the end of its lease, and does not notice.
    if (world.chance(0.15)) await world.sleep(world.between(500, 6_000));
    const check = async (stub: LockServerStub) => {
      const result = await stub.check(lock, fence);
      if (result.kind === "accepted") this.checker.accepted(lock, fence, lease);
      return result;
    };
    const checked = await this.#space.callSpace(check).catch(failure);
    this.answers.push(checked.kind);
    this.checker.drops(lease);
    this.answers.push(await release(this.#access(2_000), lock, lease).catch(() => "failed"));
  }

  /** Some callers disconnect early. Some send the request twice, use the first response and abandon the other call. */
  async #acquire(params: AcquireOptions) {
    const world = this.#world;
    const startedMs = world.clock();
    const isTwice = params.requestId !== null && world.chance(0.2);
    const calls = [new AbortController(), ...(isTwice ? [new AbortController()] : [])];
    const leave = () => {
      for (const call of calls) call.abort();
    };
    if (world.chance(0.1)) world.after(world.between(1, 1_000), leave);
    const sent = calls.map(async ({ signal }, at) => {
      await world.sleep(at * world.between(1, 300));
      const context = this.#access(params.waitMs + 2_000);
      return { at, answer: await acquire(context, params, signal).catch(failure) };
    });
    const first = await Promise.race(sent);
    calls.forEach((call, at) => {
      if (at !== first.at) call.abort();
    });
    const tookMs = world.clock() - startedMs;
    if (tookMs > params.waitMs + 2_100) this.checker.violations.push("late: told too late");
    return first.answer;
  }

  /** Another Redlock client on the same nodes. */
  async #foreigner(): Promise<void> {
    const world = this.#world;
    for (let turn = 0; turn < 12; turn += 1) {
      await world.sleep(world.between(50, 900));
      const [lock, lease, ttlMs] = [world.pick(LOCKS), `f${turn}`, 700];
      const startedMs = world.clock();
      const onAllNodes = (action: (id: string) => boolean) =>
        Promise.all(
          NODES.map((to) => {
            const call = { from: "foreigner", to, timeoutMs: 50, action: () => action(to) };
            return this.#network.call(call).catch(() => false);
          }),
        );
      const node = (id: string) => this.#space.nodes.get(id);
      const set = await onAllNodes((id) => node(id)?.setForeign(lock, lease, ttlMs) ?? false);
      const leftMs = validityMs(ttlMs) - (world.clock() - startedMs);
      if (set.filter(Boolean).length >= 2 && leftMs > 0) {
        this.answers.push("foreign");
        this.checker.holds({ lock, lease, holder: "foreigner" }, leftMs);
        await world.sleep(world.between(0, 900));
        this.checker.drops(lease);
      }
      await onAllNodes((id) => {
        node(id)?.deleteForeign(lock, lease);
        return true;
      });
    }
  }

  async #trouble(): Promise<void> {
    const world = this.#world;
    while (!this.#isOver) {
      await world.sleep(world.between(100, 2_000));
      const node = world.pick(NODES);
      // Without nodes that could fail, the object is restarted more often.
      switch (world.between(this.#form === "without Redis" ? 2 : 0, 3)) {
        case 0: {
          const stopped = world.chance(0.1) ? NODES : [node];
          for (const id of stopped) this.#network.stop(id);
          await world.sleep(world.between(50, 1_500));
          if (!this.#kept.isDataKept) this.#space.nodes.get(node)?.empty();
          for (const id of stopped) this.#network.start(id);
          break;
        }
        case 1:
          this.#network.slow(node, world.between(50, 500));
          await world.sleep(world.between(50, 1_500));
          this.#network.slow(node, 0);
          break;
        case 2:
          if (!this.#space.hasStoredWait()) this.checker.restartedWithoutWaits();
          this.#space.restart();
          break;
        default:
          if (!this.#kept.areClocksTrue)
            this.#space.clockStepMs += world.between(-STORY_MS, STORY_MS);
      }
    }
  }

  async #lookOut(): Promise<void> {
    while (!this.#isOver) {
      await this.#world.sleep(50);
      this.checker.observe(this.#several.partial());
    }
  }
}

function failure(error: unknown): { readonly kind: "failed" } {
  if (error instanceof UpstreamError) return { kind: "failed" };
  throw error;
}

function tooLate(): UpstreamError {
  return new UpstreamError({ dependency: "durable-object", fault: "timeout", outcome: "unknown" });
}
