/** @module The locks of a space for operators: who holds them, who waits, and how to end a lease. */

import { useSignal } from "@preact/signals";
import type { DataProps } from "../../app/panels.ts";
import { linkTo } from "../../app/place.ts";
import { Action } from "../../view/action.tsx";
import { Confirm } from "../../view/confirm.tsx";
import { seconds } from "../../view/duration.ts";
import { Find } from "../../view/find.tsx";
import { Loaded } from "../../view/loaded.tsx";
import { latestOf } from "../../view/log.ts";
import { must } from "../../view/must.ts";
import { Pages } from "../../view/pages.tsx";
import { Table } from "../../view/table.tsx";

const HERE = ["distributed-lock", "data"] as const;

export function Data({ kv, at: [space, lock] }: DataProps) {
  return (
    <>
      <h2>Space</h2>
      <Find label="Name" at={HERE} />
      {space === undefined ? (
        <p class="soft">
          Locks are in spaces, whose names your programs choose. Enter one of them.
        </p>
      ) : (
        <Space key={space} kv={kv} space={space} lock={lock} />
      )}
    </>
  );
}

interface SpaceProps extends Pick<DataProps, "kv"> {
  readonly space: string;
  /** Another number loads again. */
  readonly times: number;
}

function Space({
  kv,
  space,
  lock,
}: Pick<SpaceProps, "kv" | "space"> & { readonly lock: string | undefined }) {
  const times = useSignal(0);
  const reload = async () => {
    times.value += 1;
  };
  const of = { kv, space, times: times.value };
  return (
    <>
      <h2>Locks in {space}</h2>
      <Find label="Name, or how it begins" at={[...HERE, space]} />
      {lock !== undefined && <OneLock {...of} name={lock} onEnd={reload} />}
      <HeldLocks {...of} prefix={lock ?? ""} />
      <div class="actions">
        <Action run={reload}>Reload</Action>
      </div>
      <h2>Leases that were ended by force</h2>
      <Forced {...of} />
    </>
  );
}

function HeldLocks({ kv, space, times, prefix }: SpaceProps & { readonly prefix: string }) {
  const load = async (cursor: string) => {
    const query = { prefix, cursor };
    const page = await must(
      kv.request("GET /distributed-lock/{space}/locks", { path: { space }, query }),
    );
    return { rows: page.locks, cursor: page.cursor };
  };
  return (
    <Pages of={[kv, space, times, prefix]} load={load}>
      {(locks) => (
        <Table
          title="Held locks"
          rows={locks}
          keyOf={({ lock, fence }) => `${lock} ${fence}`}
          empty={`No lock ${prefix === "" ? "" : `that begins with ${prefix} `}is held.`}
          columns={[
            {
              name: "Lock",
              cell: ({ lock }) => <a href={linkTo(...HERE, space, lock)}>{lock}</a>,
            },
            { name: "Holder", cell: ({ holder }) => holder },
            { name: "Fencing token", isNumber: true, cell: ({ fence }) => fence },
            { name: "Ends in", isNumber: true, cell: ({ expiresInMs }) => seconds(expiresInMs) },
            { name: "Waiting", isNumber: true, cell: ({ waiting }) => waiting },
          ]}
        />
      )}
    </Pages>
  );
}

interface OneLockProps extends SpaceProps {
  readonly name: string;
  /** Called when its lease was ended. */
  readonly onEnd: () => Promise<void>;
}

function OneLock({ kv, space, times, name, onEnd }: OneLockProps) {
  const path = { space, name };
  const read = () => kv.request("GET /distributed-lock/{space}/locks/{name}", { path });
  const end = async (shown: { readonly fence?: number | undefined }) => {
    const { state, fence } = await must(read());
    if (state !== "free" && fence !== shown.fence) {
      throw new Error("Somebody else has the lock by now, and keeps it. Close this, and reload.");
    }
    await must(kv.request("DELETE /distributed-lock/{space}/locks/{name}", { path }));
    await onEnd();
  };
  return (
    <Loaded of={[kv, space, times, name]} load={read}>
      {({ state, holder, fence, expiresInMs = 0, waiters, waiting }) => (
        <>
          <p>
            {state === "held" && (
              <>
                <b>{holder ?? "Another Redlock client"}</b> holds {name} for another{" "}
                {seconds(expiresInMs)}
                {holder !== undefined && `, with token ${fence}`}.
              </>
            )}
            {state === "free" && `Nobody holds ${name}.`}
            {state === "delayed" &&
              `The last lease of ${name} has expired. The lock opens in ${seconds(expiresInMs)}.`}
          </p>
          <Table
            title={`Who waits for ${name}`}
            rows={waiters}
            keyOf={({ owner, waitedMs }) => `${owner} ${waitedMs}`}
            empty="Nobody waits for it."
            columns={[
              { name: "Next in line", cell: ({ owner }) => owner },
              { name: "Waits for", isNumber: true, cell: ({ waitedMs }) => seconds(waitedMs) },
            ]}
          />
          {waiting > waiters.length && <p>{waiting - waiters.length} more are in line.</p>}
          {state !== "free" && (
            <div class="actions">
              <Confirm
                label={`End the lease of ${name}`}
                says={whatEnds({ name, holder, next: waiters[0]?.owner })}
                run={() => end({ fence })}
              />
            </div>
          )}
        </>
      )}
    </Loaded>
  );
}

interface Ending {
  readonly name: string;
  readonly holder: string | undefined;
  readonly next: string | undefined;
}

function whatEnds({ name, holder = "The holder", next = "The next one who asks" }: Ending): string {
  return `${holder} loses ${name} at once, and learns of it only from its next heartbeat. Until then nothing but the fencing token keeps it from writing. ${next} gets the lock. This cannot be undone.`;
}

function Forced({ kv, space, times }: SpaceProps) {
  const load = async () => {
    const rows = await latestOf(async (query) => {
      const path = { space };
      const page = await must(kv.request("GET /distributed-lock/{space}/forced", { path, query }));
      return { entries: page.forced, next: page.next };
    });
    return { rows, cursor: null };
  };
  return (
    <Pages of={[kv, space, times]} load={load}>
      {(forced) => (
        <Table
          title="Leases that were ended by force"
          rows={forced}
          keyOf={({ seq }) => String(seq)}
          empty="None."
          columns={[
            { name: "When", cell: ({ at }) => new Date(at).toLocaleString() },
            { name: "Lock", cell: ({ lock }) => lock },
            { name: "Holder", cell: ({ holder }) => holder ?? "another Redlock client" },
            { name: "By the API key", cell: ({ byKey }) => byKey },
          ]}
        />
      )}
    </Pages>
  );
}
