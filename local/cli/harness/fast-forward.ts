/**
 * @module
 * Skips the waits of a topic's messages for `drain`: first the backoffs, and then one due time after another. A delay
 * ends only while no handler is at work, because one may still cancel that message.
 */
import type { Invoke } from "../../../shared/client/methods/invoke.ts";
import { allEntries } from "../../../shared/client/methods/pages.ts";
import {
  GROUP,
  type InFlightMessage,
  TOPIC,
} from "../../../shared/client/patterns/line-streams/list-messages.ts";
import type {
  GroupStats,
  TopicStats,
} from "../../../shared/client/patterns/line-streams/methods.ts";

/** How long a group that `drain` does not wait for may take to start on its messages. It may have no consumer at all. */
const START_TIMEOUT_MS = 2_000;

export class FastForward {
  readonly #invoke: Invoke;
  readonly #topic: string;
  /** The other groups that have messages but run none, and since when that has not changed. */
  readonly #stalled = new Map<string, { readonly state: string; readonly sinceMs: number }>();
  /** The first message that each group was running in the last round. */
  readonly #runningIds = new Map<string, string | undefined>();

  /** `invoke` takes stored names, and `topic` is one. */
  constructor(invoke: Invoke, topic: string) {
    this.#invoke = invoke;
    this.#topic = topic;
  }

  async endBackoffs(groups: readonly GroupStats[]): Promise<void> {
    for (const stats of groups.filter(({ pausedAt }) => !pausedAt)) {
      const inFlight = await this.#listInFlight(stats);
      await this.#endRateLimitWait(stats.group, inFlight);
      for (const message of inFlight)
        if (message.state === "retrying") await this.#retryNow(stats.group, message);
    }
  }

  /**
   * Delivers the messages with the earliest due time, unless one of the topic's groups is at work. Returns true instead
   * if the timer that is due at `timerAt` comes first.
   */
  async endNextDelay({ groups, delayed }: TopicStats, timerAt: number): Promise<boolean> {
    if ((await Promise.all(groups.map((stats) => this.#isAtWork(stats)))).includes(true))
      return false;
    const path = { topic: this.#topic };
    const { messages } = await this.#invoke(`GET ${TOPIC}/delayed`, { path });
    // A message that has fallen due since the stats were read may be running by now.
    if ((await this.#invoke(`GET ${TOPIC}`, { path })).delayed !== delayed) return false;
    const soonest = messages[0]?.deliverAt ?? Number.POSITIVE_INFINITY;
    if (timerAt < soonest) return true;
    for (const { id, deliverAt } of messages.filter((each) => each.deliverAt === soonest))
      await this.#invoke(`POST ${TOPIC}/deliver-now`, { path, body: { id, deliverAt } });
    return false;
  }

  /** Whether one of the group's handlers is running, or seems about to start. */
  async #isAtWork(stats: GroupStats): Promise<boolean> {
    const { group, lag, pending, pausedAt, consumers } = stats;
    const earlier = this.#stalled.get(group);
    this.#stalled.delete(group);
    const inFlight = await this.#listInFlight(stats);
    await this.#endRateLimitWait(group, inFlight);
    // A handler that has finished since the stats were read may have sent another message.
    if (inFlight.length !== pending || inFlight.some(({ state }) => state === "running"))
      return true;
    const nowMs = Date.now();
    const hasDue = lag > 0 || inFlight.some(({ nextAttemptAt }) => (nextAttemptAt ?? 0) <= nowMs);
    if (pausedAt || !hasDue) return false;
    // A group without consumers gets its time only once, however its backlog grows.
    const state = consumers.length === 0 ? "" : `${lag} ${pending}`;
    const sinceMs = earlier?.state === state ? earlier.sinceMs : nowMs;
    this.#stalled.set(group, { state, sinceMs });
    return nowMs - sinceMs < START_TIMEOUT_MS;
  }

  /** A message that keeps running may be in a batch that waits for a rate limit. A retry ends that wait. */
  async #endRateLimitWait(group: string, inFlight: readonly InFlightMessage[]): Promise<void> {
    const running = inFlight.find(({ state }) => state === "running");
    if (running && running.id === this.#runningIds.get(group)) await this.#retryNow(group, running);
    this.#runningIds.set(group, running?.id);
  }

  async #retryNow(
    group: string,
    { id, deliveries, nextAttemptAt }: InFlightMessage,
  ): Promise<void> {
    const path = { topic: this.#topic, group };
    await this.#invoke(`POST ${GROUP}/retry-now`, {
      path,
      body: { id, deliveries, nextAttemptAt },
    });
  }

  async #listInFlight({ group, pending }: GroupStats): Promise<InFlightMessage[]> {
    if (pending === 0) return [];
    const path = { topic: this.#topic, group };
    const read = (cursor?: string) =>
      this.#invoke(`GET ${GROUP}/in-flight`, { path, query: { cursor } });
    const messages: InFlightMessage[] = [];
    for await (const message of allEntries(read, (page) => page.messages)) messages.push(message);
    return messages;
  }
}
