/**
 * @module
 * The Durable Object of one topic. It wakes waiting polls (`waiting-polls.ts`), and takes care of dead consumers and old messages
 * by an alarm (`topic-maintenance.ts`). Delivery does not depend on it.
 *
 * A poll waits on a WebSocket, which stays open while the object hibernates. A restarted object does not know the polls, and
 * they register again. The name of the topic is stored, because the alarm needs it.
 *
 * The object may lose its memory at any time without losing a message or a wake-up (`functions/line-streams/consume.ts`). Polls
 * reconnect after a random delay of up to 10 ms for each one that waited. If a producer cannot reach the object, the Worker tries
 * again after the response; failing that, a poll finds the message at the end of its wait, or the next poll at its start.
 *
 * Waiting is not billed, because each poll keeps its own timer. The object has one only while a poll is fetching, or while polls
 * wait for a message that is due later. Waiting in a call of `next`, as Workers of earlier versions do, is billed.
 *
 * The class has two more uses: one instance per group of `consumers()`, which only delivers
 * (`functions/line-streams/consumers/push-consumer.ts`), and one per tenant and pattern, which only wakes the watchers of keys
 * (`functions/http/key-value/watch.ts`).
 */
import { DurableObject } from "cloudflare:workers";
import type { WorkerEnv } from "../../shared/config/read-binding.ts";
import { deadlineAfter } from "../../shared/kernel/deadline.ts";
import { UpstreamError } from "../../shared/kernel/errors.ts";
import { after, sleep } from "../../shared/kernel/time.ts";
import { MAINTENANCE_MS_MIN } from "../../shared/protocols/line-streams/limits.ts";
import {
  EXPIRED,
  type MonitorObject,
  type Registration,
  type SocketWait,
  WAITERS_HEADER,
  type Wake,
} from "../../shared/protocols/waiting/monitor.ts";
import { registerExportedClass } from "../binding-fallback.ts";
import { type ObjectStores, objectStores } from "../redis-stores.ts";
import { wakeBy } from "../set-alarm.ts";
import {
  type MaintenanceResult,
  maintainTopic,
  type Unexpired,
  type WatchedTopic,
} from "./topic-maintenance.ts";
import { LOOK_MS_MAX, WaitingPolls } from "./waiting-polls.ts";

/** Deadline of one round of upkeep. */
const ROUND_MS = 20_000;

/** `everyMs` is the pause after a failed round. */
const SCHEMA = `
  CREATE TABLE IF NOT EXISTS watched (
    one INTEGER PRIMARY KEY CHECK (one = 1), instance TEXT NOT NULL, tenant TEXT NOT NULL, topic TEXT NOT NULL,
    everyMs INTEGER NOT NULL
  )
`;

const UNEXPIRED = "unexpired";

type Row = { instance: string; tenant: string; topic: string; everyMs: number };

/** What a socket carries through a hibernation, until it is answered. */
interface Attached extends Pick<SocketWait, "group" | "waiter"> {
  readonly consumer: string | undefined;
  readonly untilMs: number;
}

const attachedTo = (socket: WebSocket): Attached | null => socket.deserializeAttachment();

const clock = () => Date.now();

registerExportedClass("StreamMonitor");

export class StreamMonitor extends DurableObject<WorkerEnv> implements MonitorObject {
  readonly #room = new WaitingPolls({ clock, after });
  readonly #stores: ObjectStores;

  constructor(ctx: DurableObjectState, env: WorkerEnv) {
    super(ctx, env);
    ctx.storage.sql.exec(SCHEMA);
    this.#stores = objectStores(env, clock);
    for (const socket of ctx.getWebSockets()) {
      const wait = attachedTo(socket);
      if (wait === null) continue;
      // One that has stayed beyond its time is not registered, and gets `unknown`.
      if (clock() < wait.untilMs) this.#room.register(wait.group, wait.waiter, wait.consumer);
      void this.#answer(socket, this.#room.next(wait.group, wait.waiter, null, null));
    }
  }

  /** Messages that are appended after this call wake the waiter, or another one of its group. */
  async register(
    group: string,
    waiter: string,
    consumer?: string,
    mayQueue?: boolean,
  ): Promise<Registration> {
    return this.#room.register(group, waiter, consumer, mayQueue);
  }

  /** `next` over a WebSocket: its one message is the response. The waiter sends a message when it times out. */
  override async fetch(request: Request): Promise<Response> {
    const query = decodeURIComponent(new URL(request.url).search.slice(1));
    const { group, waiter, waitMs, dueInMs }: SocketWait = JSON.parse(query);
    const { 0: theirs, 1: ours } = new WebSocketPair();
    const consumer = this.#room.consumerOf(group, waiter);
    const untilMs = clock() + waitMs + LOOK_MS_MAX;
    this.ctx.acceptWebSocket(ours);
    ours.serializeAttachment({ group, waiter, consumer, untilMs } satisfies Attached);
    void this.#answer(ours, this.#room.next(group, waiter, null, dueInMs));
    const headers = { [WAITERS_HEADER]: String(this.#room.size) };
    return new Response(null, { status: 101, webSocket: theirs, headers });
  }

  override webSocketMessage(socket: WebSocket, message?: string | ArrayBuffer): void {
    const wait = attachedTo(socket);
    if (wait === null) return;
    if (message === EXPIRED) this.#room.expired(wait.group, wait.waiter);
    else this.#room.endWait(wait.group, wait.waiter);
  }

  override webSocketClose(socket: WebSocket): void {
    const wait = attachedTo(socket);
    if (wait !== null) this.#room.done(wait.group, wait.waiter, false);
  }

  override webSocketError(socket: WebSocket): void {
    this.webSocketClose(socket);
  }

  /**
   * Resolves when the waiter has to fetch, or after `waitMs`. `unknown`: it has to register again. Workers of earlier
   * versions wait here.
   */
  async next(group: string, waiter: string, waitMs: number, dueInMs: number | null): Promise<Wake> {
    return await this.#room.next(group, waiter, waitMs, dueInMs);
  }

  /** The waiter has ended. With `hasMore` another one of its group is woken. */
  async done(group: string, waiter: string, hasMore: boolean): Promise<void> {
    this.#room.done(group, waiter, hasMore);
  }

  /** The consumer was removed: its waiters end. */
  async dismiss(group: string, consumer: string): Promise<void> {
    this.#room.dismiss(group, consumer);
  }

  /** Messages were appended to the topic. */
  async appended(): Promise<void> {
    this.#room.wakeOneOfEach();
  }

  /** Keys were written. Who waits for a key is in the group of its name. */
  async changed(keys: readonly string[]): Promise<void> {
    for (const key of keys) this.#room.wakeAll(key);
  }

  /** Messages of the group can be delivered in `dueInMs`. */
  async due(group: string, dueInMs: number): Promise<void> {
    if (dueInMs <= 0) this.#room.wakeOne(group);
    else this.#room.due(group, dueInMs);
  }

  /** There may be something to do for this topic in `inMs`. Safe to retry. */
  async watch(
    { instance, tenant, topic }: WatchedTopic,
    inMs: number = MAINTENANCE_MS_MIN,
  ): Promise<void> {
    if (this.#watched() === undefined) {
      this.ctx.storage.sql.exec(
        "INSERT INTO watched VALUES (1, ?, ?, ?, ?)",
        instance,
        tenant,
        topic,
        MAINTENANCE_MS_MIN,
      );
    }
    await this.#wakeIn(inMs);
  }

  /** One round of upkeep. The platform may run it twice, which is harmless. Without work for a next one, it is the last. */
  override async alarm(): Promise<void> {
    const { storage } = this.ctx;
    const { sql } = storage;
    const watched = this.#watched();
    if (watched === undefined) return;
    const done = await this.#round(watched);
    if (done === null) {
      // With an alarm, the topic was created again during the round.
      if ((await storage.getAlarm()) === null) sql.exec("DELETE FROM watched");
      return;
    }
    const isFailed = done === "failed";
    // Doubles without a cap, so that old messages are eventually deleted, and a store that stays down is rarely called.
    const everyMs = isFailed ? 2 * watched.everyMs : MAINTENANCE_MS_MIN;
    if (everyMs !== watched.everyMs) sql.exec("UPDATE watched SET everyMs = ?", everyMs);
    const nextInMs = isFailed ? everyMs : done.nextInMs;
    if (nextInMs !== null) await this.#wakeIn(nextInMs);
  }

  async #answer(socket: WebSocket, answer: Promise<Wake>): Promise<void> {
    const wake = await answer;
    try {
      socket.serializeAttachment(null);
      socket.send(wake);
      socket.close(1000);
    } catch {
      // The waiter has gone. The room passes its wake-up on.
    }
  }

  #watched(): Row | undefined {
    return this.ctx.storage.sql.exec<Row>("SELECT * FROM watched").toArray()[0];
  }

  async #wakeIn(inMs: number): Promise<void> {
    await wakeBy(this.ctx.storage, clock() + Math.max(MAINTENANCE_MS_MIN, inMs));
  }

  /** Null when the topic does not exist any more. */
  async #round(watched: WatchedTopic): Promise<MaintenanceResult | "failed" | null> {
    const deadline = deadlineAfter(clock, ROUND_MS);
    const attempts = { deadline, clock, random: Math.random, sleep };
    try {
      const redis = this.#stores.redisNamed("redis", deadline);
      const { kv } = this.ctx.storage;
      const unexpired = kv.get<Unexpired>(UNEXPIRED);
      const done = await maintainTopic(
        { redis, attempts, unexpired, newId: () => crypto.randomUUID() },
        watched,
      );
      if (done?.unexpired) kv.put(UNEXPIRED, done.unexpired);
      for (const group of done?.dueGroups ?? []) this.#room.wakeOne(group);
      return done;
    } catch (error) {
      if (!(error instanceof UpstreamError)) throw error;
      return "failed";
    }
  }
}
