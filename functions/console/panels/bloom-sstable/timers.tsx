/** @module A store's timers: the next one, how many are overdue, and those that no handler has finished. */
import type { AnswerOf } from "../../../../shared/client/index.ts";
import { formatCount } from "../../../../shared/kernel/format-count.ts";
import { linkTo } from "../../app/hash-route.ts";
import type { DataProps } from "../../app/panels.ts";
import { displayName } from "../../view/data/display-name.ts";
import { SendTimer } from "../../view/data/key-timer.tsx";
import { Facts, Fold, formatTime, Table, Time } from "../../view/data/layout-parts.tsx";
import { formatDuration } from "../../view/format.ts";

type Stats = NonNullable<AnswerOf<"GET /bloom-sstable/stores/{store}/stats">["data"]>;

interface TimersProps extends Pick<DataProps, "kv"> {
  readonly store: string;
  readonly timers: NonNullable<Stats["timers"]>;
}

/** The store stops counting here. */
const COUNT_MAX = 1_000;

export function formatTimerCount(count: number, noun: string): string {
  return formatCount(count, noun) + (count < COUNT_MAX ? "" : " or more");
}

export function Timers({ kv, store, timers }: TimersProps) {
  const { count, overdue, overdueMs, repeating, next, mostSent, isHeld } = timers;
  const rows = [
    ...(next === null ? [] : [next]),
    ...mostSent.filter(({ key }) => key !== next?.key),
  ];
  return (
    <>
      {isHeld && (
        <p class="problem">No timer is sent until the import of this store has finished.</p>
      )}
      <Facts
        of={{
          Scheduled: `${formatTimerCount(count, "timer")}${next === null ? "" : `, the next for ${next.key} on ${formatTime(next.sendAt)}`}.`,
          Overdue: overdue > 0 && (
            <b class="bad">
              {formatTimerCount(overdue, "timer")}, the oldest by {formatDuration(overdueMs)}.
            </b>
          ),
          Repeating: repeating > 0 && (
            <>
              <b class="bad">{formatTimerCount(repeating, "timer")}.</b> A timer repeats until its
              handler deletes the key, or changes or cancels the timer.
            </>
          ),
        }}
      />
      <Fold title="The next timer, and those that were sent most often">
        <Table
          title="Timers"
          rows={rows}
          keyOf={({ key }) => key}
          columns={{
            Key: ({ key }) => <a href={linkTo("bloom-sstable", "data", store, key)}>{key}</a>,
            Topic: ({ topic }) => displayName(topic),
            Due: ({ at }) => <Time atMs={at} />,
            "Times sent": ({ sends }) => sends,
            "Next send": ({ sendAt }) => <Time atMs={sendAt} />,
          }}
          actions={({ key, ...timer }) => (
            <SendTimer kv={kv} label="Send now" path={{ store, key }} timer={timer} />
          )}
        />
      </Fold>
    </>
  );
}
