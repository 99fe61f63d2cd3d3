/**
 * @module
 * The quorum's data view: its keys, and the writes that each node has missed.
 */

import { useSignal } from "@preact/signals";
import type { DataProps } from "../../app/panels.ts";
import { Command } from "../../view/data/command-button.tsx";
import { Loaded, type LoadResult } from "../../view/data/data-loader.tsx";
import { Keys } from "../../view/data/keys.tsx";
import { Fold, formatTime, Table } from "../../view/data/layout-parts.tsx";

const STATES = {
  ok: "is up to date",
  behind: "has an older version",
  unreachable: "is unreachable",
  recovering: "is recovering its lost data",
} as const;

export function Data({ kv }: DataProps) {
  const placement = (key: string) => (
    <Loaded
      load={() => kv.request("GET /quorum-consistency/keys/{key}/replicas", { path: { key } })}
    >
      {({ replicas }) =>
        `on three nodes: ${replicas.map(({ node, state }) => `${node} ${STATES[state]}`).join(", ")}.`
      }
    </Loaded>
  );
  return (
    <>
      <Keys kv={kv} of="/quorum-consistency" placement={placement} />
      <Fold title="Nodes">
        <Nodes kv={kv} />
      </Fold>
    </>
  );
}

function Nodes({ kv }: Pick<DataProps, "kv">) {
  const latest = useSignal<string | null>(null);
  const operation = latest.value;
  const trackOperation = async (
    startRequest: Promise<LoadResult<{ readonly operation: string }>>,
  ) => {
    latest.value = (await startRequest).data?.operation ?? operation;
    return startRequest;
  };
  return (
    <>
      <Loaded
        load={() => kv.request("GET /quorum-consistency/hints")}
        pollDelayMs={({ nodes }) => (nodes.some(({ pending }) => pending > 0) ? 2_000 : 10_000)}
      >
        {({ nodes }) => (
          <Table
            title="Nodes"
            rows={nodes}
            keyOf={({ node }) => node}
            columns={{
              Node: ({ node }) => node,
              "Missed keys": ({ pending, overflowed }) => (overflowed ? "very many" : pending),
              Since: ({ oldestAt }) => oldestAt !== null && formatTime(oldestAt),
            }}
            actions={({ node, pending }) =>
              pending > 0 && (
                <Command
                  label={`Catch up ${node} now`}
                  scope="operator"
                  description={`${node} gets the newest version of ${pending} keys now, instead of in the background. Reads and writes continue.`}
                  run={() =>
                    trackOperation(
                      kv.request("POST /quorum-consistency/hints/replay", { body: { node } }),
                    )
                  }
                  done="Started."
                />
              )
            }
          />
        )}
      </Loaded>
      {operation !== null && (
        <Loaded
          key={operation}
          load={() =>
            kv.request("GET /quorum-consistency/operations/{operation}", { path: { operation } })
          }
          pollDelayMs={({ state }) => (state === "running" ? 1_000 : undefined)}
        >
          {({ state, moved, total, detail }) => (
            <p role="status" class={state === "failed" ? "bad" : undefined}>
              {state === "running" && <progress value={moved} max={total || 1} aria-label="Done" />}{" "}
              {detail}
            </p>
          )}
        </Loaded>
      )}
      <div class="actions">
        <Command
          label="Compare all records"
          scope="operator"
          description="Every record is read on all three nodes and repaired where it is missing or stale. Reads and writes continue. This costs a few Redis commands per record."
          run={() => trackOperation(kv.request("POST /quorum-consistency/repair", { body: {} }))}
          done="Started."
        />
      </div>
      <Fold title="If two nodes have lost their data" scope="operator">
        <p>
          There is no way to tell which writes were acknowledged, so reads and writes are rejected.
          If neither node can be restored, start over with empty nodes.
        </p>
        <Command
          label="Delete all keys"
          scope="operator"
          isHarmful
          description="All keys of quorum-consistency are deleted on all nodes, for all users of this service. They cannot be restored."
          run={() =>
            trackOperation(
              kv.request("POST /quorum-consistency/bootstrap", { body: { discard: true } }),
            )
          }
          done="Started."
        />
      </Fold>
    </>
  );
}
