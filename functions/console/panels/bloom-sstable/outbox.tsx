/** @module The messages that a store's batches and timers have committed, and that are not in their topics yet. */

import { displayName } from "../../view/data/display-name.ts";
import { formatTime, Table } from "../../view/data/layout-parts.tsx";
import { formatDuration } from "../../view/format.ts";

interface OutboxRow {
  readonly topic: string;
  readonly messages: number;
  readonly oldestMs: number;
  readonly error: string | null;
}

const REASONS: Readonly<Record<string, string>> = {
  backlog_full: "The topic is full. Let its consumers catch up, or raise its maxLength.",
  corrupt: "The next message is damaged. Check the store for corruption.",
  delayed_full: "The topic has too many delayed messages. These follow when some are due.",
  durable_object_unavailable: "The topic's StreamMonitor cannot be reached.",
  internal: "The store cannot update its outbox, or a send threw an error. See the Worker's log.",
  partition_full: "A partition has reached its size limit. Set or lower the topic's retention.",
  not_configured: "The Worker that owns SstableStore needs Redis and consumers().",
  redis_unavailable: "Redis is down, full or rejects the Worker's token.",
  too_many_topics: "The tenant has too many topics. Delete one.",
};

export function Outbox({ rows }: { readonly rows: readonly OutboxRow[] }) {
  return (
    <>
      <p class={rows.some(({ error }) => error !== null) ? "problem" : "soft"}>
        Messages of this store are waiting to be sent. The store retries until their topics accept
        them.
      </p>
      <Table
        title="Unsent messages"
        rows={rows}
        columns={{
          Topic: ({ topic }) => displayName(topic),
          Messages: ({ messages }) => messages,
          "Waiting since": ({ oldestMs }) =>
            `${formatTime(Date.now() - oldestMs)} (${formatDuration(oldestMs)})`,
          Reason: ({ error }) =>
            error === null
              ? "No attempt has failed."
              : `${error}: ${REASONS[error] ?? "See the Worker's log."}`,
        }}
      />
    </>
  );
}
