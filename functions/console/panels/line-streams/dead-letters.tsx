/** @module A group's dead letters, with the buttons that redrive and discard them. */
import { useSignal } from "@preact/signals";
import type { AnswerOf } from "../../../../shared/client/index.ts";
import { Command } from "../../view/data/command-button.tsx";
import { Paged, refresh, scheduleFollowUps } from "../../view/data/data-loader.tsx";
import { formatCount, formatTime, Table, type TableProps } from "../../view/data/layout-parts.tsx";
import { FoundMessages } from "./found-messages.tsx";
import { formatPayloadPreview, MESSAGE_COLUMNS } from "./message-columns.tsx";
import { type GroupProps, LETTERS } from "./queue-api.ts";
import { type Progress, redriveAll } from "./redrive-all.ts";

type DeadLetter = NonNullable<AnswerOf<`GET ${typeof LETTERS}`>["data"]>["deadLetters"][number];

const COLUMNS: TableProps<DeadLetter>["columns"] = {
  ...MESSAGE_COLUMNS,
  "Last error": ({ lastError, diedAt, deliveries, consumer, permanent }) => (
    <>
      {lastError === undefined ? "None reported" : <code>{lastError}</code>}
      <small>
        {`Failed ${permanent ? "permanently " : ""}on ${formatTime(diedAt)}, after ${formatCount(deliveries, "attempt")}, the last by ${consumer}`}
      </small>
    </>
  ),
};

export function DeadLetters({ kv, ...path }: GroupProps) {
  return (
    <Paged
      load={(from) => kv.request(`GET ${LETTERS}`, { path, query: { ...from, limit: 20 } })}
      rows={(page) => page.deadLetters}
      keepsPages
    >
      {({ rows }, more) => (
        <>
          {rows.length > 1 && (
            <div class="actions">
              <RedriveAll kv={kv} {...path} />
              <Command
                label="Discard all"
                isHarmful
                description={`All dead letters of ${path.group} will be permanently deleted, including those on other pages. The topic retains their messages until it trims them.`}
                run={() => kv.request(`POST ${LETTERS}/discard`, { path, body: { all: true } })}
                done={({ discarded }) => `Discarded ${formatCount(discarded, "dead letter")}.`}
              />
            </div>
          )}
          <Table
            title={`Dead letters of ${path.group}`}
            rows={rows}
            keyOf={({ id }) => id}
            empty="No dead letters."
            columns={COLUMNS}
            actions={(letter) => <LetterCommands kv={kv} {...path} letter={letter} />}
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

/** The service cannot filter dead letters by key. */
export function FoundDeadLetters({
  kv,
  searchedKey,
  ...path
}: GroupProps & { readonly searchedKey: string }) {
  return (
    <FoundMessages<DeadLetter>
      title="Dead letters"
      searchedKey={searchedKey}
      load={async ({ cursor }) => {
        const { data, error } = await kv.request(`GET ${LETTERS}`, {
          path,
          query: { cursor, limit: 100 },
        });
        return { error, data: data && { messages: data.deadLetters, cursor: data.cursor } };
      }}
      columns={COLUMNS}
      actions={(letter) => <LetterCommands kv={kv} {...path} letter={letter} />}
    />
  );
}

function LetterCommands({
  kv,
  letter: { id, payload },
  ...path
}: GroupProps & { readonly letter: DeadLetter }) {
  const input = { path, body: { ids: [id] } };
  return (
    <>
      <Command
        label="Redrive"
        run={() => kv.request(`POST ${LETTERS}/redrive`, input).finally(scheduleFollowUps)}
        done={({ redriven }) =>
          redriven > 0
            ? "The message will be redelivered."
            : "Someone else has already redriven or discarded it."
        }
      />
      <Command
        label="Discard"
        isHarmful
        description={`This dead letter will be permanently deleted, although the topic retains its message until it trims it: ${formatPayloadPreview(payload)}`}
        run={() => kv.request(`POST ${LETTERS}/discard`, input)}
      />
    </>
  );
}
