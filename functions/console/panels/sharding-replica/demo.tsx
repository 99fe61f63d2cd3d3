/**
 * @module
 * The shards' demo: customers fill their carts while replicas lag and a database joins or leaves.
 */
import type { DemoContext } from "../../demo-runtime/demo-context.ts";
import { colourOf } from "../../view/colours.ts";
import { type Button, defineDemo } from "../../view/demo-layout.tsx";
import { Dots, Frame, Label, Line, Picture, Shape, WIDTH } from "../../view/drawing-parts.tsx";
import { Timeline } from "../../view/timeline.tsx";
import { unwrap } from "../../view/unwrap.ts";
import { type Cart, Shop } from "./scenario.ts";
import { formatLag, isBehind, isMoving, lagOf, type Shard, SPARE_SHARD_ID } from "./shards.ts";

interface ShardsDrawingProps {
  readonly shards: readonly Shard[];
  readonly carts: readonly Cart[];
}

const DOT_SPACING = 9;
const SLOTS_PER_DOT = 8;

/** Draws the shards side by side, each with its slots as dots, its carts, and its replica below. */
function ShardsDrawing({ shards, carts }: ShardsDrawingProps) {
  const names = shards.map(({ id }) => id);
  const step = WIDTH / Math.max(1, shards.length);
  const [width, middle] = [step - 8, step / 2];
  const columns = Math.max(1, Math.floor((width - 8) / DOT_SPACING));
  const column = (shard: Shard, index: number) => {
    const { id, slots, replicas, state } = shard;
    const isUsed = slots > 0 || state === "joining";
    const colour = isUsed ? colourOf(names, id) : "var(--line)";
    const runs = [[Math.round(slots / SLOTS_PER_DOT), colour]] as const;
    const lag = isBehind(shard) ? formatLag(lagOf(shard)) : null;
    const copy = { colour: lag ? null : colour, text: "replica", small: lag ?? "in sync" };
    return (
      <g key={id} transform={`translate(${index * step} 2)`}>
        <Frame box={[4, 0, width, 190]} colour={colour} />
        <Label at={[middle, 20]} is="middle strong" text={id} />
        <Dots
          at={[middle - ((columns - 1) * DOT_SPACING) / 2, 36]}
          {...{ columns, runs }}
          step={DOT_SPACING}
        />
        {!isUsed && <Label at={[middle, 100]} is="middle soft" text="not in use" />}
        {isUsed && replicas.length > 0 && (
          <>
            <Line from={[middle, 190]} to={[middle, 212]} colour={colour} isDashed={lag !== null} />
            <Shape at={[middle, 234]} size={[width, 44]} {...copy} />
          </>
        )}
      </g>
    );
  };
  const visibleCarts = carts.filter(({ shard }) => names.includes(shard ?? ""));
  const perRow = Math.max(1, Math.floor(width / 27));
  const disc = (cart: Cart) => {
    const index = visibleCarts.filter(({ shard }) => shard === cart.shard).indexOf(cart);
    const x =
      names.indexOf(cart.shard ?? "") * step + 4 + (width / perRow) * ((index % perRow) + 0.5);
    const discProps = { colour: colourOf(names, cart.shard), text: cart.customer.charAt(0) };
    return (
      <Shape
        key={cart.key}
        at={[x, 104 + 24 * Math.floor(index / perRow)]}
        size={11}
        {...discProps}
      />
    );
  };
  const description = shards.map(
    (one) => `${one.id}: ${one.slots} slots, replica ${formatLag(lagOf(one))}`,
  );
  return (
    <>
      <Picture height={262} description={["The shards", ...description]}>
        {shards.map(column)}
        {visibleCarts.map(disc)}
      </Picture>
      <small>A letter is a cart. A dot is 8 of the 1,024 hash slots.</small>
    </>
  );
}

export const loadNotice =
  "It writes and reads ten keys, about 25 requests a second while you use the page.";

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
          value: reads.length > 0 ? `${percent}%` : "–",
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
    const activity = moving.state === "joining" ? "takes its share" : "gives its share back";
    return `**${moving.id} ${activity}.** Slots move with their carts, and the customers keep shopping.`;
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
  const isSpareInUse = shards.some(({ id, slots }) => id === SPARE_SHARD_ID && slots > 0);
  return {
    label: `${isSpareInUse ? "Remove" : "Add"} ${SPARE_SHARD_ID}`,
    disabled: shards.length === 0 || shards.some(isMoving),
    run() {
      trace.mark(`${SPARE_SHARD_ID} ${isSpareInUse ? "removed" : "added"}`, "good");
      return isSpareInUse
        ? unwrap(
            kv.request("DELETE /sharding-replica/shards/{id}", { path: { id: SPARE_SHARD_ID } }),
          )
        : unwrap(kv.request("POST /sharding-replica/shards", { body: { id: SPARE_SHARD_ID } }));
    },
  };
}
