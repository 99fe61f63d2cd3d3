/**
 * @module
 * The shards' demo: customers fill their carts while replicas lag and a database joins or leaves.
 */
import type { DemoContext } from "../../demo-runtime/demo-context.ts";
import { type Button, defineDemo } from "../../view/demo-layout.tsx";
import { Timeline } from "../../view/timeline.tsx";
import { unwrap } from "../../view/unwrap.ts";
import { ShardsDrawing } from "./drawing.tsx";
import { Shop } from "./scenario.ts";
import { isBehind, isMoving, type Shard, SPARE } from "./shards.ts";

export const effort = "It writes and reads ten keys, about 25 requests a second while it is open.";

const TITLE = "Each tick is a read of a cart. Pink ones missed the latest change";

export const Demo = defineDemo(
  (context) => new Shop(context),
  (scenario, context) => {
    const [shards, reads] = [scenario.shards.value, scenario.fromCopies.value];
    const percent = Math.round((100 * reads.filter(Boolean).length) / reads.length);
    const { movedSlots = 0, totalSlots = 0, longestPauseMs = 0 } = scenario.migration.value ?? {};
    const longest = longestPauseMs === 0 ? "" : ` (longest wait ${longestPauseMs} ms)`;
    return {
      drawing: <ShardsDrawing shards={shards} carts={scenario.carts} />,
      description: describeState(shards),
      broken: scenario.own.broken("A customer did not see their own change."),
      buttons: LOCAL_STACK
        ? [replicaLagButton(context, shards), spareShardButton(context, shards)]
        : [],
      figures: [
        scenario.own.figure("own changes not seen", "reads"),
        { label: "stale carts that others saw", value: scenario.older.value },
        {
          label: "customer reads served by a replica",
          value: reads.length > 0 ? `${percent} %` : "–",
        },
        {
          label: `slots moved${longest}`,
          value: totalSlots ? `${movedSlots} of ${totalSlots}` : "–",
        },
      ],
      timeline: <Timeline title={TITLE} trace={context.trace} lanes={["customers", "others"]} />,
    };
  },
);

function describeState(shards: readonly Shard[]): string {
  if (shards.length === 0) return "The customers are on their way …";
  const moving = shards.find(isMoving);
  if (moving !== undefined) {
    const does = moving.state === "joining" ? "takes its share" : "gives its share back";
    return `**${moving.id} ${does}.** Slots move with their carts, and the customers keep shopping.`;
  }
  if (shards.some(isBehind)) {
    return "**The replicas are lagging.** Customers still see their own changes, because the primary serves them. Others see stale carts.";
  }
  const databases = shards.filter(({ slots }) => slots > 0);
  const hasReplicas = databases.some(({ replicas }) => replicas.length > 0);
  return `Ten customers fill their carts. The carts are spread over ${databases.length} databases.${hasReplicas ? " Each has a replica, which serves reads." : ""}`;
}

function replicaLagButton(
  { faults, trace }: DemoContext,
  shards: readonly Shard[],
): Button | false {
  const replicaIds = shards.flatMap(({ replicas }) => replicas.map(({ id }) => id));
  if (faults === null || (shards.length > 0 && replicaIds.length === 0)) return false;
  const areLagging = replicaIds.some((copy) => faults.broken.value?.has(copy));
  return {
    label: areLagging ? "Repair the replicas" : "Let the replicas lag by 3 seconds",
    disabled: replicaIds.length === 0,
    async run() {
      trace.mark(areLagging ? "replicas repaired" : "replicas lag", areLagging ? "good" : "bad");
      for (const target of replicaIds) {
        await (areLagging
          ? faults.repair(target)
          : faults.add({ target, kind: "lag", delayMs: 3_000 }));
      }
    },
  };
}

function spareShardButton({ kv, trace }: DemoContext, shards: readonly Shard[]): Button {
  const isIn = shards.some(({ id, slots }) => id === SPARE && slots > 0);
  return {
    label: `${isIn ? "Remove" : "Add"} ${SPARE}`,
    disabled: shards.length === 0 || shards.some(isMoving),
    run() {
      trace.mark(`${SPARE} ${isIn ? "removed" : "added"}`, "good");
      return isIn
        ? unwrap(kv.request("DELETE /sharding-replica/shards/{id}", { path: { id: SPARE } }))
        : unwrap(kv.request("POST /sharding-replica/shards", { body: { id: SPARE } }));
    },
  };
}
