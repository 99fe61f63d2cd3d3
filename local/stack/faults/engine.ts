/**
 * @module
 * Holds the active faults, and decides which of them hit each request.
 *
 * Invariants:
 * 1. Decisions are synchronous and seeded: the same faults and the same requests in the same order produce the same
 *    plans.
 * 2. Several faults on one target combine in this order: `refuse`, every `delay`, `drop-request`, `hang`, `error`, then
 *    the faults that act after the request was applied. Once a fault has ended the request, later faults are not
 *    evaluated, so their `skip`, `count` and random state do not advance.
 * 3. A fault with a `count` is removed on its last hit.
 * 4. `lag` never hits a request. Instead, the relay that carries the replication stream reads `lagMs`.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { seededRandom } from "../../../shared/kernel/seeded-random.ts";
import { FAULTS_MAX, type Fault, type FaultKind, type FaultSpec } from "./fault.ts";
import { DELAY_DEFAULT_MS, FaultSpecError, parseFaultSpec } from "./fault-spec.ts";

const EVERY_TARGET = "*";

/** A store that can be the target of faults. */
export interface FaultTarget {
  readonly id: string;
  /** Whether the store is a replica behind a relay, the only kind that can lag. */
  readonly canLag: boolean;
}

/** The properties, besides the target, by which a fault can select requests. */
interface RequestTraits {
  readonly label: string;
  readonly client: string | null;
}

/** What to do with a request once it has been read. */
export interface FaultPlan {
  /** How long to hold the request before anything else happens; 0 for no delay. */
  readonly delayMs: number;
  /** Whether the request reaches the store and, if not, what the client sees. */
  readonly fate:
    | { readonly kind: "apply" }
    | { readonly kind: "drop" }
    | { readonly kind: "hang" }
    | { readonly kind: "error"; readonly status: number; readonly message: string };
  /** If set, the request is applied a second time, this long after the first. */
  readonly duplicateAfterMs: number | null;
  readonly delayResponseMs: number;
  readonly reply: "send" | "drop" | "garbage";
}

interface ActiveFault {
  readonly spec: FaultSpec;
  readonly id: string;
  readonly roll: () => number;
  seen: number;
  hits: number;
}

export class FaultEngine {
  readonly #targets: readonly FaultTarget[] | null;
  readonly #hanging = new Map<string, number>();
  #active: readonly ActiveFault[] = [];
  #lastId = 0;

  /** If `targets` is given, faults for any other target are rejected. Otherwise every target name is accepted. */
  constructor(options: { readonly targets?: readonly FaultTarget[] } = {}) {
    this.#targets = options.targets ?? null;
  }

  /** Activates a fault, and returns it with its ID and defaults. Throws `FaultSpecError` if the input is invalid. */
  add(input: unknown): Fault {
    const spec = parseFaultSpec(input);
    this.#checkTarget(spec);
    if (this.#active.length >= FAULTS_MAX) {
      throw new FaultSpecError([
        {
          at: "fault",
          message: `exceeds the limit of ${FAULTS_MAX} active faults. Delete one first`,
        },
      ]);
    }
    this.#lastId += 1;
    const active = {
      spec,
      id: `fault-${this.#lastId}`,
      roll: seededRandom(spec.seed ?? 1),
      seen: 0,
      hits: 0,
    };
    this.#active = [...this.#active, active];
    return toFault(active);
  }

  /** Removes a fault, and returns whether it existed. */
  remove(id: string): boolean {
    const remaining = this.#active.filter((active) => active.id !== id);
    const found = remaining.length < this.#active.length;
    this.#active = remaining;
    return found;
  }

  /** Removes all faults. */
  clear(): void {
    this.#active = [];
  }

  /** Lists the active faults in the order in which they were added. */
  list(): readonly Fault[] {
    return this.#active.map(toFault);
  }

  /** Returns whether a request's connection must be destroyed. Call this before reading the request. */
  refuses(target: string, client: string | null = null): boolean {
    return this.#active.length > 0 && this.#hit("refuse", target, { label: "", client }).length > 0;
  }

  /**
   * Returns the plan for a request, or `null` if no fault hits it. Call this once per request, after reading it.
   * `label` is the name of the request's first command or the first word of its SQL, and is case-insensitive.
   */
  decide(target: string, label: string, client: string | null = null): FaultPlan | null {
    if (this.#active.length === 0) return null;
    const traits = { label, client };
    const delays = this.#hit("delay", target, traits);
    const basePlan = { ...PASS_THROUGH, delayMs: sumMs(delays) };
    if (this.#hit("drop-request", target, traits).length > 0) {
      return { ...basePlan, fate: { kind: "drop" } };
    }
    if (this.#hit("hang", target, traits).length > 0)
      return { ...basePlan, fate: { kind: "hang" } };
    const error = this.#hit("error", target, traits)[0];
    if (error !== undefined) {
      const { status = 500, message = "ERR injected fault" } = error;
      return { ...basePlan, fate: { kind: "error", status, message } };
    }
    const duplicates = this.#hit("duplicate", target, traits);
    const responseDelays = this.#hit("delay-response", target, traits);
    const dropped = this.#hit("drop-response", target, traits).length > 0;
    const garbled = !dropped && this.#hit("garbage", target, traits).length > 0;
    if (delays.length + duplicates.length + responseDelays.length === 0 && !dropped && !garbled)
      return null;
    return {
      ...basePlan,
      duplicateAfterMs: duplicates.length === 0 ? null : sumMs(duplicates),
      delayResponseMs: sumMs(responseDelays),
      reply: dropped ? "drop" : garbled ? "garbage" : "send",
    };
  }

  /** Waits for one of a plan's delays. Returns false if the server closed in the meantime. */
  async delay(delayMs: number, closing: AbortSignal): Promise<boolean> {
    if (delayMs === 0) return !closing.aborted;
    return sleep(delayMs, true, { signal: closing }).catch(() => false);
  }

  /** Counts a request to `target` as hanging until `ended` resolves. */
  async hang(target: string, ended: Promise<unknown>): Promise<void> {
    this.#hanging.set(target, this.hanging(target) + 1);
    await ended;
    this.#hanging.set(target, this.hanging(target) - 1);
  }

  /** The number of requests to `target` that a `hang` has hit and that their clients have not ended yet. */
  hanging(target: string): number {
    return this.#hanging.get(target) ?? 0;
  }

  /** How far this replica must stay behind its primary; 0 if it must not lag. */
  lagMs(target: string): number {
    return sumMs(
      this.#active
        .map((active) => active.spec)
        .filter((spec) => spec.kind === "lag" && matchesTarget(spec, target)),
    );
  }

  #hit(kind: FaultKind, target: string, traits: RequestTraits): readonly FaultSpec[] {
    const hits: FaultSpec[] = [];
    for (const active of this.#active) {
      const { spec } = active;
      if (spec.kind !== kind || !matchesTarget(spec, target) || !matchesRequest(spec, traits))
        continue;
      active.seen += 1;
      if (active.seen <= (spec.skip ?? 0)) continue;
      if (active.roll() >= (spec.probability ?? 1)) continue;
      active.hits += 1;
      hits.push(spec);
      if (active.hits === spec.count) this.remove(active.id);
    }
    return hits;
  }

  #checkTarget(spec: FaultSpec): void {
    if (this.#targets === null) return;
    const eligible = this.#targets.filter(({ canLag }) => spec.kind !== "lag" || canLag);
    if (eligible.length > 0 && spec.target === EVERY_TARGET) return;
    if (eligible.some(({ id }) => id === spec.target)) return;
    const choices = [
      ...eligible.map(({ id }) => id),
      ...(eligible.length > 0 ? [EVERY_TARGET] : []),
    ];
    throw new FaultSpecError([
      {
        at: "target",
        message:
          choices.length === 0
            ? `cannot be used: no target in this stack supports the kind "${spec.kind}"`
            : `must be one of ${choices.join(", ")} for the kind "${spec.kind}"`,
      },
    ]);
  }
}

const PASS_THROUGH: FaultPlan = {
  delayMs: 0,
  fate: { kind: "apply" },
  duplicateAfterMs: null,
  delayResponseMs: 0,
  reply: "send",
};

function matchesTarget(spec: FaultSpec, target: string): boolean {
  return spec.target === EVERY_TARGET || spec.target === target;
}

function matchesRequest({ command, client }: FaultSpec, traits: RequestTraits): boolean {
  if (client !== undefined && client !== traits.client) return false;
  return command === undefined || command.toLowerCase() === traits.label.toLowerCase();
}

function sumMs(specs: readonly FaultSpec[]): number {
  return specs.reduce((sum, { delayMs }) => sum + (delayMs ?? DELAY_DEFAULT_MS), 0);
}

function toFault({ spec, id, hits }: ActiveFault): Fault {
  return { ...spec, id, hits };
}
