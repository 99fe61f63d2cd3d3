/**
 * @module
 * The locks' data view: spaces, holders, waiters and forced releases.
 */

import { formatCount } from "../../../../shared/kernel/format-count.ts";
import type { DataProps } from "../../app/panels.ts";
import { Browser } from "../../view/data/browser.tsx";
import { Command } from "../../view/data/command-button.tsx";
import { checkUnchanged } from "../../view/data/conflicts.ts";
import { Loaded } from "../../view/data/data-loader.tsx";
import { displayName } from "../../view/data/display-name.ts";
import { Fold, formatTime, Table } from "../../view/data/layout-parts.tsx";
import { loadLatest } from "../../view/data/log-tail.ts";
import { formatDuration } from "../../view/format.ts";

const SPACE = "/distributed-lock/{space}";
const EXTERNAL_HOLDER_LABEL = "another Redlock client";

export function Data({ kv }: DataProps) {
  const loadForcedReleases = (space: string) =>
    loadLatest(
      (query) => kv.request(`GET ${SPACE}/forced`, { path: { space }, query }),
      (page) => page.forced,
    );
  return (
    <Browser
      title="Spaces"
      hasEscapedNames
      about="Locks are grouped into spaces, which your application names. Choose one to see its held locks."
      load={(query) => kv.request("GET /distributed-lock/spaces", { query })}
      entries={({ spaces }) => spaces.map(({ space }) => ({ name: space }))}
      opensAnyName
    >
      {(space) => (
        <>
          <Browser
            title="Held locks"
            hasEscapedNames
            about="Choose a lock to see its holders and waiters."
            load={(query) => kv.request(`GET ${SPACE}/locks`, { path: { space }, query })}
            entries={({ locks }) =>
              locks.map(({ lock, waiting }) => ({
                name: lock,
                note: waiting > 0 ? `${waiting} in line` : undefined,
                preview: locks.flatMap((one) => (one.lock === lock ? [one.holder] : [])).join(", "),
              }))
            }
            opensAnyName
          >
            {(name) => <Lock kv={kv} space={space} name={name} />}
          </Browser>
          <Fold title="Forced releases">
            <Loaded load={() => loadForcedReleases(space)}>
              {(rows) => (
                <Table
                  title="Forced releases"
                  rows={rows}
                  columns={{
                    When: ({ at }) => formatTime(at),
                    Lock: ({ lock }) => displayName(lock),
                    Holder: ({ holder }) => holder ?? EXTERNAL_HOLDER_LABEL,
                    "API key": ({ byKey }) => byKey,
                  }}
                />
              )}
            </Loaded>
          </Fold>
        </>
      )}
    </Browser>
  );
}

function Lock({ kv, ...path }: Pick<DataProps, "kv"> & Readonly<Record<"space" | "name", string>>) {
  const { name } = path;
  const shownName = displayName(name);
  const read = () => kv.request(`GET ${SPACE}/locks/{name}`, { path });
  const forceRelease = async (shownFence: number) => {
    await checkUnchanged(
      "this lock",
      read(),
      ({ state, fence }) => state !== "free" && fence === shownFence,
    );
    return kv.request(`DELETE ${SPACE}/locks/{name}`, { path });
  };
  // The listing has one row per holder, and the exact name sorts before all longer names with that prefix.
  const holders = () =>
    kv.request(`GET ${SPACE}/locks`, { path, query: { prefix: name, limit: 1_000 } });
  return (
    <Loaded load={read}>
      {({ state, holder, fence, expiresInMs = 0, waiters, waiting }) => (
        <>
          {state === "free" && <p>Nobody holds it.</p>}
          {state === "delayed" && (
            <p>
              Its last lease has expired. It becomes available in {formatDuration(expiresInMs)}.
            </p>
          )}
          {state === "held" && (
            <Loaded load={holders}>
              {({ locks }) => (
                <Table
                  title={`Holders of ${shownName}`}
                  rows={locks.filter(({ lock }) => lock === name)}
                  empty={`It is held by ${holder ?? EXTERNAL_HOLDER_LABEL} for another ${formatDuration(expiresInMs)}.`}
                  columns={{
                    Holder: (one) => one.holder,
                    "Fencing token": (one) => one.fence,
                    "Expires in": (one) => formatDuration(one.expiresInMs),
                  }}
                />
              )}
            </Loaded>
          )}
          <Table
            title={`Waiters for ${shownName}`}
            rows={waiters}
            empty="Nobody is waiting."
            columns={{
              "Next in line": ({ owner }) => owner,
              "Waiting for": ({ waitedMs }) => formatDuration(waitedMs),
            }}
          />
          {waiting > waiters.length && <p>And {formatCount(waiting - waiters.length, "other")}.</p>}
          {state !== "free" && (
            <Command
              label="Force release"
              scope="admin"
              isHarmful
              description={`The holder of ${shownName} loses it immediately, but finds out only at its next heartbeat. Until then, only the fencing token stops it from writing. ${waiters[0]?.owner ?? "The next caller"} gets the lock. This cannot be undone.`}
              run={() => forceRelease(fence)}
              done={`${shownName} is released.`}
            />
          )}
        </>
      )}
    </Loaded>
  );
}
