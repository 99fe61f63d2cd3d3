/** @module The topics and their groups: who is behind, who has died, and what nobody could do. */

import type { AnswerOf } from "../../../../shared/client/index.ts";
import type { DataProps } from "../../app/panels.ts";
import { Browser } from "../../view/data/browser.tsx";
import { Command } from "../../view/data/command-button.tsx";
import { Loaded, Paged } from "../../view/data/data-loader.tsx";
import { jsonIn } from "../../view/data/format-value.ts";
import { counted, Facts, Table, when } from "../../view/data/layout-parts.tsx";
import { duration } from "../../view/duration.ts";

const TOPIC = "/line-streams/topics/{topic}";
const GROUP = `${TOPIC}/groups/{group}`;
const MINUTE_MS = 60_000;
const CHARACTERS_SHOWN = 400;

const MESSAGE = {
  payload: { label: "Message, in JSON", kind: "lines" },
  key: { label: "Key, if it has one", isOptional: true },
  minutes: { label: "In how many minutes?", value: "0", kind: "number" },
} as const;

type OfTopic = Pick<DataProps, "kv"> & { readonly topic: string };
type Group = NonNullable<AnswerOf<`GET ${typeof TOPIC}/stats`>["data"]>["groups"][number];

export function Data({ kv }: DataProps) {
  return (
    <Browser
      title="Topics"
      about="Choose a topic to see how far its groups are, and their dead letters."
      load={(query) => kv.request("GET /line-streams/topics", { query })}
      entries={({ topics }) => topics.map(({ topic }) => ({ name: topic }))}
    >
      {(topic) => <Topic kv={kv} topic={topic} />}
    </Browser>
  );
}

function Topic({ kv, topic }: OfTopic) {
  const path = { topic };
  const stats = () => kv.request(`GET ${TOPIC}/stats`, { path });
  const send = (text: (name: keyof typeof MESSAGE) => string) => {
    const [key, delayMs] = [text("key").trim(), Math.round(Number(text("minutes")) * MINUTE_MS)];
    const body = {
      payload: jsonIn(text("payload")),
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
            {counted(length, "message")} in {counted(partitions.length, "partition")}.
            {delayed > 0 && ` ${delayed} more ${delayed === 1 ? "is" : "are"} for later.`}
          </p>
          <div class="actions">
            <Command
              label="Send a message"
              fields={MESSAGE}
              button="Send"
              run={send}
              done={(sent) =>
                "deliverAt" in sent && sent.deliverAt
                  ? `The groups get it on ${when(sent.deliverAt)}.`
                  : "It is sent."
              }
            />
            <Command
              label={`Delete ${topic}`}
              isHarmful
              says={`The topic ${topic} is deleted with its ${counted(length, "message")} and ${counted(groups.length, "group")}. This cannot be undone.`}
              run={() => kv.request(`DELETE ${TOPIC}`, { path })}
              closes
            />
          </div>
          <Browser
            title="Groups"
            about="Each group gets every message. Choose one to see its dead letters and consumers."
            load={stats}
            entries={(page) =>
              page.groups.map(({ group, lag, dead }) => ({
                name: group,
                note: dead > 0 ? counted(dead, "dead letter") : `${lag} behind`,
                isBad: dead > 0,
              }))
            }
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

function StoredGroup({ kv, topic, group, consumers, ...stats }: OfTopic & Group) {
  const { lag, lagIsExact, pending, oldestPendingMs } = stats;
  return (
    <>
      <Facts
        of={{
          "Not received yet": lagIsExact ? lag : `${lag} or more`,
          "Being worked on":
            oldestPendingMs === null
              ? pending
              : `${pending}, the oldest for ${duration(oldestPendingMs)}`,
        }}
      />
      <h4>Dead letters</h4>
      <DeadLetters kv={kv} topic={topic} group={group} />
      <h4>Consumers</h4>
      <Table
        title={`Consumers of ${group}`}
        rows={consumers}
        keyOf={({ consumer }) => consumer}
        empty="Nobody receives messages for this group."
        columns={{
          Consumer: ({ consumer }) => consumer,
          "Works on": (one) => one.pending,
          "Last heard of": ({ idleMs, alive }) =>
            `${duration(idleMs)} ago${alive ? "" : ", so it counts as dead"}`,
        }}
        actions={({ consumer, pending }) => (
          <Command
            label="Remove"
            isHarmful
            says={`Others get the ${counted(pending, "message")} of ${consumer} at once. If it still works on them, they are done twice.`}
            run={() =>
              kv.request(`DELETE ${GROUP}/consumers/{consumer}`, {
                path: { topic, group, consumer },
              })
            }
          />
        )}
      />
    </>
  );
}

function DeadLetters({ kv, ...path }: OfTopic & Pick<Group, "group">) {
  const redrive = (body: { readonly ids?: readonly string[] }) =>
    kv.request(`POST ${GROUP}/dead-letters/redrive`, { path, body });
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
          <Table
            title={`Dead letters of ${path.group}`}
            rows={rows}
            keyOf={({ id }) => id}
            empty="None. Every message was done, or still can be."
            columns={{
              Message: ({ payload }) => <code>{shortened(payload)}</code>,
              Key: ({ key }) => key,
              "Given up": ({ diedAt, deliveries, consumer }) =>
                `${when(diedAt)}, after ${counted(deliveries, "attempt")}, the last by ${consumer}`,
            }}
            actions={({ id, payload }) => (
              <>
                <Command
                  label="Send again"
                  run={() => redrive({ ids: [id] })}
                  done="The group gets it again."
                />
                <Command
                  label="Discard"
                  isHarmful
                  says={`This message is deleted for good: ${shortened(payload)}`}
                  run={() => discard({ ids: [id] })}
                />
              </>
            )}
          />
          {rows.length > 1 && (
            <div class="actions">
              {more}
              <Command label="Send all again" run={() => redrive({})} />
              <Command
                label="Discard all"
                isHarmful
                says={`All dead letters of ${path.group} are deleted for good, also those on other pages.`}
                run={() => discard({ all: true })}
              />
            </div>
          )}
        </>
      )}
    </Paged>
  );
}

function shortened(payload: unknown): string {
  const text = JSON.stringify(payload);
  return text.length > CHARACTERS_SHOWN ? `${text.slice(0, CHARACTERS_SHOWN)} …` : text;
}
