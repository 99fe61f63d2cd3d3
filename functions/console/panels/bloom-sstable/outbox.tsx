/** @module The messages that a store's batches have committed, and that are not in their topics yet. */

import { useRef } from "preact/hooks";
import type { DataProps } from "../../app/panels.ts";
import { Loaded, refresh } from "../../view/data/data-loader.tsx";
import { displayName } from "../../view/data/display-name.ts";
import { formatTime, Table } from "../../view/data/layout-parts.tsx";
import { formatDuration } from "../../view/format.ts";

const POLL_MS = 5_000;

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

/** Shows nothing while no message waits. The store's other sections report why its statistics cannot be loaded. */
export function Outbox({ kv, store }: Pick<DataProps, "kv"> & { readonly store: string }) {
  const wasEmpty = useRef<boolean | null>(null);
  const load = async () => {
    const { data } = await kv.request("GET /bloom-sstable/stores/{store}/stats", {
      path: { store },
    });
    if (data !== undefined) {
      const isEmpty = data.outbox.length === 0;
      // The list of stores marks those with unsent messages.
      if (wasEmpty.current === !isEmpty) refresh();
      wasEmpty.current = isEmpty;
    }
    const nowMs = Date.now();
    return { data: (data?.outbox ?? []).map((row) => ({ ...row, sinceMs: nowMs - row.oldestMs })) };
  };
  return (
    <Loaded load={load} isQuiet pollDelayMs={() => POLL_MS}>
      {(rows) =>
        rows.length > 0 && (
          <>
            <p class={rows.some(({ error }) => error !== null) ? "problem" : "soft"}>
              Messages of this store's batches are waiting to be sent. The store retries until their
              topics accept them.
            </p>
            <Table
              title="Unsent messages"
              rows={rows}
              columns={{
                Topic: ({ topic }) => displayName(topic),
                Messages: ({ messages }) => messages,
                "Waiting since": ({ sinceMs, oldestMs }) =>
                  `${formatTime(sinceMs)} (${formatDuration(oldestMs)})`,
                Reason: ({ error }) =>
                  error === null
                    ? "No attempt has failed."
                    : `${error}: ${REASONS[error] ?? "See the Worker's log."}`,
              }}
            />
          </>
        )
      }
    </Loaded>
  );
}
