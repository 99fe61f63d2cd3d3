/**
 * @module
 * The ring's data view: its keys, its nodes and its event log.
 */
import type { DataProps } from "../../app/panels.ts";
import { Command } from "../../view/data/command-button.tsx";
import { checkUnchanged } from "../../view/data/conflicts.ts";
import { Loaded } from "../../view/data/data-loader.tsx";
import { Keys } from "../../view/data/keys.tsx";
import { Fold, formatTime, Table } from "../../view/data/layout-parts.tsx";
import { loadLatest } from "../../view/data/log-tail.ts";

export function Data({ kv }: DataProps) {
  const placement = (key: string) => (
    <Loaded load={() => kv.request("GET /coordinator-ring/ring/locate", { query: { key } })}>
      {({ partition, leader, replicas }) =>
        `in partition ${partition} on ${replicas.join(", ")}. ${leader} leads it.`
      }
    </Loaded>
  );
  const events = () =>
    loadLatest(
      (query) => kv.request("GET /coordinator-ring/ring/events", { query }),
      (page) => page.events,
    );
  return (
    <>
      <Keys kv={kv} of="/coordinator-ring" placement={placement} />
      <Fold title="Nodes">
        <Nodes kv={kv} />
      </Fold>
      <Fold title="Elections, failures and operations">
        <Loaded load={events} pollDelayMs={() => 5_000}>
          {(rows) => (
            <Table
              title="Events"
              rows={rows}
              columns={{
                When: ({ at }) => formatTime(at),
                What: ({ kind }) => kind,
                Node: ({ node }) => node,
                Details: ({ detail }) => detail,
              }}
            />
          )}
        </Loaded>
      </Fold>
    </>
  );
}

function Nodes({ kv }: Pick<DataProps, "kv">) {
  const read = () => kv.request("GET /coordinator-ring/ring");
  const acceptLoss = async (shownLost: number) => {
    await checkUnchanged("these partitions", read(), ({ lost }) => lost === shownLost);
    return kv.request("POST /coordinator-ring/recover", { body: { acceptLoss: true } });
  };
  return (
    <Loaded load={read} pollDelayMs={({ copying }) => (copying > 0 ? 1_000 : 5_000)}>
      {({ nodes, partitions, copying, lost }) => (
        <>
          <p>
            {partitions} partitions, {copying} being copied, {lost} without data.
          </p>
          <Table
            title="Nodes"
            rows={nodes}
            keyOf={({ id }) => id}
            empty="The ring has no nodes yet. The first write creates it."
            columns={{
              Node: ({ id }) => id,
              State: ({ state, detail }) => (detail ? `${state}. ${detail}` : state),
              Leads: ({ partitions }) => partitions.leader,
              Follows: ({ partitions }) => partitions.follower,
            }}
            actions={({ id }) => (
              <Command
                label={`Remove ${id}`}
                scope="operator"
                isHarmful
                description={`The ring copies all data of ${id} to other nodes and then stops using it. Reads and writes continue.`}
                run={() => kv.request("DELETE /coordinator-ring/nodes/{id}", { path: { id } })}
                done={`The ring is removing ${id}.`}
              />
            )}
          />
          <div class="actions">
            <Command
              label="Add a node"
              scope="operator"
              fields={{ id: { label: "Its id in REDIS_NODES" } }}
              run={(text) =>
                kv.request("POST /coordinator-ring/nodes", { body: { id: text("id").trim() } })
              }
              done="The ring is adding the node."
            />
            {lost > 0 && (
              <Command
                label="Accept the data loss"
                scope="operator"
                isHarmful
                description={`${lost} partitions have lost their data on two nodes. They will be served again from the third node. Anything missing there is lost.`}
                run={() => acceptLoss(lost)}
                done="The loss is accepted."
              />
            )}
          </div>
        </>
      )}
    </Loaded>
  );
}
