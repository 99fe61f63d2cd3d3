/** @module The topics and their groups: lag, messages, consumers and dead letters. */

import { useSignal } from "@preact/signals";
import { useRef } from "preact/hooks";
import type { AnswerOf } from "../../../../shared/client/index.ts";
import type { DataProps } from "../../app/panels.ts";
import { Browser, type ListEntry, type Query } from "../../view/data/browser.tsx";
import { Command } from "../../view/data/command-button.tsx";
import { Loaded, Paged, refresh } from "../../view/data/data-loader.tsx";
import { parseJsonInput } from "../../view/data/format-value.ts";
import { Facts, Fold, formatCount, formatTime, Table } from "../../view/data/layout-parts.tsx";
import { formatDuration } from "../../view/format.ts";
import {
  DelayedMessages,
  formatPayloadPreview,
  GROUP,
  type GroupProps,
  InFlightMessages,
  MESSAGE_COLUMNS,
  TOPIC,
  type TopicProps,
  WaitingMessages,
} from "./messages.tsx";
import { type Progress, redriveAll } from "./redrive-all.ts";

const MINUTE_MS = 60_000;

const MESSAGE_FIELDS = {
  payload: { label: "Message (JSON)", kind: "lines" },
  key: { label: "Key (optional)", isOptional: true },
  minutes: { label: "Delay in minutes", value: "0", kind: "number" },
} as const;

type Group = NonNullable<AnswerOf<`GET ${typeof TOPIC}/stats`>["data"]>["groups"][number];

export function Data({ kv }: DataProps) {
  /** A topic whose statistics fail is still listed, and shows the error when it is opened. */
  const loadEntry = async ({ topic }: { readonly topic: string }) => {
    const { data } = await kv.request(`GET ${TOPIC}/stats`, { path: { topic } });
    const groups = data?.groups ?? [];
    const note = describeFailures(groups);
    const opens = groups.find(({ failing = 0 }) => failing > 0)?.group;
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
              label={`Delete ${topic}`}
              scope="admin"
              isHarmful
              description={`The topic ${topic} will be deleted with its ${formatCount(length, "message")} and ${formatCount(groups.length, "group")}. This cannot be undone.`}
              run={() => kv.request(`DELETE ${TOPIC}`, { path })}
              closes
            />
          </div>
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
        </>
      )}
    </Loaded>
  );
}

function toGroupEntry(stats: Group): ListEntry {
  const { group, lag, pending } = stats;
  const failures = describeFailures([stats]);
  const progress = pending > 0 ? `${lag} behind, ${pending} in flight` : `${lag} behind`;
  return { name: group, note: failures || progress, isBad: failures !== "" };
}

/** Returns "2 failing, 1 dead letter", or an empty string if the groups have neither. */
function describeFailures(groups: readonly Group[]): string {
  const failing = groups.reduce((sum, group) => sum + (group.failing ?? 0), 0);
  const dead = groups.reduce((sum, group) => sum + group.dead, 0);
  const parts = [
    failing > 0 && `${failing.toLocaleString("en")} failing`,
    dead > 0 && formatCount(dead, "dead letter"),
  ];
  return parts.filter(Boolean).join(", ");
}

function StoredGroup({ kv, topic, group, consumers, ...stats }: TopicProps & Group) {
  const { lag, lagIsExact, pending, oldestPendingMs, dead } = stats;
  const inFlightHeading = useRef<HTMLHeadingElement>(null);
  const skipDeadLetters = () => {
    inFlightHeading.current?.scrollIntoView();
    inFlightHeading.current?.focus();
  };
  return (
    <>
      <Facts
        of={{
          Lag: lagIsExact ? lag : `${lag} or more`,
          "In flight":
            oldestPendingMs === null
              ? pending
              : `${pending}, the oldest for ${formatDuration(oldestPendingMs)}`,
        }}
      />
      {dead > 1 && pending > 0 && (
        <div class="actions">
          <button type="button" class="action" onClick={skipDeadLetters}>
            Skip to the messages in flight
          </button>
        </div>
      )}
      {/* These need a decision, so they come before a backlog, which fills many screens of a phone. */}
      <h4>Dead letters</h4>
      <DeadLetters kv={kv} topic={topic} group={group} />
      {pending > 0 && (
        <>
          <h4 ref={inFlightHeading} tabIndex={-1}>
            Running and retrying
          </h4>
          <InFlightMessages kv={kv} topic={topic} group={group} />
        </>
      )}
      {(lag > 0 || !lagIsExact) && (
        <Fold title="Waiting messages">
          <WaitingMessages kv={kv} topic={topic} group={group} />
        </Fold>
      )}
      <h4>Consumers</h4>
      <Table
        title={`Consumers of ${group}`}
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
            run={() =>
              kv.request(`DELETE ${GROUP}/consumers/{consumer}`, {
                path: { topic, group, consumer },
              })
            }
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

function DeadLetters({ kv, ...path }: GroupProps) {
  const redrive = (id: string) =>
    kv.request(`POST ${GROUP}/dead-letters/redrive`, { path, body: { ids: [id] } });
  const discard = (body: { readonly ids: readonly string[] } | { readonly all: true }) =>
    kv.request(`POST ${GROUP}/dead-letters/discard`, { path, body });
  return (
    <Paged
      load={(from) =>
        kv.request(`GET ${GROUP}/dead-letters`, { path, query: { ...from, limit: 20 } })
      }
      rows={(page) => page.deadLetters}
    >
      {({ rows }, more) => (
        <>
          {rows.length > 1 && (
            <div class="actions">
              <RedriveAll kv={kv} {...path} />
              <Command
                label="Discard all"
                isHarmful
                description={`All dead letters of ${path.group} will be permanently deleted, including those on other pages.`}
                run={() => discard({ all: true })}
                done={({ discarded }) => `Discarded ${formatCount(discarded, "dead letter")}.`}
              />
            </div>
          )}
          <Table
            title={`Dead letters of ${path.group}`}
            rows={rows}
            keyOf={({ id }) => id}
            empty="No dead letters."
            columns={{
              ...MESSAGE_COLUMNS,
              "Last error": ({ lastError, diedAt, deliveries, consumer, permanent }) => (
                <>
                  {lastError === undefined ? "None reported" : <code>{lastError}</code>}
                  <small>
                    {`Failed ${permanent ? "permanently " : ""}on ${formatTime(diedAt)}, after ${formatCount(deliveries, "attempt")}, the last by ${consumer}`}
                  </small>
                </>
              ),
            }}
            actions={({ id, payload }) => (
              <>
                <Command
                  label="Redrive"
                  run={() => redrive(id)}
                  done={({ redriven }) =>
                    redriven > 0
                      ? "The message will be redelivered."
                      : "Someone else has already redriven or discarded it."
                  }
                />
                <Command
                  label="Discard"
                  isHarmful
                  description={`This message will be permanently deleted: ${formatPayloadPreview(payload)}`}
                  run={() => discard({ ids: [id] })}
                />
              </>
            )}
          />
          {more && <div class="actions">{more}</div>}
        </>
      )}
    </Paged>
  );
}

function RedriveAll({ kv, ...path }: GroupProps) {
  const progress = useSignal<Progress | null>(null);
  const run = async () => {
    try {
      return { data: await redriveAll(kv, { path, onProgress: (now) => (progress.value = now) }) };
    } finally {
      progress.value = null;
      // Also after a failure, because some may have been redriven.
      refresh();
    }
  };
  const { step, done = 0, total = 0 } = progress.value ?? {};
  return (
    <>
      <Command label="Redrive all" run={run} done={(message) => message} />
      {step !== undefined && (
        <span role="status">
          <progress value={done} max={total || 1} aria-label={step} /> {step}:{" "}
          {done.toLocaleString("en")} of {total.toLocaleString("en")}. Keep this tab open.
        </span>
      )}
    </>
  );
}
