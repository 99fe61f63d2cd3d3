/**
 * @module
 * The leaderboard's data view: boards and their members, which can be edited or removed.
 */

import { useSignal } from "@preact/signals";
import type { AnswerOf } from "../../../../shared/client/index.ts";
import { linkTo } from "../../app/hash-route.ts";
import type { DataProps } from "../../app/panels.ts";
import { Browser } from "../../view/data/browser.tsx";
import { Command } from "../../view/data/command-button.tsx";
import { Loaded } from "../../view/data/data-loader.tsx";
import { parseJsonInput } from "../../view/data/format-value.ts";
import { Fold, formatCount, formatTime, Table } from "../../view/data/layout-parts.tsx";
import { formatDuration } from "../../view/format.ts";

const BOARD = "/leaderboard/boards/{board}";
const RANKINGS = {
  "all-time": "All time",
  daily: "Today",
  weekly: "This week",
  monthly: "This month",
} as const;
const MODES = {
  set: "A submission replaces the score.",
  best: "The best score is kept.",
  increment: "A submission adds to the score.",
} as const;

type Board = NonNullable<AnswerOf<`GET ${typeof BOARD}`>["data"]>;
type Entries = NonNullable<AnswerOf<`GET ${typeof BOARD}/top`>["data"]>["entries"];

interface Ranking extends Pick<DataProps, "kv"> {
  readonly path: { readonly board: string };
  /** Omit `window` for the all-time ranking. */
  readonly query: { readonly window?: Board["windows"][number] };
}

export function Data({ kv, at: [, ranking] }: DataProps) {
  return (
    <Browser
      title="Boards"
      hasEscapedNames
      about="Choose a board to see who is on it."
      load={(query) => kv.request("GET /leaderboard/boards", { query })}
      entries={({ boards }) => boards.map(({ board }) => ({ name: board }))}
    >
      {(board) => (
        <Loaded load={() => kv.request(`GET ${BOARD}`, { path: { board } })}>
          {(found) => <StoredBoard kv={kv} found={found} ranking={ranking} />}
        </Loaded>
      )}
    </Browser>
  );
}

function StoredBoard({
  kv,
  found,
  ranking,
}: Pick<DataProps, "kv"> & { readonly found: Board; readonly ranking: string | undefined }) {
  const { board, windows, order, mode } = found;
  const window = windows.find((one) => one === ranking);
  const activeRanking = window ?? "all-time";
  const [path, query] = [{ board }, window === undefined ? {} : { window }];
  return (
    <>
      {windows.length > 0 && (
        <nav class="tabs" aria-label="Rankings">
          {(["all-time", ...windows] as const).map((name) => (
            <a
              key={name}
              href={linkTo("leaderboard", "data", board, name)}
              aria-current={name === activeRanking ? "page" : undefined}
            >
              {RANKINGS[name]}
            </a>
          ))}
        </nav>
      )}
      <Loaded
        key={activeRanking}
        load={() => kv.request(`GET ${BOARD}/top`, { path, query: { ...query, limit: 1 } })}
      >
        {({ total, endsAt }) => (
          <p>
            {formatCount(total, "member")}. The {order === "desc" ? "highest" : "lowest"} score is
            the best. {MODES[mode]}
            {endsAt !== undefined &&
              ` This ranking ends in ${formatDuration(Math.max(0, endsAt - Date.now()))}: ${formatTime(endsAt)}.`}
          </p>
        )}
      </Loaded>
      <Browser
        title="Members"
        about="Best first. Choose a member to see its neighbours."
        opensAnyName
        under={activeRanking}
        order={activeRanking}
        load={({ prefix: _, ...from }) =>
          kv.request(`GET ${BOARD}/top`, { path, query: { ...query, ...from, limit: 100 } })
        }
        entries={({ entries }) =>
          entries.map(({ member, rank, score }) => ({ name: member, note: `#${rank} · ${score}` }))
        }
      >
        {(member) => <Member {...{ kv, path, query, member }} />}
      </Browser>
      <Fold title="Rank friends against each other">
        <Friends key={activeRanking} {...{ kv, path, query }} />
      </Fold>
      <Fold title="Empty or delete the board">
        <div class="actions">
          <Command
            label="Remove all entries"
            isHarmful
            description={`All scores on ${board} are removed from all rankings. This cannot be undone. The board remains and accepts new scores.`}
            run={() => kv.request(`POST ${BOARD}/reset`, { path })}
          />
          <Command
            label={`Delete ${board}`}
            isHarmful
            description={`The board ${board} is deleted with all its entries. This cannot be undone. Submissions are rejected until it is created again.`}
            run={() => kv.request(`DELETE ${BOARD}`, { path })}
            closes
          />
        </div>
      </Fold>
    </>
  );
}

function Member({ kv, path: { board }, query, member }: Ranking & { readonly member: string }) {
  const path = { board, member };
  return (
    <Loaded
      load={() =>
        kv.request(`GET ${BOARD}/members/{member}/around`, { path, query: { ...query, radius: 2 } })
      }
    >
      {({ entries }) => (
        <>
          {renderRankTable(`${member} and its neighbours`, entries, member)}
          <div class="actions">
            <Command
              label="Change the metadata"
              fields={{
                json: {
                  label: `Metadata of ${member} (JSON)`,
                  value: JSON.stringify(entries.find((one) => one.member === member)?.metadata),
                },
              }}
              run={(text) =>
                kv.request(`PATCH ${BOARD}/members/{member}`, {
                  path,
                  body: { metadata: parseJsonInput(text("json")) },
                })
              }
            />
            <Command
              label="Remove"
              isHarmful
              description={`${member} is removed from all rankings of ${board}. This cannot be undone. A new submission puts the member back on the board.`}
              run={() => kv.request(`DELETE ${BOARD}/members/{member}`, { path })}
              closes
            />
          </div>
        </>
      )}
    </Loaded>
  );
}

function Friends({ kv, path, query }: Ranking) {
  const names = useSignal("");
  const members = names.value.split(",").flatMap((name) => name.trim() || []);
  return (
    <>
      <p>
        <label>
          Members, separated by commas{" "}
          <input onChange={({ currentTarget }) => (names.value = currentTarget.value)} />
        </label>
      </p>
      {members.length > 0 && (
        <Loaded
          key={names.value}
          load={() => kv.request(`POST ${BOARD}/rank-among`, { path, query, body: { members } })}
        >
          {({ entries, unknown }) => (
            <>
              {renderRankTable("Friends only", entries)}
              {unknown.length > 0 && <p>No score on this board: {unknown.join(", ")}.</p>}
            </>
          )}
        </Loaded>
      )}
    </>
  );
}

function renderRankTable(title: string, entries: Entries, highlightedMember?: string) {
  return (
    <Table
      title={title}
      rows={entries}
      columns={{
        Rank: ({ rank }) => rank,
        Member: ({ member }) => (member === highlightedMember ? <b>{member}</b> : member),
        Score: ({ score }) => score,
        Metadata: ({ metadata }) => <code>{JSON.stringify(metadata)}</code>,
      }}
    />
  );
}
