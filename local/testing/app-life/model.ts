/**
 * @module
 * What an app can expect through its deploys, stated without regard to how the library stores anything. Messages are
 * numbered in the order in which they are sent.
 */

/** The settings that the app's code declares: a policy's limit, and the retention of two topics. */
export const SETTINGS = ["policy", "topic", "consumedTopic"] as const;
export type Setting = (typeof SETTINGS)[number];
export type Numbers = Readonly<Record<Setting, number>>;

type From = "earliest" | "latest" | undefined;

/** One version of the app's code. */
export interface Release {
  readonly numbers: Numbers;
  readonly handlers: Readonly<Record<string, { readonly from: From }>>;
}

/** What a backup has of the settings. */
export interface Snapshot {
  readonly declared: Numbers;
  readonly inForce: Readonly<Record<Setting, readonly number[]>>;
}

interface Group {
  /** The messages that it must still handle. */
  owed: Set<number>;
  /** The messages that it may handle besides those, and any number of times. */
  repeatable: Set<number>;
  isPaused: boolean;
}

export class Model {
  release: Release;
  /** The groups without a successor. Those that the code no longer has keep their backlog. */
  readonly groups = new Map<string, Group>();
  /** The values that each setting may have. Only a merge or an aborted deploy leaves more than one. */
  readonly inForce: Record<Setting, readonly number[]> = {
    policy: [],
    topic: [],
    consumedTopic: [],
  };
  #retained: number[] = [];
  #hasLostData = false;
  /** What was in force for the consumed topic when its last handler left, by the number that the code had declared. */
  readonly #leftInForce = new Map<number, readonly number[]>();

  constructor(first: Release) {
    this.release = { numbers: { policy: 0, topic: 0, consumedTopic: 0 }, handlers: {} };
    this.deploy(first);
  }

  get handlers(): string[] {
    return Object.keys(this.release.handlers);
  }

  group(name: string): Group {
    const group = this.groups.get(name);
    if (group === undefined) throw new Error(`${name} has no group of its own`);
    return group;
  }

  send(message: number): void {
    this.#retained.push(message);
    for (const { owed } of this.groups.values()) owed.add(message);
  }

  /** @throws Error if the handler should not have got the message */
  handle(name: string, message: number): void {
    const { owed, repeatable, isPaused } = this.group(name);
    if (isPaused) throw new Error(`${name} has handled message ${message} although it is paused`);
    if (!owed.delete(message) && !repeatable.has(message))
      throw new Error(`${name} has repeated message ${message}, or started too early`);
  }

  /** A rollback is a deploy like any other. */
  deploy(next: Release): void {
    if (Object.keys(next.handlers).length === 0 && this.handlers.length > 0)
      this.#leftInForce.set(this.release.numbers.consumedTopic, this.inForce.consumedTopic);
    // The code applies whenever it differs from what the code declared last. Until then, an operator's change lasts.
    for (const setting of SETTINGS) {
      if (next.numbers[setting] !== this.release.numbers[setting])
        this.inForce[setting] = [next.numbers[setting]];
    }
    // Code without handlers declares nothing for their topic, so a rollback may repeat the last declaration.
    if (this.handlers.length === 0) {
      const earlier = this.#leftInForce.get(next.numbers.consumedTopic) ?? [];
      this.inForce.consumedTopic = [...this.inForce.consumedTopic, ...earlier];
    }
    const gone = this.handlers.filter((name) => !(name in next.handlers));
    const added = Object.entries(next.handlers).filter(([name]) => !this.handlers.includes(name));
    const predecessors = gone.map((name) => this.group(name));
    for (const [name, { from }] of added) {
      if (predecessors.length > 0) this.groups.set(name, this.#succeed(predecessors, from));
      else if (!this.groups.has(name)) this.groups.set(name, this.#start(from));
    }
    if (added.length > 0) for (const name of gone) this.groups.delete(name);
    this.release = next;
  }

  #start(from: From): Group {
    const owed = new Set(from === "latest" ? [] : this.#retained);
    return { owed, repeatable: new Set(), isPaused: false };
  }

  /** A successor skips nothing. It repeats only if `from` says so, or if it starts at the earliest of several. */
  #succeed(predecessors: readonly Group[], from: From): Group {
    const owed = predecessors.flatMap((group) => [...group.owed]);
    const repeatable = predecessors.flatMap((group) => [...group.repeatable]);
    const firstOfSeveral = predecessors.length > 1 ? Math.min(...owed, ...repeatable) : Infinity;
    const start = from === "earliest" ? 0 : firstOfSeveral;
    return {
      owed: new Set(owed),
      repeatable: new Set([...repeatable, ...this.#retained.filter((one) => one >= start)]),
      isPaused: predecessors.some((group) => group.isPaused),
    };
  }

  /**
   * Two versions have run at once, and `survivor` has then taken over. Where their handlers differ, messages may repeat,
   * but one of the versions must handle each.
   *
   * @param sent the messages that were sent meanwhile
   * @param handled what the handlers of both versions have finished meanwhile
   */
  deployGradually(
    next: Release,
    survivor: Release,
    { sent, handled }: { sent: number[]; handled: (readonly [string, number])[] },
  ): void {
    const previous = this.release;
    const before = { ...this.inForce };
    const isInBoth = (name: string) => name in previous.handlers && name in next.handlers;
    for (const message of sent) this.send(message);
    for (const [name, message] of handled) if (isInBoth(name)) this.handle(name, message);
    const doneByEither = handled.filter(([name]) => !isInBoth(name)).map(([, message]) => message);
    const allowOverlap = () => {
      for (const name of this.handlers.filter((one) => !isInBoth(one))) {
        const group = this.group(name);
        group.repeatable = new Set([...group.repeatable, ...group.owed, ...sent]);
        for (const message of doneByEither) group.owed.delete(message);
      }
    };
    allowOverlap();
    this.deploy(next);
    allowOverlap();
    if (survivor === next) return;
    this.deploy(previous);
    // The new version may not have reached the object that declares the consumed topic.
    this.inForce.consumedTopic = [...this.inForce.consumedTopic, ...before.consumedTopic];
  }

  snapshot(): Snapshot {
    return { declared: this.release.numbers, inForce: { ...this.inForce } };
  }

  /** Redis has lost everything, and the code declares again the settings that were stored there. */
  loseData(settings: readonly Setting[]): void {
    this.#hasLostData = true;
    this.#retained = [];
    this.groups.clear();
    for (const name of this.handlers) this.groups.set(name, this.#start(undefined));
    for (const setting of settings) this.inForce[setting] = [this.release.numbers[setting]];
  }

  /** A backup never overrides newer code. It may bring back an operator's change of the same code. */
  merge({ declared, inForce }: Snapshot): void {
    for (const setting of SETTINGS) {
      if (declared[setting] === this.release.numbers[setting])
        this.inForce[setting] = [...this.inForce[setting], ...inForce[setting]];
    }
    // A group from `latest` that was created again is rewound, in case it has missed messages.
    for (const [name, { from }] of Object.entries(this.release.handlers)) {
      if (from === "latest" && this.#hasLostData)
        this.group(name).repeatable = new Set(this.#retained);
    }
  }
}
