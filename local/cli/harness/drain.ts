/** @module Waits until a topic's consumers have nothing left to do. */
import { setTimeout as sleep } from "node:timers/promises";
import type { Kv } from "../../../shared/client/patterns/create-kv.ts";
import type { DeadLetter, TopicStats } from "../../../shared/client/patterns/line-streams.ts";

const TIMEOUT_MS = 20_000;
const POLL_MS = 50;

export interface DrainOptions {
  /** Waits for this group only. Default: all of the topic's groups. */
  readonly group?: string | undefined;
  /** Does not wait for delayed messages that are not due yet. Default: false. */
  readonly skipDelayed?: boolean | undefined;
  /** Default: 20 s. Keep it below the test's own timeout, so that you see the error that lists the remaining work. */
  readonly timeoutMs?: number | undefined;
}

export type GroupDeadLetter<Payload = unknown> = DeadLetter<Payload> & { group: string };

export async function drain<Payload>(
  kv: Kv,
  name: string,
  { group: onlyGroup, skipDelayed = false, timeoutMs = TIMEOUT_MS }: DrainOptions = {},
): Promise<GroupDeadLetter<Payload>[]> {
  const topic = kv.topic<Payload>(name);
  const timeout = AbortSignal.timeout(Math.ceil(timeoutMs));
  for (;;) {
    const stats = await topic.stats();
    const groups = stats.groups.filter(({ group }) => group === (onlyGroup ?? group));
    const backlog = remainingWork({ groups, delayed: skipDelayed ? 0 : stats.delayed }, onlyGroup);
    if (backlog === null) {
      const letters: GroupDeadLetter<Payload>[] = [];
      for (const { group } of groups) {
        for await (const letter of topic.group(group).deadLetters())
          letters.push({ ...letter, group });
      }
      return letters;
    }
    if (timeout.aborted)
      throw new Error(`The topic "${name}" was not drained within ${timeoutMs} ms. ${backlog}`);
    await sleep(POLL_MS);
  }
}

/** Describes the remaining work, or returns null if there is none. */
function remainingWork(
  { groups, delayed }: Pick<TopicStats, "groups" | "delayed">,
  onlyGroup: string | undefined,
): string | null {
  if (groups.length === 0) return `It has no consumer group${onlyGroup ? ` "${onlyGroup}"` : ""}.`;
  const busy = groups.find(({ lag, lagIsExact, pending }) => lag + pending > 0 || !lagIsExact);
  if (busy !== undefined)
    return `The group "${busy.group}" has ${busy.lag} undelivered and ${busy.pending} unacknowledged messages. If its handler fails, lower its retryMs or maxDeliveries. debug() prints the Worker's log.`;
  return delayed > 0
    ? `It has ${delayed} delayed messages. To ignore them, set skipDelayed.`
    : null;
}
