/**
 * @module
 * The shards' data view: keys, shards with their replication lag, and slot migrations.
 */
import { useSignal } from "@preact/signals";
import { useEffect } from "preact/hooks";
import { formatCount } from "../../../../shared/kernel/format-count.ts";
import type { DataProps } from "../../app/panels.ts";
import { Command } from "../../view/data/command-button.tsx";
import { Loaded } from "../../view/data/data-loader.tsx";
import { Keys } from "../../view/data/keys.tsx";
import { Fold, Table } from "../../view/data/layout-parts.tsx";
import { nameDeadShards } from "./dead-shards.ts";
import {
  describeLoss,
  formatLag,
  isMoving,
  type Migration,
  type Promotion,
  type Shard,
} from "./shards.ts";

type KvProps = Pick<DataProps, "kv">;

const PHASES: Readonly<Record<Migration["phase"], string>> = {
  dual: "The new owners are getting ready.",
  copying: "The records are being copied.",
  verifying: "Both copies are being compared.",
  switching:
    "The slots are switching to their new owner. The old copies are kept for a few seconds, so that it can be undone.",
  cleaning: "The old copies are being deleted.",
  done: "The last migration is done.",
  rolling_back: "The slots are moving back.",
  rolled_back: "The last migration was undone.",
};
const REVERSIBLE_PHASES: ReadonlySet<string> = new Set([
  "dual",
  "copying",
  "verifying",
  "switching",
]);
const MIGRATION_NOTE =
  "Reads and writes continue. You can undo it until the old copies are deleted.";
/** The deadline of a failover. The service waits until no Worker uses the old primary any more. */
const FAILOVER_DEADLINE_MS = 20_000;

export function Data({ kv }: DataProps) {
  const placement = (key: string) => (
    <Loaded load={() => kv.request("GET /sharding-replica/shards/locate", { query: { key } })}>
      {({ slot, shard, migratingTo }) =>
        `in slot ${slot} on ${shard}${migratingTo ? `, which is moving to ${migratingTo}` : ""}.`
      }
    </Loaded>
  );
  return (
    <>
      <Keys
        kv={kv}
        of="/sharding-replica"
        placement={placement}
        watchRead={(read, key) => nameDeadShards(kv, read, key)}
      />
      <Fold title="Shards">
        <Shards kv={kv} />
        <MigrationStatus kv={kv} />
        <Fold title="If reads or writes return 503 data_lost" scope="operator">
          <p>
            A Redis came back without its data. Restore its backup, or fail over to a replica. If
            neither is possible, accept the loss.
          </p>
          <Command
            label="Accept the loss"
            scope="operator"
            isHarmful
            description="Slots whose data is lost are served again, as if their keys had never existed. Slots that still have their data stay as they are. This cannot be undone."
            run={() => kv.request("POST /sharding-replica/bootstrap", { body: { discard: true } })}
            done={({ emptySlots }) =>
              `${formatCount(emptySlots, "slot")} started over without keys.`
            }
          />
        </Fold>
      </Fold>
    </>
  );
}

function Shards({ kv }: KvProps) {
  const down = (detail?: string) => (
    <>
      <b class="bad">down</b> {detail}
    </>
  );
  return (
    <Loaded
      load={() => kv.request("GET /sharding-replica/shards")}
      pollDelayMs={({ shards }) => (shards.some(isMoving) ? 1_000 : 30_000)}
    >
      {({ shards, unused }) => (
        <>
          <Table
            title="Shards"
            rows={shards}
            keyOf={({ id }) => id}
            columns={{
              Shard: ({ id }) => <span class="id">{id}</span>,
              State: ({ state }) => state,
              Slots: ({ slots }) => slots,
              Primary: ({ primary }) => (primary.state === "up" ? "up" : down(primary.detail)),
              Replicas: ({ replicas }) =>
                replicas.map(({ id, state, lagMs, detail }) => (
                  <div key={id}>
                    {id}: {state === "up" ? formatLag(lagMs) : down(detail)}
                  </div>
                )),
            }}
            actions={({ id, slots, primary, replicas }) => (
              <>
                {slots > 0 && replicas.length > 0 && <FailOver kv={kv} id={id} primary={primary} />}
                {slots > 0 && !shards.some(isMoving) && (
                  <Command
                    label={`Remove ${id}`}
                    scope="operator"
                    isHarmful
                    description={`All slots of ${id} move to the other shards, with all their keys. ${MIGRATION_NOTE}`}
                    run={() => kv.request("DELETE /sharding-replica/shards/{id}", { path: { id } })}
                    done="The migration has started."
                  />
                )}
              </>
            )}
          />
          {unused.length === 0 ? (
            <p class="soft">To add a shard, first list its database in REDIS_SHARDS and deploy.</p>
          ) : (
            <div class="actions">
              <Command
                label="Add a shard"
                scope="operator"
                description={`It takes an equal share of the slots from the other shards, with all their keys. ${MIGRATION_NOTE}`}
                fields={{ id: { label: "Unused shard in REDIS_SHARDS", choices: unused } }}
                run={(text) =>
                  kv.request("POST /sharding-replica/shards", { body: { id: text("id") } })
                }
                done="The migration has started."
              />
            </div>
          )}
        </>
      )}
    </Loaded>
  );
}

function FailOver({ kv, id, primary }: KvProps & Pick<Shard, "id" | "primary">) {
  // What the service said is at stake. Only then can the operator accept a loss.
  const risk = useSignal<string | null>(null);
  // A later outage puts other writes at stake.
  useEffect(() => {
    if (primary.state === "up") risk.value = null;
  }, [primary.state]);
  const failOver = async (acceptLoss: boolean) => {
    const result = await kv.request("POST /sharding-replica/shards/{id}/failover", {
      path: { id },
      body: { acceptLoss },
      deadlineMs: FAILOVER_DEADLINE_MS,
    });
    if (result.error?.code !== "may_lose_writes") {
      if (result.error === undefined || !acceptLoss) risk.value = null;
      return result;
    }
    risk.value = result.error.detail.replace('send {"acceptLoss":true}', "accept the loss");
    throw new Error(`${risk.value} The button for that appears when you close this dialog.`);
  };
  const done = ({ promoted, lostAtMost: { writes, sinceMs, slots } }: Promotion) =>
    [
      `${promoted} is the primary of ${id}.`,
      writes === 0 && slots === 0 ? "No write is lost." : describeLoss(sinceMs),
      slots > 0 ? `${slots} slots that had just moved here are lost.` : "",
      "Put the new primary in REDIS_SHARDS and deploy. Flush the old one before it rejoins.",
    ].join(" ");
  return (
    <>
      <Command
        label={`Fail over ${id}`}
        scope="operator"
        isHarmful
        description={`The replica with the newest data becomes the primary of ${id}, which takes up to 15 seconds. If that may lose writes, nothing changes, and you can then choose to accept the loss.`}
        run={() => failOver(false)}
        done={done}
      />
      {risk.value !== null && (
        <Command
          label={`Accept the loss and fail over ${id}`}
          scope="operator"
          isHarmful
          description={`${risk.value} This cannot be undone.`}
          run={() => failOver(true)}
          done={done}
        />
      )}
    </>
  );
}

function MigrationStatus({ kv }: KvProps) {
  const load = async () => {
    const { data = null, error } = await kv.request(
      "GET /sharding-replica/migrations/{migration}",
      { path: { migration: "latest" } },
    );
    // An API key that may not read migrations can still see the shards.
    return !error || /^(no_such_migration|missing_scope)$/.test(error.code) ? { data } : { error };
  };
  return (
    <Loaded
      load={load}
      pollDelayMs={(migration) =>
        /^(done|rolled_back)$/.test(migration?.phase ?? "done") ? 10_000 : 1_000
      }
    >
      {(migration) => {
        if (migration === null) return null;
        const { phase, movedSlots, totalSlots, copiedKeys, longestPauseMs, trouble } = migration;
        const path = { migration: migration.id };
        return (
          <>
            <p>
              {PHASES[phase]} {movedSlots} of {totalSlots} slots have moved, with {copiedKeys} keys.
              The longest write pause of a slot was {longestPauseMs} ms.
            </p>
            {trouble !== null && <p class="problem">{trouble}</p>}
            {REVERSIBLE_PHASES.has(phase) && (
              <Command
                label="Undo the migration"
                scope="operator"
                description="All slots go back to where they were. What was written in the meantime is kept."
                run={() =>
                  kv.request("POST /sharding-replica/migrations/{migration}/rollback", { path })
                }
                done="The slots are moving back."
              />
            )}
          </>
        );
      }}
    </Loaded>
  );
}
