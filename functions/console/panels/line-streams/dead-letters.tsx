/** @module A group's dead letters, with the buttons that redrive and discard them. */

import { useSignal } from "@preact/signals";
import { useRef } from "preact/hooks";
import type { AnswerOf } from "../../../../shared/client/index.ts";
import { formatCount } from "../../../../shared/kernel/format-count.ts";
import { Command } from "../../view/data/command-button.tsx";
import { Paged, type Pages, scheduleFollowUps } from "../../view/data/data-loader.tsx";
import { displayName } from "../../view/data/display-name.ts";
import { formatTime, Table, type TableProps } from "../../view/data/layout-parts.tsx";
import {
  applyToIds,
  BULK_ACTIONS,
  type BulkAction,
  listIds,
  type Progress,
} from "./all-letters.ts";
import { FoundMessages } from "./found-messages.tsx";
import { describeNoError, formatPayloadPreview, MESSAGE_COLUMNS } from "./message-columns.tsx";
import { PAUSE_CAVEAT, type PausableProps } from "./message-commands.tsx";
import { LETTERS } from "./queue-api.ts";

type DeadLetter = NonNullable<AnswerOf<`GET ${typeof LETTERS}`>["data"]>["deadLetters"][number];

const COLUMNS: TableProps<DeadLetter>["columns"] = {
  ...MESSAGE_COLUMNS,
  "Last error": ({ lastError, redacted, diedAt, deliveries, consumer, permanent }) => (
    <>
      {lastError === undefined ? (
        describeNoError(redacted)
      ) : (
        <code class="error-text">{lastError}</code>
      )}
      <small>
        {`Failed ${permanent ? "permanently " : ""}on ${formatTime(diedAt)}, after ${formatCount(deliveries, "attempt")}, the last by ${consumer}`}
      </small>
    </>
  ),
};

const ALREADY_GONE = "Nothing changed: this dead letter was already redriven or discarded.";

export function DeadLetters(props: PausableProps) {
  const { kv, isPaused: _, ...path } = props;
  const group = displayName(path.group);
  return (
    <Paged
      load={(from) => kv.request(`GET ${LETTERS}`, { path, query: { ...from, limit: 20 } })}
      rows={(page) => page.deadLetters}
    >
      {(shown, more) => (
        <>
          {shown.rows.length > 1 && (
            <div class="actions">
              <AllLetters {...props} shown={shown} action="redrive" />
              <AllLetters {...props} shown={shown} action="discard" />
            </div>
          )}
          <Table
            title={`Dead letters of ${group}`}
            rows={shown.rows}
            keyOf={({ id }) => id}
            empty="No dead letters."
            columns={COLUMNS}
            actions={(letter) => <LetterCommands {...props} letter={letter} />}
          />
          {more && <div class="actions">{more}</div>}
        </>
      )}
    </Paged>
  );
}

interface AllLettersProps extends PausableProps {
  readonly shown: Pages<DeadLetter>;
  readonly action: BulkAction;
}

function AllLetters({ kv, isPaused, shown, action, ...path }: AllLettersProps) {
  const ids = useRef<readonly string[]>([]);
  const progress = useSignal<(Progress & { readonly step: string }) | null>(null);
  const track = (step: string) => ({
    kv,
    path,
    onProgress: (now: Progress) => (progress.value = { ...now, step }),
  });
  const endProgress = () => (progress.value = null);
  const isRedrive = action === "redrive";
  const prepare = async () => {
    ids.current = await listIds(shown, track("Counting")).finally(endProgress);
    const fate = isRedrive
      ? "redelivered"
      : "permanently deleted, although the topic retains their messages until it trims them";
    return `${formatCount(ids.current.length, "dead letter")} of ${displayName(path.group)} will be ${fate}. Any that fail later are left alone.`;
  };
  const run = async () => ({
    data: await applyToIds(action, ids.current, track(BULK_ACTIONS[action].doing)).finally(
      endProgress,
    ),
  });
  const { step, done = 0, total = 0 } = progress.value ?? {};
  return (
    <Command
      label={isRedrive ? "Redrive all" : "Discard all"}
      isHarmful={!isRedrive}
      prepare={prepare}
      run={run}
      progress={
        step !== undefined && (
          <span role="status">
            <progress value={done} max={total || 1} aria-label={step} /> {step}:{" "}
            {done.toLocaleString("en")} of {total.toLocaleString("en")}. Keep this tab open.
          </span>
        )
      }
      done={(message) => (isPaused && isRedrive ? `${message} ${PAUSE_CAVEAT}` : message)}
    />
  );
}

/** The service cannot filter dead letters by key. */
export function FoundDeadLetters({
  kv,
  searchedKey,
  isPaused,
  ...path
}: PausableProps & { readonly searchedKey: string }) {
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
      actions={(letter) => <LetterCommands kv={kv} {...path} isPaused={isPaused} letter={letter} />}
    />
  );
}

function LetterCommands({
  kv,
  letter: { id, payload },
  isPaused,
  ...path
}: PausableProps & { readonly letter: DeadLetter }) {
  const success = isPaused
    ? `The message is back in the queue. ${PAUSE_CAVEAT}`
    : "The message will be redelivered.";
  const input = { path, body: { ids: [id] } };
  return (
    <>
      <Command
        label="Redrive"
        run={() => kv.request(`POST ${LETTERS}/redrive`, input).finally(scheduleFollowUps)}
        done={({ redriven }) => (redriven > 0 ? success : ALREADY_GONE)}
      />
      <Command
        label="Discard"
        isHarmful
        description={`This dead letter will be permanently deleted, although the topic retains its message until it trims it: ${formatPayloadPreview(payload)}`}
        run={() => kv.request(`POST ${LETTERS}/discard`, input)}
        done={({ discarded }) => (discarded > 0 ? "The dead letter is discarded." : ALREADY_GONE)}
      />
    </>
  );
}
