/**
 * @module
 * Orders are sent continuously, and three workers process them. Every accepted order must be processed even if workers die, and
 * each customer's orders in sequence.
 */
import { signal } from "@preact/signals";
import { asRecord } from "../../../../shared/kernel/as-record.ts";
import type { DemoContext } from "../../demo-runtime/demo-context.ts";
import { InvariantCheck } from "../../demo-runtime/invariant-check.ts";
import { unwrap } from "../../view/unwrap.ts";
import {
  applyPoll,
  countWaiting,
  customerOf,
  DELIVERIES_MAX,
  heldBy,
  isOutOfDeliveries,
  newOrder,
  type Order,
  type Orders,
  PARTITIONS,
  VISIBILITY_MS,
  WAITING,
  WAITING_MAX,
  withOrderChange,
  withoutOrder,
} from "./orders.ts";

export const WORKERS = ["Ann", "Ben", "Cleo"];
const GROUP = "/line-streams/topics/{topic}/groups/{group}";
const WORK_MS = 500;

const parseOrderNumber = (payload: unknown) => Number(asRecord(payload)["order"]);

export class Shop {
  readonly description = signal("The shop opens …");
  readonly orders = signal<Orders>(new Map());
  /** The workers that were killed, and no longer send requests. */
  readonly dead = signal<readonly string[]>([]);
  readonly accepted = signal(0);
  readonly done = signal(0);
  /** The number of accepted orders that disappeared with their topic. */
  readonly vanished = signal(0);
  /** Checks that no order is processed after a later one of the same customer. */
  readonly inOrder = new InvariantCheck();
  /** The time from the last kill until other workers had taken over all of that worker's orders. */
  readonly handOverMs = signal<number | null>(null);
  readonly #context: DemoContext;
  readonly #path: { readonly topic: string; readonly group: string };
  /** The workers that are currently processing an order. */
  readonly #busyWorkers = new Set<string>();
  /** The last processed order of each customer. */
  readonly #lastDone = new Map<string, number>();
  #lastKill = { worker: "", atMs: 0, left: new Set<number>(), takers: new Set<string>() };
  /** The orders that were accepted but unfinished when Redis went down. */
  #ordersBeforeOutage: readonly number[] | null = null;
  /** When the topic was created, or null while it does not exist. */
  #topicCreatedAtMs: number | null = null;
  #lastNumber = 0;

  constructor(context: DemoContext) {
    this.#context = context;
    this.#path = { topic: context.prefix, group: "workers" };
    context.addCleanup("DELETE /line-streams/topics/{topic}", { path: this.#path });
    context.every(250, async () => {
      if (this.#topicCreatedAtMs === null) await this.#createTopic();
      if (countWaiting(this.orders.value) < WAITING_MAX) await this.send(false);
    });
    for (const worker of WORKERS) context.every(0, () => this.#work(worker));
    context.every(500, () => this.#findDeadLetters());
    context.every(250, async () => this.#trackOutage());
  }

  /** @param isBad whether to send a poison message */
  async send(isBad: boolean): Promise<void> {
    const number = ++this.#lastNumber;
    this.orders.value = new Map(this.orders.value).set(number, newOrder(number, isBad));
    const body = { key: customerOf(number), payload: { order: number } };
    const message = { path: this.#path, body };
    const { data } = await this.#context.kv.request(
      "POST /line-streams/topics/{topic}/messages",
      message,
    );
    if (data === undefined || !("partition" in data)) return this.#forget(number);
    this.accepted.value += 1;
    // A worker may already have received the order.
    if (this.orders.value.get(number)?.at !== WAITING) return;
    this.#change(number, { partition: data.partition, dueMs: performance.now() });
    if (isBad)
      this.description.value = `**Order ${number} always fails.** The other orders continue …`;
  }

  /** Waits until a worker is processing an order, and then kills it. */
  async kill(): Promise<void> {
    const { pause, trace } = this.#context;
    const held = (name: string) => heldBy(this.orders.value, name).map(({ number }) => number);
    while (this.#busyWorkers.size === 0) await pause(20);
    const [worker = ""] = [...this.#busyWorkers].sort((a, b) => held(b).length - held(a).length);
    const left = new Set(held(worker));
    this.#lastKill = { worker, atMs: performance.now(), left, takers: new Set() };
    this.#busyWorkers.delete(worker);
    this.dead.value = [...this.dead.value, worker];
    trace.bar(worker, null);
    trace.mark(`${worker} killed`, "bad");
    this.description.value = `**${worker} was killed with ${left.size === 1 ? "an order" : `${left.size} orders`}.** Unacknowledged orders are redelivered to other workers after ${VISIBILITY_MS / 1000} s. Until then, later orders in their partitions wait …`;
  }

  startAgain(worker: string): void {
    this.dead.value = this.dead.value.filter((one) => one !== worker);
    this.#context.trace.mark(`${worker} started`, "good");
  }

  /** Redrives a dead letter, which the workers can now process. */
  async sendAgain({ number, at }: Order): Promise<void> {
    this.#change(number, { isBad: false, isLate: true, deliveries: 0 });
    await unwrap(
      this.#context.kv.request(`POST ${GROUP}/dead-letters/redrive`, this.#deadLetterRequest(at)),
    );
    // A worker may already have received the order.
    if (this.orders.value.get(number)?.at.kind !== "dead") return;
    this.#change(number, { at: WAITING, dueMs: performance.now() });
    this.description.value = `Order ${number} was redriven …`;
  }

  async discard({ number, at }: Order): Promise<void> {
    await unwrap(
      this.#context.kv.request(`POST ${GROUP}/dead-letters/discard`, this.#deadLetterRequest(at)),
    );
    this.#forget(number);
    this.description.value = `Order ${number} was discarded.`;
  }

  async #createTopic(): Promise<void> {
    const { kv, withRetries } = this.#context;
    const path = this.#path;
    const topic = { path, body: { partitions: PARTITIONS } };
    await unwrap(withRetries(() => kv.request("PUT /line-streams/topics/{topic}", topic)));
    const rules = { visibilityMs: VISIBILITY_MS, maxDeliveries: DELIVERIES_MAX, ordered: true };
    const group = { path, body: { from: "earliest", ...rules } };
    await unwrap(withRetries(() => kv.request(`PUT ${GROUP}`, group)));
    this.vanished.value += this.#acceptedNumbers().length;
    [this.orders.value, this.#topicCreatedAtMs] = [new Map(), performance.now()];
    this.description.value =
      "Customers send orders, and three workers process them. Kill a worker while it holds some: the others must take them over.";
  }

  /** Receives up to two orders, processes them in sequence, and acknowledges each one. */
  async #work(by: string): Promise<void> {
    const { kv, pause, trace } = this.#context;
    const [path, beganMs] = [this.#path, performance.now()];
    if (this.#topicCreatedAtMs === null || this.dead.value.includes(by)) return pause(100);
    const poll = { path, body: { consumer: by, max: 2, waitMs: 1_000 } };
    const { data, error } = await kv.request(`POST ${GROUP}/poll`, poll);
    // The store was wiped, so the topic must be created again.
    if (error?.code === "no_such_group" && beganMs > this.#topicCreatedAtMs)
      this.#topicCreatedAtMs = null;
    if (data === undefined) return pause(500);
    const got = data.messages.map((message) => ({
      ...message,
      number: parseOrderNumber(message.payload),
    }));
    this.orders.value = applyPoll(this.orders.value, {
      by,
      beganMs,
      endedMs: performance.now(),
      got,
    });
    for (const { number } of got) this.#recordTakeover(number, by);
    for (const { number, partition, receipt } of got) {
      this.#busyWorkers.add(by);
      trace.bar(by, `var(--c${partition + 1})`);
      await pause(WORK_MS);
      if (!this.#busyWorkers.delete(by)) return;
      trace.bar(by, null);
      const [isBad, receipts] = [this.orders.value.get(number)?.isBad, [receipt]];
      const settled = await (isBad
        ? kv.request(`POST ${GROUP}/nack`, { path, body: { receipts, delayMs: 100 } })
        : kv.request(`POST ${GROUP}/ack`, { path, body: { receipts } }));
      const order = this.orders.value.get(number);
      if (order !== undefined && settled.error === undefined) this.#recordSettled(order);
    }
  }

  #recordTakeover(number: number, by: string): void {
    const { worker, atMs, left, takers } = this.#lastKill;
    if (!left.delete(number)) return;
    takers.add(by);
    if (left.size > 0) return;
    this.handOverMs.value = performance.now() - atMs;
    this.#context.trace.mark("handed over", "good");
    this.description.value = `**${[...takers].join(" and ")} took over from ${worker}.** Nothing is lost.`;
  }

  #recordSettled({ number, isBad, isLate, deliveries }: Order): void {
    if (isBad) {
      this.#change(number, { at: WAITING, dueMs: performance.now() });
      this.description.value = `**Order ${number} always fails.** ${deliveries} of ${DELIVERIES_MAX} attempts have failed. The other orders continue …`;
      return;
    }
    this.#forget(number);
    this.done.value += 1;
    if (isLate) {
      this.description.value = `**Order ${number} is done.** It was redriven from the dead letters.`;
      return;
    }
    this.inOrder.check(number > (this.#lastDone.get(customerOf(number)) ?? 0));
    this.#lastDone.set(customerOf(number), number);
  }

  /** Looks up the dead letters of orders that have used up their deliveries. */
  async #findDeadLetters(): Promise<void> {
    const all = [...this.orders.value.values()];
    const exhaustedOrders = all.filter((order) => isOutOfDeliveries(order, performance.now()));
    if (exhaustedOrders.length === 0) return;
    const { data } = await this.#context.kv.request(`GET ${GROUP}/dead-letters`, {
      path: this.#path,
    });
    for (const { id, payload } of data?.deadLetters ?? []) {
      const number = parseOrderNumber(payload);
      if (!exhaustedOrders.some((order) => order.number === number)) continue;
      this.#change(number, { at: { kind: "dead", id } });
      this.description.value = `**Order ${number} has failed ${DELIVERIES_MAX} times and is a dead letter.** It stays there until you redrive or discard it.`;
    }
  }

  #trackOutage(): void {
    if (this.#context.faults?.broken.value?.has("main")) {
      this.#ordersBeforeOutage = this.#acceptedNumbers();
      this.description.value =
        "**Redis is down.** New orders are rejected with an error. Those already accepted are safe on disk …";
    } else if (this.#ordersBeforeOutage !== null) {
      const left = this.#acceptedNumbers().filter((one) =>
        this.#ordersBeforeOutage?.includes(one),
      ).length;
      this.description.value = `**Redis is back.** ${left > 0 ? `Orders left from before the outage: ${left} …` : "All orders accepted before the outage are done."}`;
      if (left === 0) this.#ordersBeforeOutage = null;
    }
  }

  /** Returns the numbers of the accepted orders that are unfinished, except for poison messages. */
  #acceptedNumbers(): readonly number[] {
    const all = [...this.orders.value.values()];
    return all.filter((one) => one.partition !== null && !one.isBad).map(({ number }) => number);
  }

  #deadLetterRequest(at: Order["at"]) {
    return { path: this.#path, body: { ids: at.kind === "dead" ? [at.id] : [] } };
  }

  #change(number: number, change: Partial<Order>): void {
    this.orders.value = withOrderChange(this.orders.value, number, change);
  }

  #forget(number: number): void {
    this.orders.value = withoutOrder(this.orders.value, number);
  }
}
