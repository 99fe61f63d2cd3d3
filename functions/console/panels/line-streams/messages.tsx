/** @module The read-only lists of delayed, waiting, and running and retrying messages. */
import { useSignal } from "@preact/signals";
import type { AnswerOf } from "../../../../shared/client/index.ts";
import type { DataProps } from "../../app/panels.ts";
import type { LoadResult } from "../../view/data/data-loader.tsx";
import { formatTime, Table, type TableProps } from "../../view/data/layout-parts.tsx";
import { Pager } from "../../view/data/pager.tsx";
import { formatDuration } from "../../view/format.ts";

export const TOPIC = "/line-streams/topics/{topic}";
export const GROUP = `${TOPIC}/groups/{group}`;
const PREVIEW_LENGTH_MAX = 400;
/** Fewer than in the other lists, because this one is always open and has the consumers below it. */
const IN_FLIGHT_PAGE_SIZE = 20;

export type TopicProps = Pick<DataProps, "kv"> & { readonly topic: string };
export type GroupProps = TopicProps & { readonly group: string };
type InFlight = NonNullable<AnswerOf<`GET ${typeof GROUP}/in-flight`>["data"]>["messages"][number];
type Message = Pick<InFlight, "id" | "key" | "payload">;

/** The first columns of every table of messages. */
export const MESSAGE_COLUMNS: TableProps<Message>["columns"] = {
  ID: ({ id }) => <code class="id">{id}</code>,
  Message: ({ payload, key }) => (
    <>
      <Payload of={payload} />
      {key && <small>Key: {key}</small>}
    </>
  ),
};

export function DelayedMessages({ kv, ...path }: TopicProps) {
  return (
    <Messages
      title="Delayed messages"
      load={(query) => kv.request(`GET ${TOPIC}/delayed`, { path, query })}
      empty="No delayed messages."
      columns={{ Due: ({ deliverAt }) => <Time atMs={deliverAt} /> }}
    />
  );
}

export function WaitingMessages({ kv, ...path }: GroupProps) {
  return (
    <Messages
      title="Waiting messages"
      load={(query) => kv.request(`GET ${GROUP}/waiting`, { path, query })}
      empty="No waiting messages. A delayed message that is due stays in the topic's list until a consumer polls."
      columns={{
        Partition: ({ partition }) => partition,
        "Waiting since": ({ producedAt }) => <Time atMs={producedAt} />,
      }}
    />
  );
}

export function InFlightMessages({ kv, ...path }: GroupProps) {
  const limit = IN_FLIGHT_PAGE_SIZE;
  return (
    <Messages
      title="Running and retrying messages"
      load={(from) => kv.request(`GET ${GROUP}/in-flight`, { path, query: { ...from, limit } })}
      empty="No running or retrying messages."
      columns={{
        "Last error": ({ lastError, deliveries }) => (
          <>
            {lastError === undefined ? "None reported" : <code class="bad">{lastError}</code>}
            <small>Deliveries: {deliveries}</small>
          </>
        ),
        "Next attempt": describeNextAttempt,
      }}
    />
  );
}

function describeNextAttempt({ state, consumer, nextAttemptAt }: InFlight) {
  if (state === "waiting") return "Waiting for its turn";
  if (state === "running") {
    return (
      <>
        Running now <small>Consumer: {consumer}</small>
      </>
    );
  }
  return nextAttemptAt === null ? (
    "None: it will become a dead letter"
  ) : (
    <Time atMs={nextAttemptAt} />
  );
}

interface MessagesProps<Row> extends Pick<TableProps<Row>, "title" | "columns"> {
  readonly empty: string;
  readonly load: (from: {
    readonly cursor?: string;
  }) => Promise<LoadResult<{ readonly messages: readonly Row[]; readonly cursor: string | null }>>;
}

function Messages<Row extends Message>({ title, load, empty, columns }: MessagesProps<Row>) {
  const loadOrExplain: typeof load = async (from) => {
    const { data, error } = await load(from);
    const detail = 'To see these messages, use an API key with both the "read" and "write" scopes.';
    return { data, error: error?.code === "missing_scope" ? { ...error, detail } : error };
  };
  return (
    <Pager title={title} load={loadOrExplain}>
      {({ messages, cursor }, isFirst) => (
        <Table<Row>
          title={title}
          rows={messages}
          keyOf={({ id }) => id}
          empty={isFirst && cursor === null ? empty : "No messages on this page."}
          columns={{ ...MESSAGE_COLUMNS, ...columns }}
        />
      )}
    </Pager>
  );
}

function Time({ atMs }: { readonly atMs: number }) {
  const aheadMs = atMs - Date.now();
  const duration = formatDuration(Math.abs(aheadMs));
  return (
    <>
      <time dateTime={new Date(atMs).toISOString()}>{formatTime(atMs)}</time>
      <small>{aheadMs > 0 ? `in ${duration}` : `${duration} ago`}</small>
    </>
  );
}

function Payload({ of }: { readonly of: unknown }) {
  const isExpanded = useSignal(false);
  const text = JSON.stringify(of);
  return (
    <>
      <code>{isExpanded.value ? text : formatPayloadPreview(of)}</code>
      {text.length > PREVIEW_LENGTH_MAX && (
        <div>
          <button
            type="button"
            class="action"
            onClick={() => (isExpanded.value = !isExpanded.value)}
          >
            {isExpanded.value ? "Show less" : "Show all"}
          </button>
        </div>
      )}
    </>
  );
}

export function formatPayloadPreview(payload: unknown): string {
  const text = JSON.stringify(payload);
  return text.length > PREVIEW_LENGTH_MAX ? `${text.slice(0, PREVIEW_LENGTH_MAX)} …` : text;
}
