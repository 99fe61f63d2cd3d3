/** @module The spaces and their locks: who holds them, who waits, and how to end a lease. */
import type { DataProps } from "../../app/panels.ts";
import { Browser } from "../../view/data/browser.tsx";
import { Command } from "../../view/data/command-button.tsx";
import { Loaded } from "../../view/data/data-loader.tsx";
import { counted, Fold, Table, when } from "../../view/data/layout-parts.tsx";
import { latestOf } from "../../view/data/log-tail.ts";
import { duration } from "../../view/duration.ts";
import { unwrap } from "../../view/unwrap.ts";

const SPACE = "/distributed-lock/{space}";
const FOREIGN = "another Redlock client";

export function Data({ kv }: DataProps) {
  const forced = (space: string) =>
    latestOf(
      (query) => kv.request(`GET ${SPACE}/forced`, { path: { space }, query }),
      (page) => page.forced,
    );
  return (
    <Browser
      title="Spaces"
      about="Locks are in spaces, whose names your programs choose. Choose one to see which of its locks are held."
      load={(query) => kv.request("GET /distributed-lock/spaces", { query })}
      entries={({ spaces }) => spaces.map(({ space }) => ({ name: space }))}
      opensAnyName
    >
      {(space) => (
        <>
          <Browser
            title="Held locks"
            about="Choose a lock to see who holds it and who waits."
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
          <Fold title="Leases that were ended by force">
            <Loaded load={() => forced(space)}>
              {(rows) => (
                <Table
                  title="Leases that were ended by force"
                  rows={rows}
                  columns={{
                    When: ({ at }) => when(at),
                    Lock: ({ lock }) => lock,
                    Holder: ({ holder }) => holder ?? FOREIGN,
                    "By the API key": ({ byKey }) => byKey,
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
  const read = () => kv.request(`GET ${SPACE}/locks/{name}`, { path });
  const end = async (shownFence: number) => {
    const { state, fence } = await unwrap(read());
    if (state === "free" || fence === shownFence)
      return kv.request(`DELETE ${SPACE}/locks/{name}`, { path });
    throw new Error("Somebody else has the lock by now, and keeps it. Cancel to see who.");
  };
  // The list has a row for each holder, and this name before all longer ones.
  const holders = () =>
    kv.request(`GET ${SPACE}/locks`, { path, query: { prefix: name, limit: 1_000 } });
  return (
    <Loaded load={read}>
      {({ state, holder, fence, expiresInMs = 0, waiters, waiting }) => (
        <>
          {state === "free" && <p>Nobody holds it.</p>}
          {state === "delayed" && (
            <p>Its last lease has expired. It opens in {duration(expiresInMs)}.</p>
          )}
          {state === "held" && (
            <Loaded load={holders}>
              {({ locks }) => (
                <Table
                  title={`Who holds ${name}`}
                  rows={locks.filter(({ lock }) => lock === name)}
                  empty={`It is held by ${holder ?? FOREIGN} for another ${duration(expiresInMs)}.`}
                  columns={{
                    Holder: (one) => one.holder,
                    "Fencing token": (one) => one.fence,
                    "Ends in": (one) => duration(one.expiresInMs),
                  }}
                />
              )}
            </Loaded>
          )}
          <Table
            title={`Who waits for ${name}`}
            rows={waiters}
            empty="Nobody waits for it."
            columns={{
              "Next in line": ({ owner }) => owner,
              "Has waited": ({ waitedMs }) => duration(waitedMs),
            }}
          />
          {waiting > waiters.length && <p>And {counted(waiting - waiters.length, "other")}.</p>}
          {state !== "free" && (
            <Command
              label="End by force"
              isHarmful
              says={`Whoever holds ${name} loses it at once, and learns of it only from the next heartbeat. Until then nothing but the fencing token keeps it from writing. ${waiters[0]?.owner ?? "The next one who asks"} gets the lock. This cannot be undone.`}
              run={() => end(fence)}
            />
          )}
        </>
      )}
    </Loaded>
  );
}
