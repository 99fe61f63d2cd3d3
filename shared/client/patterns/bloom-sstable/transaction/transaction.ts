/** @module What the function of `store.transaction` gets, and the method's options. */
import type { JsonOf } from "../../../methods/json-of.ts";
import type { KeyOptions } from "../../key-value/methods.ts";
import type { Read, ValueOf } from "../../key-value/value-codec.ts";
import type { BatchPut, RegisteredMessage } from "../batch.ts";
import type { IncrementOptions } from "../increment.ts";

/**
 * The argument of a `store.transaction` function. Its writes and messages are buffered, and applied together when the
 * function returns. Its methods throw after that.
 */
export interface Transaction<Stored = unknown> {
  /**
   * Returns the value, or `null` if there is none. It sees the transaction's own writes. Reads that start together share
   * a request, and a key that was read before needs none. A transaction can read 100 keys, and about 3 MiB at once.
   *
   * @example
   * await db.transaction(async (tx) => {
   *   if (!(await tx.get("seat:7"))) tx.set("seat:7", userId);
   * });
   */
  get<Value extends JsonOf<Stored> = ValueOf<Stored>>(
    key: string,
  ): Promise<Read<Value, Stored> | null>;
  /**
   * Returns the values of several keys, in their order, with `null` for each missing one.
   *
   * @example
   * const [cash, savings] = await db.transaction((tx) => tx.getMany<number>(["cash", "savings"]));
   */
  getMany<Value extends JsonOf<Stored> = ValueOf<Stored>>(
    keys: readonly string[],
  ): Promise<(Read<Value, Stored> | null)[]>;
  /**
   * Stores a copy of the value, as JSON or bytes, up to 256 KiB. As in `update`, an integer above 2^53 that was read
   * keeps its digits while it stays in its field, and a write that would damage a value throws a `TypeError`.
   *
   * @example
   * await db.transaction(async (tx) => {
   *   const order = await tx.get<Order>("order:17");
   *   if (order) tx.set("order:17", { ...order, isPaid: true }, { timer: null });
   * });
   */
  set(key: string, value: Stored | JsonOf<Stored>, options?: TransactionSetOptions): void;
  /**
   * Deletes the key, with its expiry and its timer. Does nothing if there is none.
   *
   * @example
   * await db.transaction(async (tx) => {
   *   if ((await tx.get("seat:7")) === userId) tx.delete("seat:7");
   * });
   */
  delete(key: string): void;
  /**
   * Adds to the number under a key without reading it, so it causes no conflict. Several increments of one key count as
   * one, by their sum and with all their bounds. The transaction throws `out_of_range` or `not_a_number` where
   * `store.increment` would, and then applies nothing. It cannot also set or delete that key.
   *
   * @example
   * await db.transaction(async (tx) => {
   *   if (await tx.get(`payment:${id}`)) return;
   *   tx.set(`payment:${id}`, true);
   *   tx.increment("balance", { by: 500 });
   * });
   */
  increment(key: string, options?: Pick<IncrementOptions, "by" | "min" | "max" | "ttlMs">): void;
  /**
   * Sends a message if and only if the transaction is applied, like a batch's `send`. The transaction must also write a
   * key, and can send 100 messages. To check the payload, declare the topic in `Register`.
   *
   * @example
   * await db.transaction((tx) => {
   *   tx.set(`order:${id}`, order);
   *   tx.send({ topic: "orders", payload: { id } });
   * });
   */
  send<Name extends string = string>(message: RegisteredMessage<Name>): void;
}

export interface TransactionSetOptions extends Pick<BatchPut, "timer"> {
  /**
   * The key expires after this time; with 0 or less, at once. Default: a key that the transaction has read or set keeps its
   * expiry, and any other never expires. To remove an expiry, delete the key before you set it.
   */
  readonly ttlMs?: number | undefined;
}

export interface TransactionOptions extends Pick<KeyOptions, "held"> {
  /**
   * How long each request may take, including retries. Once this time has passed since the call, a conflict throws
   * `contended` instead of running the function again. Default: the `deadlineMs` of `patterns` or `createClient`, or else 10 s.
   */
  readonly deadlineMs?: number | undefined;
  /** Aborts the transaction, which then throws the signal's reason. A commit that is already in flight may still be applied. */
  readonly signal?: AbortSignal | undefined;
}
