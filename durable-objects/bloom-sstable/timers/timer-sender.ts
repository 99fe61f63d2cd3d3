/**
 * @module
 * Moves a message for each due timer into the outbox, and keeps the alarm set for the next one.
 *
 * 1. A timer's row moves on to its next repeat in the transaction that adds its message.
 * 2. While a topic's messages are stuck, its timers stay in the index, where they can still be canceled and do not repeat.
 *    The outbox then sets the alarm and raises the alert.
 * 3. It needs only the index, so damage to the log or the tables stops no timer.
 */
import type { Clock } from "../../../shared/kernel/time.ts";
import { throttledWarning } from "../../../shared/kernel/warnings.ts";
import {
  RETRY_MS_MAX,
  registeredSender,
  type SenderHost,
  STALLED_MS,
} from "../../../shared/protocols/outbox/topic-sender.ts";
import { isAlarmLost } from "../../set-alarm.ts";
import { backoffMs } from "../outbox/backoff.ts";
import { plainLane } from "../outbox/lanes.ts";
import { OutboxRows } from "../outbox/outbox-rows.ts";
import type { Sql } from "../rows/sql.ts";
import { textOfKey } from "../table/byte-key.ts";
import type { AddressedMessage } from "../write-types.ts";
import { type TimerChange, type TimerOwner, type TimerRow, TimerRows } from "./timer-rows.ts";
import { REPEATING_SENDS, type TimerStats, timerStats } from "./timer-stats.ts";

const REPEAT_MS_MIN = 5 * 60_000;
const REPEAT_MS_MAX = 86_400_000;
const REPEAT_FACTOR = 4;
/** How many timers one alarm or call sends. */
const SENDS_MAX = 1_000;
/** A topic's timers wait while the outbox has this many messages for it. */
const BACKLOG_MAX = 10_000;
const NEVER = Number.POSITIVE_INFINITY;
const ENCODER = new TextEncoder();

/** With `key`, that key's timer. Otherwise, those that were never sent and are due by `untilMs`. */
export interface TimerSelection {
  readonly key?: string | undefined;
  readonly topic?: string | undefined;
  readonly untilMs?: number | undefined;
}

export interface SentTimers {
  readonly sent: number;
  readonly hasMore: boolean;
  readonly isHeld: boolean;
}

interface TimerSenderDeps {
  readonly sql: Sql;
  /** Names the store in the log. */
  readonly label: (tenant?: string) => string;
  readonly storeId: string;
  readonly host: SenderHost;
  readonly clock: Clock;
  /** Whether an import holds all timers back. Call `schedule` when that ends. */
  readonly isHeld: () => boolean;
  /** Sets the alarm without an await, unless it is set to fire earlier. */
  readonly wakeBy: (atMs: number) => void;
  readonly getAlarm: () => Promise<number | null>;
  /** Called in the commit that has added messages to the outbox. */
  readonly onMessages: (messages: readonly AddressedMessage[]) => void;
  readonly onDamage: () => void;
}

export class TimerSender {
  readonly #deps: TimerSenderDeps;
  readonly #outbox: OutboxRows;
  readonly #warn: (message: string) => void;
  #rows: TimerRows;
  #nextMs: number | undefined;
  /** Whether this instance has set the alarm. That of an earlier one may be lost. */
  #hasSetAlarm = false;
  #hasReadAlarm = false;

  constructor(deps: TimerSenderDeps) {
    this.#deps = deps;
    this.#rows = new TimerRows(deps.sql);
    this.#outbox = new OutboxRows(deps.sql);
    this.#warn = throttledWarning(deps.clock);
  }

  /** No timer can be sent before this time. Canceling one does not postpone it. */
  get nextMs(): number {
    this.#nextMs ??= this.#findNextMs();
    return this.#nextMs;
  }

  /** Call it after the index has changed, before the next await. */
  changed(changes: readonly TimerChange[]): void {
    const times = changes.flatMap(({ timer }) => timer?.nextMs ?? []);
    if (times.length === 0) return;
    if (!this.#rows.exists) this.#rows = new TimerRows(this.#deps.sql);
    const atMs = times.reduce((a, b) => Math.min(a, b), this.nextMs);
    if ((atMs < this.nextMs || !this.#hasSetAlarm) && !this.#deps.isHeld()) this.#wakeAt(atMs);
  }

  /** Call it for each call to the store. The platform can lose an alarm, and drops one that keeps failing. */
  called(): void {
    if (!this.#rows.exists || this.nextMs === NEVER) return;
    if (isAlarmLost(this.nextMs, this.#deps.clock())) this.schedule();
    else if (!this.#hasSetAlarm && !this.#hasReadAlarm)
      this.#deps.host.waitUntil(this.#checkEarlierAlarm());
  }

  /** Sets the alarm for the next timer. */
  schedule(): void {
    this.#wakeAt(this.#findNextMs());
  }

  /** Sends the timers that are due and fit into this alarm, and sets the alarm for the rest. It never throws. */
  sendDue(): void {
    if (!this.#rows.exists) return;
    const nowMs = this.#deps.clock();
    let due: readonly TimerRow[] = [];
    try {
      if (!this.#deps.isHeld()) due = this.#openTopics().filter(({ nextMs }) => nextMs <= nowMs);
      // Each topic gets its share, so that a backlog in one does not delay the others.
      const share = Math.ceil(SENDS_MAX / due.length);
      this.#send(due.flatMap(({ topic }) => this.#rows.due(topic, nowMs, share)));
    } catch (error) {
      const overdueMs = nowMs - Math.min(nowMs, ...due.map(({ nextMs }) => nextMs));
      this.#wakeAt(nowMs + backoffMs(due.length > 0 ? overdueMs : STALLED_MS));
      for (const row of due) this.#reportFailure(row, nowMs - row.nextMs, "internal", error);
      if (due.length === 0)
        this.#warn(`${this.#deps.label()} could not read its timers (${error}).`);
    }
  }

  /** Sends timers whether or not they are due. One that is sent early is sent again at its time. */
  sendNow({ key, topic, untilMs = Number.MAX_SAFE_INTEGER }: TimerSelection): SentTimers {
    const isHeld = this.#deps.isHeld();
    if (isHeld || !this.#rows.exists) return { sent: 0, hasMore: false, isHeld };
    const isWanted = (row: TimerRow | null): row is TimerRow =>
      row !== null && (topic === undefined || row.topic === topic);
    if (key !== undefined) {
      return { sent: this.#send([this.#rows.find(key)].filter(isWanted)), hasMore: false, isHeld };
    }
    const rows: TimerRow[] = [];
    for (const first of this.#rows.earliest().filter(isWanted)) {
      const limit = SENDS_MAX - rows.length;
      rows.push(...this.#rows.due(first.topic, untilMs, limit, { isUnsent: true }));
    }
    rows.sort((a, b) => a.nextMs - b.nextMs);
    return { sent: this.#send(rows), hasMore: rows.length === SENDS_MAX, isHeld };
  }

  /** Returns undefined if the store has never had a timer. */
  stats(): TimerStats | undefined {
    const { clock, isHeld } = this.#deps;
    return this.#rows.exists ? { ...timerStats(this.#rows, clock()), isHeld: isHeld() } : undefined;
  }

  /** The next call may come long after a timer is due. Setting the alarm unread would bill a row for each wake. */
  async #checkEarlierAlarm(): Promise<void> {
    const { getAlarm, clock } = this.#deps;
    this.#hasReadAlarm = true;
    const setForMs = (await getAlarm()) ?? NEVER;
    if (setForMs > this.nextMs || isAlarmLost(setForMs, clock())) this.schedule();
  }

  /** Returns how many messages it has added to the outbox. */
  #send(rows: readonly TimerRow[]): number {
    const { sql, clock, onMessages, onDamage } = this.#deps;
    const nowMs = clock();
    const intact = rows.filter(({ isIntact }) => isIntact);
    const damaged = rows.filter(({ isIntact }) => !isIntact);
    const sent = intact.filter(({ atMs, untilMs }) => untilMs > Math.max(atMs, nowMs));
    const expired = intact.filter(({ untilMs }) => untilMs <= nowMs);
    const messages = sent.length === 0 ? [] : toMessages(sent, this.#owner());
    if (rows.length > 0) {
      sql.atomically(() => {
        this.#rows.keep(expired.map(({ key }) => ({ key, timer: null })));
        this.#rows.keep(sent.map((row) => repeated(row, nowMs)));
        for (const row of damaged) this.#rows.postpone(row, nowMs + RETRY_MS_MAX);
        this.#outbox.keep(messages, nowMs);
      });
    }
    this.schedule();
    if (messages.length > 0) onMessages(messages);
    this.#warnOfRepeats(sent);
    const [firstDamaged] = damaged;
    if (firstDamaged !== undefined) {
      this.#reportFailure(firstDamaged, nowMs - firstDamaged.atMs, "corrupt");
      onDamage();
    }
    return messages.length;
  }

  #owner(): TimerOwner {
    const owner = this.#rows.owner();
    if (owner !== null) return owner;
    throw new Error("The row with the store's name is damaged. Set any timer to replace it.");
  }

  #wakeAt(atMs: number): void {
    this.#nextMs = atMs;
    this.#hasSetAlarm = atMs !== NEVER;
    if (atMs !== NEVER) this.#deps.wakeBy(atMs);
  }

  #findNextMs(): number {
    if (!this.#rows.exists || this.#deps.isHeld()) return NEVER;
    return Math.min(...this.#openTopics().map(({ nextMs }) => nextMs));
  }

  /** Returns the next timer of each topic whose messages are not stuck. */
  #openTopics(): readonly TimerRow[] {
    const earliest = this.#rows.earliest();
    const owner = earliest.length > 0 && this.#outbox.exists ? this.#rows.owner() : null;
    return earliest.filter(({ topic }) => {
      const lane = owner && plainLane({ ...owner, topic });
      const head = lane === null ? undefined : this.#outbox.head(lane);
      if (lane === null || head === undefined) return true;
      return head.error === null && this.#outbox.size(lane).messages < BACKLOG_MAX;
    });
  }

  #warnOfRepeats(sent: readonly TimerRow[]): void {
    const repeating = sent.filter(({ sends }) => sends + 1 >= REPEATING_SENDS);
    const [first] = repeating;
    if (first === undefined) return;
    const others = repeating.length > 1 ? `, and ${repeating.length - 1} more keep repeating` : "";
    console.warn(
      `${this.#deps.label(this.#owner().tenant)} has sent the timer of ${JSON.stringify(textOfKey(first.key))} to the topic "${first.topic}" ${first.sends + 1} times${others}. Its handler must delete the key, or move or cancel the timer.`,
    );
  }

  #reportFailure({ topic }: TimerRow, ageMs: number, code: string, error?: unknown): void {
    const { host, storeId, label } = this.#deps;
    const { instance = "", tenant } = this.#rows.owner() ?? {};
    const alert = ageMs < STALLED_MS ? "" : " This is outbox_stalled.";
    this.#warn(
      `${label(tenant)} could not send a timer to the topic "${topic}", and will retry (${error ?? code}).${alert}`,
    );
    const waiting = { to: { instance, tenant: tenant ?? "-", topic }, laneId: storeId, ageMs };
    registeredSender.sender?.reportFailure(host, waiting, code, error);
  }
}

function repeated(row: TimerRow, nowMs: number): TimerChange {
  const { key, atMs, untilMs, sends } = row;
  const repeatMs = Math.min(REPEAT_MS_MAX, REPEAT_MS_MIN * REPEAT_FACTOR ** sends);
  const nextMs = Math.min(untilMs, atMs > nowMs ? atMs : nowMs + repeatMs);
  return { key, timer: { ...row, nextMs, sends: sends + 1 } };
}

function toMessages(
  rows: readonly TimerRow[],
  { instance, tenant, store }: TimerOwner,
): readonly AddressedMessage[] {
  return rows.map(({ key, topic, atMs }) => ({
    to: { instance, tenant, topic },
    key: undefined,
    payload: new Uint8Array(
      ENCODER.encode(JSON.stringify({ store, key: textOfKey(key), at: atMs })),
    ),
    delayMs: 0,
    deliverAtMs: undefined,
  }));
}
