/**
 * @module
 * The leaderboard's data view: boards and their members, whose scores and metadata can be corrected.
 */

import { useSignal } from "@preact/signals";
import type { AnswerOf } from "../../../../shared/client/index.ts";
import { formatCount } from "../../../../shared/kernel/format-count.ts";
import { linkTo } from "../../app/hash-route.ts";
import type { DataProps } from "../../app/panels.ts";
import { Browser, type ListEntry } from "../../view/data/browser.tsx";
import { Command } from "../../view/data/command-button.tsx";
import {
  checkExists,
  checkUnchanged,
  describeConflict,
  throwOnConflict,
} from "../../view/data/conflicts.ts";
import { Loaded, type LoadResult } from "../../view/data/data-loader.tsx";
import { displayName } from "../../view/data/display-name.ts";
import { parseJsonInput } from "../../view/data/format-value.ts";
import { Fold, formatTime, Table } from "../../view/data/layout-parts.tsx";
import { formatDuration } from "../../view/format.ts";

const BOARD = "/leaderboard/boards/{board}";
const WINDOW_LABELS = {
  daily: { current: "Today", previous: "Yesterday" },
  weekly: { current: "This week", previous: "Last week" },
  monthly: { current: "This month", previous: "Last month" },
} as const;
const MODES = {
  set: "A submission replaces the score.",
  best: "The best score is kept.",
  increment: "A submission adds to the score.",
} as const;

type Board = NonNullable<AnswerOf<`GET ${typeof BOARD}`>["data"]>;
type Entries = NonNullable<AnswerOf<`GET ${typeof BOARD}/top`>["data"]>["entries"];

interface Ranking {
  /** Its segment of the URL. */
  readonly id: string;
  readonly label: string;
  readonly query: { readonly window?: Board["windows"][number]; readonly period?: "previous" };
}

interface RankingProps extends Pick<DataProps, "kv"> {
  readonly path: { readonly board: string };
  readonly ranking: Ranking;
}

const ALL_TIME: Ranking = { id: "all-time", label: "All time", query: {} };

function listRankings({ windows }: Board): readonly Ranking[] {
  const periods = windows.flatMap((window): Ranking[] => {
    const { current, previous } = WINDOW_LABELS[window];
    return [
      { id: window, label: current, query: { window } },
      { id: `previous-${window}`, label: previous, query: { window, period: "previous" } },
    ];
  });
  return [ALL_TIME, ...periods];
}

export function Data({ kv, at }: DataProps) {
  const read = (board: string) => kv.request(`GET ${BOARD}`, { path: { board } });
  const lookUp = async (name: string) => {
    const { data, error } = await read(name);
    return { error, data: data && { name } };
  };
  return (
    <Browser
      title="Boards"
      hasEscapedNames
      about="Choose a board to see who is on it."
      load={(query) => kv.request("GET /leaderboard/boards", { query })}
      entries={({ boards }) => boards.map(({ board }) => ({ name: board }))}
      lookUp={lookUp}
    >
      {(board) => (
        <Loaded load={() => read(board)}>
          {(found) => <StoredBoard kv={kv} at={at} found={found} />}
        </Loaded>
      )}
    </Browser>
  );
}

function StoredBoard({
  kv,
  at: [, rankingId, ...openMember],
  found,
}: Pick<DataProps, "kv" | "at"> & { readonly found: Board }) {
  const { board, windows, order, mode } = found;
  const rankings = listRankings(found);
  const ranking = rankings.find(({ id }) => id === rankingId) ?? ALL_TIME;
  const [path, { query }] = [{ board }, ranking];
  const lookUp = async (member: string) => {
    // Unlike the member's own route, this one returns the metadata.
    const { data, error } = await kv.request(`GET ${BOARD}/members/{member}/around`, {
      path: { board, member },
      query: { ...query, radius: 0 },
    });
    return { error, data: data?.entries.map(toListEntry)[0] };
  };
  return (
    <>
      {windows.length > 0 && (
        <nav class="tabs" aria-label="Rankings">
          {rankings.map(({ id, label }) => (
            <a
              key={id}
              href={linkTo("leaderboard", "data", board, id, ...openMember)}
              aria-current={id === ranking.id ? "page" : undefined}
            >
              {label}
            </a>
          ))}
        </nav>
      )}
      <Loaded
        key={ranking.id}
        load={() => kv.request(`GET ${BOARD}/top`, { path, query: { ...query, limit: 1 } })}
      >
        {({ total, endsAt }) => (
          <p>
            {formatCount(total, "member")}. The {order === "desc" ? "highest" : "lowest"} score is
            the best. {MODES[mode]}
            {endsAt !== undefined &&
              (query.period === "previous"
                ? ` This ranking ended on ${formatTime(endsAt)}.`
                : ` This ranking ends in ${formatDuration(Math.max(0, endsAt - Date.now()))}: ${formatTime(endsAt)}.`)}
          </p>
        )}
      </Loaded>
      <Browser
        title="Members"
        about="Best first. Search for a full ID to find a member at any rank. Choose one to see its neighbours or correct its score."
        opensAnyName
        under={ranking.id}
        order={ranking.id}
        load={({ prefix: _, ...from }) =>
          kv.request(`GET ${BOARD}/top`, { path, query: { ...query, ...from, limit: 100 } })
        }
        entries={({ entries }) => entries.map(toListEntry)}
        lookUp={lookUp}
      >
        {(member) => <Member key={ranking.id} {...{ kv, path, ranking, member }} />}
      </Browser>
      <Fold title="Rank friends against each other">
        <Friends key={ranking.id} {...{ kv, path, ranking }} />
      </Fold>
      <Fold title="Empty or delete the board" scope="admin">
        <EmptyOrDelete kv={kv} path={path} />
      </Fold>
    </>
  );
}

function EmptyOrDelete({ kv, path }: Omit<RankingProps, "ranking">) {
  const name = displayName(path.board);
  const readTop = () => kv.request(`GET ${BOARD}/top`, { path, query: { limit: 1 } });
  const checkTotal = (shown: number) =>
    checkUnchanged("this board's members", readTop(), ({ total }) => total <= shown);
  return (
    <Loaded load={readTop}>
      {({ total }) => (
        <div class="actions">
          <Command
            label="Remove all entries"
            scope="admin"
            isHarmful
            description={`The scores of ${formatCount(total, "member")} will be removed from all rankings of ${name}. This cannot be undone. The board remains and accepts new scores.`}
            run={() => checkTotal(total).then(() => kv.request(`POST ${BOARD}/reset`, { path }))}
            done={`${name} is empty.`}
          />
          <Command
            label={`Delete ${name}`}
            scope="admin"
            isHarmful
            description={`The board ${name} will be deleted with its ${formatCount(total, "member")}. This cannot be undone. Submissions are rejected until it is created again.`}
            run={() => checkTotal(total).then(() => kv.request(`DELETE ${BOARD}`, { path }))}
            done={`${name} is deleted.`}
            closes
          />
        </div>
      )}
    </Loaded>
  );
}

function toListEntry({ member, rank, score, metadata }: Entries[number]): ListEntry {
  return { name: member, note: `#${rank} · ${score}`, preview: JSON.stringify(metadata) };
}

type MemberProps = RankingProps & { readonly member: string };

interface Neighbours {
  /** Empty if the member has no score in the ranking. */
  readonly entries: Entries;
  readonly endsAt?: number | undefined;
  /** Set if the member has no score in this ranking, but has an all-time score. */
  readonly isRankedElsewhere?: boolean;
}

async function readNeighbours(props: MemberProps): Promise<LoadResult<Neighbours>> {
  const {
    kv,
    path,
    member,
    ranking: { query },
  } = props;
  const around = await kv.request(`GET ${BOARD}/members/{member}/around`, {
    path: { ...path, member },
    query: { ...query, radius: 2 },
  });
  if (around.error?.code !== "no_such_member") return around;
  const { data, error } = await kv.request(`GET ${BOARD}/top`, {
    path,
    query: { ...query, limit: 1 },
  });
  if (data === undefined) return { error };
  const allTime = query.window && (await readNeighbours({ ...props, ranking: ALL_TIME }));
  if (allTime?.error !== undefined) return allTime;
  const isRankedElsewhere = Boolean(allTime?.data?.entries.length);
  return { data: { entries: [], endsAt: data.endsAt, isRankedElsewhere } };
}

function isOnBoard({ entries, isRankedElsewhere = false }: Neighbours): boolean {
  return entries.length > 0 || isRankedElsewhere;
}

function Member(props: MemberProps) {
  const { kv, member } = props;
  const path = { ...props.path, member };
  const findEntry = ({ entries }: Neighbours) => entries.find((one) => one.member === member);
  const metadataOf = (neighbours: Neighbours) => JSON.stringify(findEntry(neighbours)?.metadata);
  const changeMetadata = async (shown: Neighbours, json: string) => {
    const body = { metadata: parseJsonInput(json) };
    const isUnchanged = (now: Neighbours) => metadataOf(now) === metadataOf(shown);
    await checkUnchanged("this metadata", readNeighbours(props), isUnchanged);
    return kv.request(`PATCH ${BOARD}/members/{member}`, { path, body });
  };
  const remove = async () => {
    await checkExists(`${member} was already removed.`, readNeighbours(props), isOnBoard);
    return kv.request(`DELETE ${BOARD}/members/{member}`, { path });
  };
  return (
    <Loaded load={() => readNeighbours(props)}>
      {(shown) => {
        const score = findEntry(shown)?.score;
        return (
          <>
            <div class="actions">
              <SetScore {...props} score={score} shown={shown} />
              {score !== undefined && (
                <>
                  <Command
                    label="Change the metadata"
                    fields={{
                      metadata: { label: `Metadata of ${member} (JSON)`, value: metadataOf(shown) },
                    }}
                    run={(text) => changeMetadata(shown, text("metadata"))}
                    done={`The metadata of ${member} is saved.`}
                  />
                  <Command
                    label="Remove"
                    isHarmful
                    description={`${member} will be removed from all rankings of ${displayName(path.board)}, whatever the scores are by then. This cannot be undone. A new submission puts the member back on the board.`}
                    run={remove}
                    done={`${member} is removed.`}
                    closes
                  />
                </>
              )}
            </div>
            {score === undefined ? (
              <p>{member} has no score in this ranking.</p>
            ) : (
              renderRankTable(`${member} and its neighbours`, shown.entries, member)
            )}
          </>
        );
      }}
    </Loaded>
  );
}

interface SetScoreProps extends MemberProps {
  readonly score: number | undefined;
  readonly shown: Neighbours;
}

function SetScore({ score, shown, ...props }: SetScoreProps) {
  const { kv, path, member } = props;
  const { label, query } = props.ranking;
  // This still identifies the period that is shown if the user confirms after midnight.
  const { endsAt } = shown;
  const ends = query.period === "previous" ? "ended" : "ends";
  const period = endsAt === undefined ? "" : `, which ${ends} on ${formatTime(endsAt)}`;
  return (
    <Command
      label="Set the score"
      description={`This sets the score of ${member} in the ranking “${label}”${period}, even if the new score is worse. The other rankings keep their scores.`}
      fields={{ score: { label: "New score", value: score?.toString(), kind: "integer" } }}
      run={async (text) => {
        // A removal leaves no trace in a ranking where the member had no score, so `ifScore` would miss it.
        if (shown.isRankedElsewhere)
          await checkUnchanged("this member", readNeighbours(props), isOnBoard);
        // Without metadata, the stored metadata is retained, even if it has changed since it was shown.
        const scores = [{ member, score: Number(text("score")) }];
        const body = {
          ...(query.window && { window: query.window }),
          endsAt,
          scores,
          ifScore: score ?? null,
        };
        const write = kv.request(`POST ${BOARD}/restore`, { path, body });
        return throwOnConflict(describeConflict("this score"), write);
      }}
      done={`The score of ${member} in “${label}” is saved.`}
    />
  );
}

function Friends({ kv, path, ranking: { query } }: RankingProps) {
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
