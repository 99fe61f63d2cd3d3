/** @module The topics and their groups: lag, messages, consumers and dead letters. */

import { useRef } from "preact/hooks";
import { formatCount } from "../../../../shared/kernel/format-count.ts";
import type { DataProps } from "../../app/panels.ts";
import { Browser, type ListEntry, type Query } from "../../view/data/browser.tsx";
import { Command } from "../../view/data/command-button.tsx";
import { checkExists, checkUnchanged } from "../../view/data/conflicts.ts";
import { Loaded } from "../../view/data/data-loader.tsx";
import { displayName } from "../../view/data/display-name.ts";
import { parseJsonInput } from "../../view/data/format-value.ts";
import { Facts, Fold, formatTime, Table } from "../../view/data/layout-parts.tsx";
import { formatDuration } from "../../view/format.ts";
import { DeadLetters } from "./dead-letters.tsx";
import { KeySearch } from "./key-search.tsx";
import { CancelSend, PauseOrResume } from "./message-commands.tsx";
import {
  DelayedMessages,
  InFlightMessages,
  RetainedMessages,
  WaitingMessages,
} from "./messages.tsx";
import { GROUP, type Group, TOPIC, type TopicProps } from "./queue-api.ts";

const MINUTE_MS = 60_000;

const MESSAGE_FIELDS = {
  payload: { label: "Message (JSON)", kind: "lines" },
  key: { label: "Key (optional)", isOptional: true },
  minutes: { label: "Delay in minutes", value: "0", kind: "number", sentAs: "delayMs" },
} as const;

export function Data({ kv }: DataProps) {
  /** A topic whose statistics fail is still listed, and shows the error when it is opened. */
  const loadEntry = async ({ topic }: { readonly topic: string }) => {
    const { data } = await kv.request(`GET ${TOPIC}/stats`, { path: { topic } });
    const groups = data?.groups ?? [];
    const note = describeProblems(groups);
    const opens = (groups.find(({ failing = 0 }) => failing > 0) ?? groups.find(isPaused))?.group;
    return { name: topic, note, isBad: note !== "", opens };
  };
  const load = async (query: Query) => {
    const { data, error } = await kv.request("GET /line-streams/topics", {
      query: { ...query, limit: 20 },
    });
    return {
      error,
      data: data && { ...data, entries: await Promise.all(data.topics.map(loadEntry)) },
    };
  };
  return (
    <Browser
      title="Topics"
      hasEscapedNames
      about="Choose a topic to see its groups and messages."
      load={load}
      entries={({ entries }) => entries}
    >
      {(topic) => <Topic kv={kv} topic={topic} />}
    </Browser>
  );
}

function Topic({ kv, topic }: TopicProps) {
  const path = { topic };
  const stats = () => kv.request(`GET ${TOPIC}/stats`, { path });
  const send = (text: (name: keyof typeof MESSAGE_FIELDS) => string) => {
    const [key, delayMs] = [text("key").trim(), Math.round(Number(text("minutes")) * MINUTE_MS)];
    const body = {
      payload: parseJsonInput(text("payload")),
      ...(delayMs > 0 && { delayMs }),
      ...(key !== "" && { key }),
    };
    return kv.request(`POST ${TOPIC}/messages`, { path, body });
  };
  const destroy = async (shown: Readonly<Record<"messages" | "groups", number>>) => {
    await checkUnchanged(
      "this topic's messages or groups",
      stats(),
      (now) => now.length + now.delayed <= shown.messages && now.groups.length <= shown.groups,
    );
    return kv.request(`DELETE ${TOPIC}`, { path });
  };
  return (
    <Loaded load={stats}>
      {({ length, partitions, delayed, groups }) => (
        <>
          <p>
            {formatCount(length, "message")} in {formatCount(partitions.length, "partition")}.
            {delayed > 0 &&
              ` ${delayed.toLocaleString("en")} more ${delayed === 1 ? "is" : "are"} delayed.`}
          </p>
          <div class="actions">
            <Command
              label="Send a message"
              fields={MESSAGE_FIELDS}
              button="Send"
              run={send}
              done={(sent) =>
                "deliverAt" in sent && sent.deliverAt
                  ? `It will be delivered on ${formatTime(sent.deliverAt)}.`
                  : "Sent."
              }
            />
            <Command
              label={`Delete ${displayName(topic)}`}
              scope="admin"
              isHarmful
              description={`The topic ${displayName(topic)} will be deleted with its ${formatCount(length + delayed, "message")} and ${formatCount(groups.length, "group")}. This cannot be undone.`}
              run={() => destroy({ messages: length + delayed, groups: groups.length })}
              done={`${displayName(topic)} is deleted.`}
              closes
            />
            <CancelSend kv={kv} topic={topic} />
          </div>
          <KeySearch kv={kv} topic={topic} groups={groups}>
            {delayed > 0 && (
              <Fold title="Delayed messages">
                <DelayedMessages kv={kv} topic={topic} />
              </Fold>
            )}
            <Browser
              title="Groups"
              hasEscapedNames
              about="Each group receives every message. Choose one to see its messages, dead letters and consumers."
              load={stats}
              isStacked
              entries={(page) => page.groups.map(toGroupEntry)}
            >
              {(name) => {
                const group = groups.find((one) => one.group === name);
                return group ? (
                  <StoredGroup kv={kv} topic={topic} {...group} />
                ) : (
                  <p>There is no such group.</p>
                );
              }}
            </Browser>
            {length > 0 && (
              <Fold title="Retained messages">
                <RetainedMessages kv={kv} topic={topic} />
              </Fold>
            )}
          </KeySearch>
        </>
      )}
    </Loaded>
  );
}

function toGroupEntry(stats: Group): ListEntry {
  const { group, lag, pending } = stats;
  const problems = describeProblems([stats]);
  const progress = pending > 0 ? `${lag} behind, ${pending} in flight` : `${lag} behind`;
  return { name: group, note: problems || progress, isBad: problems !== "" };
}

const isPaused = ({ pausedAt }: Pick<Group, "pausedAt">) => pausedAt !== undefined;

/** Returns "paused, 2 failing, 1 dead letter", or an empty string if nothing needs attention. */
function describeProblems(groups: readonly Group[]): string {
  const paused = groups.filter(isPaused).length;
  const failing = groups.reduce((sum, group) => sum + (group.failing ?? 0), 0);
  const dead = groups.reduce((sum, group) => sum + group.dead, 0);
  const parts = [
    paused > 0 && (groups.length === 1 ? "paused" : `${formatCount(paused, "group")} paused`),
    failing > 0 && `${failing.toLocaleString("en")} failing`,
    dead > 0 && formatCount(dead, "dead letter"),
  ];
  return parts.filter(Boolean).join(", ");
}

function StoredGroup({ kv, topic, group, consumers, ...stats }: TopicProps & Group) {
  const { lag, lagIsExact, pending, oldestPendingMs, dead, pausedAt } = stats;
  const inFlightHeading = useRef<HTMLHeadingElement>(null);
  const removeConsumer = async (consumer: string) => {
    const path = { topic, group, consumer };
    await checkExists(
      `${consumer} has already left.`,
      kv.request(`GET ${TOPIC}/stats`, { path }),
      (now) =>
        now.groups.some(
          (one) =>
            one.group === group && one.consumers.some((other) => other.consumer === consumer),
        ),
    );
    return kv.request(`DELETE ${GROUP}/consumers/{consumer}`, { path });
  };
  const skipDeadLetters = () => {
    inFlightHeading.current?.scrollIntoView();
    inFlightHeading.current?.focus();
  };
  return (
    <>
      <Facts
        of={{
          Paused: pausedAt !== undefined && <b class="bad">since {formatTime(pausedAt)}</b>,
          Lag: lagIsExact ? lag : `${lag} or more`,
          "In flight":
            oldestPendingMs === null
              ? pending
              : `${pending}, the oldest for ${formatDuration(oldestPendingMs)}`,
        }}
      />
      <div class="actions">
        <PauseOrResume kv={kv} topic={topic} group={group} isPaused={isPaused(stats)} />
        {dead > 1 && pending > 0 && (
          <button type="button" class="action" onClick={skipDeadLetters}>
            Skip to the messages in flight
          </button>
        )}
      </div>
      {/* These need a decision, so they come before a backlog, which fills many screens of a phone. */}
      <h4>Dead letters</h4>
      <DeadLetters kv={kv} topic={topic} group={group} isPaused={isPaused(stats)} />
      {pending > 0 && (
        <>
          <h4 ref={inFlightHeading} tabIndex={-1}>
            Running and retrying
          </h4>
          <InFlightMessages kv={kv} topic={topic} group={group} isPaused={isPaused(stats)} />
        </>
      )}
      {(lag > 0 || !lagIsExact) && (
        <Fold title="Waiting messages">
          <WaitingMessages kv={kv} topic={topic} group={group} />
        </Fold>
      )}
      <h4>Consumers</h4>
      <Table
        title={`Consumers of ${displayName(group)}`}
        rows={consumers}
        keyOf={({ consumer }) => consumer}
        empty="This group has no consumers."
        columns={{
          Consumer: ({ consumer }) => consumer,
          "In flight": (one) => one.pending,
          "Last seen": ({ idleMs }) => `${formatDuration(idleMs)} ago`,
        }}
        actions={({ consumer }) => (
          <Command
            label="Remove"
            isHarmful
            description={`Any message that ${consumer} is still processing is redelivered if it has attempts left, so it may be processed twice. Messages that are waiting for a retry keep their delay. If the consumer is still running, it rejoins with its next poll.`}
            run={() => removeConsumer(consumer)}
            done={`${consumer} is removed.`}
          />
        )}
      />
      {consumers.some(({ alive }) => !alive) && (
        <p class="soft">
          A consumer that has not been seen for a while may just be asleep: one that runs in your
          Worker wakes up when a message arrives or a retry is due.
        </p>
      )}
    </>
  );
}
