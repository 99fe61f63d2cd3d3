/** @module The buffered writes and messages of one attempt of a transaction, and the batch that commits them. */
import { jsonValue } from "../../../../kernel/json/opaque-values.ts";
import { LIMITS } from "../../../../limits.ts";
import { toWireDueTime, toWireTime } from "../../../methods/options.ts";
import { badOption, mistake } from "../../../methods/unknown-options.ts";
import { type Content, decodeCopy, JSON_OR_BYTES } from "../../key-value/value-codec.ts";
import type { BatchIncrement, BatchMessage, BatchOperation, BatchOptions } from "../batch.ts";
import { encodeWrite, toBatchValue } from "./exact-values.ts";
import type { ReadEntries } from "./reads.ts";
import type { TransactionSetOptions } from "./transaction.ts";

/** The limits of a batch. */
const OPERATIONS_MAX = 1_000;
const MESSAGES_MAX = 100;

interface Put {
  readonly ttlMs: number | undefined;
  readonly timer: TransactionSetOptions["timer"];
  readonly content: Content;
  /** False if the transaction has deleted the key before. */
  readonly replacesEntry: boolean;
}

export interface Commit extends Pick<BatchOptions, "checks" | "increments" | "send"> {
  readonly operations: readonly BatchOperation[];
}

export class Writes {
  readonly #reads: ReadEntries;
  /** Null deletes the key. */
  readonly #puts = new Map<string, Put | null>();
  readonly #increments = new Map<string, BatchIncrement & { by: number }>();
  readonly #messages: BatchMessage[] = [];

  constructor(reads: ReadEntries) {
    this.#reads = reads;
  }

  set(key: string, value: unknown, options: TransactionSetOptions = {}): void {
    const earlier = this.#puts.get(key);
    // An expiry and a timer outlive a later `set`, but not a `delete`.
    const kept: Partial<Put> =
      earlier === null ? { timer: null, replacesEntry: false } : { ...earlier };
    const { replacesEntry = true } = kept;
    const { ttlMs = kept.ttlMs, timer = kept.timer } = options;
    this.#write(key, {
      content: encodeWrite(value, this.#reads, replacesEntry ? this.#reads.get(key) : null),
      replacesEntry,
      ttlMs,
      timer: timer && { ...timer, at: toWireTime(timer.at) ?? timer.at },
    });
  }

  delete(key: string): void {
    this.#write(key, null);
  }

  increment(key: string, options: Omit<BatchIncrement, "key"> = {}): void {
    if (this.#puts.has(key)) throw mixedWrites();
    const { by = 1, min = -Infinity, max = Infinity, ttlMs } = options;
    // The arithmetic below would turn `true` or "5" into a number that the service accepts.
    if (![by, min, max].every((one) => typeof one === "number" && !Number.isNaN(one)))
      throw badOption("tx.increment: by, min and max must be numbers.");
    const earlier = this.#increments.get(key);
    this.#increments.set(key, {
      key,
      by: by + (earlier?.by ?? 0),
      min: Math.max(min, earlier?.min ?? min),
      max: Math.min(max, earlier?.max ?? max),
      ttlMs: earlier?.ttlMs ?? ttlMs,
    });
  }

  send({ payload, deliverAt, ...message }: BatchMessage): void {
    if (this.#messages.length === MESSAGES_MAX)
      throw badOption(`A transaction can send at most ${MESSAGES_MAX} messages.`);
    const due = toWireDueTime(deliverAt);
    if (typeof due.deliverAt === "number" && due.deliverAt < LIMITS.earliestTimeMs)
      throw badOption("tx.send: deliverAt must be a time in Unix milliseconds, not in seconds.");
    const json = jsonValue("The payload", payload);
    this.#messages.push({
      ...message,
      payload: toBatchValue(encodeWrite(json, this.#reads, null)),
      ...due,
    });
  }

  /** Whether a read of this key needs nothing from the store. */
  has(key: string): boolean {
    return this.#puts.has(key);
  }

  /** Returns a function that gives the key's value with the writes up to now, once the key has been read. */
  viewOf(key: string): () => unknown {
    const [put, increment] = [this.#puts.get(key), this.#increments.get(key)];
    return () => {
      const content = (put === undefined ? this.#reads.get(key) : put)?.content;
      const value = content ? decodeCopy(content, JSON_OR_BYTES) : null;
      return increment ? Number(value) + increment.by : value;
    };
  }

  /** Returns the batch, with a condition on every key that was read, or null if there is nothing to apply. */
  toCommit(nowMs: number): Commit | null {
    const [increments, send] = [[...this.#increments.values()], this.#messages];
    if (this.#puts.size + increments.length === 0) {
      if (send.length === 0) return null;
      throw mistake(
        "A transaction that sends a message must also write a key. Record the message with tx.set, or send it with kv.topic(name).send.",
      );
    }
    const operations = Array.from(this.#puts, ([key, put]) => this.#toOperation(key, put, nowMs));
    const onlyRead = [...this.#reads.keys()].filter((key) => !this.#puts.has(key));
    if (operations.length + increments.length + onlyRead.length > OPERATIONS_MAX)
      throw badOption("A transaction can read and write at most 1,000 keys. Split it.");
    return { operations, increments, send, checks: onlyRead.map((key) => this.#guarded(key)) };
  }

  #toOperation(key: string, put: Put | null, nowMs: number): BatchOperation {
    if (put === null) return { delete: this.#guarded(key) };
    const expiresAtMs = put.replacesEntry ? this.#reads.get(key)?.expiresAtMs : undefined;
    const { ttlMs = expiresAtMs === undefined ? undefined : expiresAtMs - nowMs, timer } = put;
    const value = toBatchValue(put.content);
    return { put: { ...this.#guarded(key), value, ttlMs, ...(timer !== undefined && { timer }) } };
  }

  #guarded(key: string) {
    const entry = this.#reads.get(key);
    if (entry === undefined) return { key };
    return entry === null ? { key, ifAbsent: true } : { key, ifVersion: entry.version };
  }

  #write(key: string, put: Put | null): void {
    if (this.#increments.has(key)) throw mixedWrites();
    this.#puts.set(key, put);
  }
}

function mixedWrites() {
  return mistake(
    "A transaction cannot both increment a key and set or delete it. Read the key, and set the sum.",
  );
}
