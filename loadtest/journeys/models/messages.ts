/**
 * @module
 * The messages that the line-streams journey produces, computed from the seed alone, and their verification after the
 * load.
 */
import { pickWeighted, uniformRandom, zipf } from "../../protocol/random.ts";

/** Number of distinct message keys. A few of them are hot. */
const KEY_COUNT = 200;

/** Salts that make the random choices of one request independent of each other. */
const SALT = { operation: 1, key: 2 } as const;

const drawKey = zipf(KEY_COUNT);

export interface PlannedRequest {
  /** Index of the operation in `shares`. */
  readonly operation: number;
  readonly key: string;
}

/** Returns request number `index` of a run with this seed. */
export function planRequest(
  seed: number,
  index: number,
  shares: readonly number[],
): PlannedRequest {
  const operation = pickWeighted(shares, uniformRandom(seed, index, SALT.operation));
  return { operation, key: `key-${drawKey(uniformRandom(seed, index, SALT.key))}` };
}

export interface Message {
  readonly id: string;
  readonly partition: number;
  readonly key: string | null;
  /** Index of the request that produced the message. */
  readonly index: number;
}

/**
 * Checks the messages delivered to a group that had not been read before, and returns the violations. Each request
 * whose operation is `produced` must have exactly one message, with the right key. All messages of a key must be on one
 * partition, in ID order.
 */
export function messageViolations(
  {
    seed,
    indexes,
    shares,
    produced,
    unknown,
  }: {
    readonly seed: number;
    readonly indexes: readonly number[];
    readonly shares: readonly number[];
    readonly produced: number;
    /** Requests with an unknown outcome, whose message may be missing. */
    readonly unknown?: ReadonlySet<number>;
  },
  messages: readonly Message[],
): string[] {
  const violations: string[] = [];
  const countsByRequest = new Map<number, number>();
  const lastByKey = new Map<string, Message>();
  for (const message of messages) {
    const { index, key } = message;
    countsByRequest.set(index, (countsByRequest.get(index) ?? 0) + 1);
    const planned = planRequest(seed, index, shares);
    if (planned.operation !== produced)
      violations.push(`there is a message of request ${index}, which produced none`);
    else if (planned.key !== key)
      violations.push(`${message.id} has the key ${key} instead of ${planned.key}`);
    const last = lastByKey.get(key ?? "");
    if (last && last.partition !== message.partition)
      violations.push(`${key} is on two partitions`);
    if (last && isAfter(last.id, message.id))
      violations.push(`${message.id} came after ${last.id}`);
    lastByKey.set(key ?? "", message);
  }
  for (const index of indexes) {
    if (planRequest(seed, index, shares).operation !== produced) continue;
    const count = countsByRequest.get(index) ?? 0;
    if (count > 1 || (count === 0 && !unknown?.has(index)))
      violations.push(`the message of request ${index} exists ${count} times instead of once`);
  }
  return violations;
}

/** Whether `id` comes after `other`. IDs have the form `<ms>-<sequence>-<partition>`. */
export function isAfter(id: string, other: string): boolean {
  const [ms = 0, sequence = 0] = id.split("-").map(Number);
  const [otherMs = 0, otherSequence = 0] = other.split("-").map(Number);
  return ms > otherMs || (ms === otherMs && sequence > otherSequence);
}
