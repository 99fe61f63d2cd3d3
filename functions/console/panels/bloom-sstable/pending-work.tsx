/** @module What a store has yet to send: its outbox and its timers. */
import { useRef } from "preact/hooks";
import type { AnswerOf } from "../../../../shared/client/index.ts";
import { formatCount } from "../../../../shared/kernel/format-count.ts";
import type { DataProps } from "../../app/panels.ts";
import type { ListEntry } from "../../view/data/browser.tsx";
import { Loaded, refresh } from "../../view/data/data-loader.tsx";
import { Outbox } from "./outbox.tsx";
import { formatTimerCount, Timers } from "./timers.tsx";

type StoreProps = Pick<DataProps, "kv"> & { readonly store: string };
type Stats = NonNullable<AnswerOf<"GET /bloom-sstable/stores/{store}/stats">["data"]>;

const POLL_MS = 5_000;

function readStats({ kv, store }: StoreProps) {
  return kv.request("GET /bloom-sstable/stores/{store}/stats", { path: { store } });
}

/** Returns "2 unsent messages, 1 repeating timer", or an empty string if nothing needs attention. */
function describeProblems({ outbox, timers }: Stats): string {
  const unsent = outbox.reduce((sum, { messages }) => sum + messages, 0);
  const parts = [
    unsent > 0 && formatCount(unsent, "unsent message"),
    timers?.overdue && formatTimerCount(timers.overdue, "overdue timer"),
    timers?.repeating && formatTimerCount(timers.repeating, "repeating timer"),
  ];
  return parts.filter(Boolean).join(", ");
}

export async function loadListEntry(props: StoreProps): Promise<ListEntry> {
  const { data } = await readStats(props);
  const note = data === undefined ? "state unknown" : describeProblems(data);
  return { name: props.store, note, isBad: note !== "" };
}

/** Shows nothing while nothing waits. The store's other sections report why its statistics cannot be loaded. */
export function PendingWork(props: StoreProps) {
  const hadProblems = useRef<boolean | null>(null);
  const load = async () => {
    const { data = null } = await readStats(props);
    if (data !== null) {
      const hasProblems = describeProblems(data) !== "";
      // The list of stores does not poll, so its mark would contradict this section.
      if (hadProblems.current === !hasProblems) refresh();
      hadProblems.current = hasProblems;
    }
    return { data };
  };
  return (
    <Loaded load={load} isQuiet pollDelayMs={() => POLL_MS}>
      {(stats) =>
        stats !== null && (
          <>
            {stats.outbox.length > 0 && <Outbox rows={stats.outbox} />}
            {stats.timers !== undefined && stats.timers.count > 0 && (
              <Timers {...props} timers={stats.timers} />
            )}
          </>
        )
      }
    </Loaded>
  );
}
