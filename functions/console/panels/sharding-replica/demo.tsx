/**
 * @module
 * The shards' demo: customers fill their carts while replicas lag and a database joins or leaves.
 */

import type { DemoProps } from "../../app/panels.ts";
import type { DemoContext } from "../../demo-runtime/demo-context.ts";
import { colourOf } from "../../view/colours.ts";
import { Command } from "../../view/data/command-button.tsx";
import { type Button, defineDemo } from "../../view/demo-layout.tsx";
import { Dots, Frame, Label, Line, Picture, Shape, WIDTH } from "../../view/drawing-parts.tsx";
import { Timeline } from "../../view/timeline.tsx";
import { type Cart, Shop } from "./scenario.ts";
import {
  describeReplicas,
  describeShards,
  IN_SYNC,
  isDown,
  isMoving,
  type Shard,
  SPARE_SHARD_ID,
} from "./shards.ts";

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
    const { id, slots, state } = shard;
    const isUsed = slots > 0 || state === "joining";
    const colour = isUsed ? colourOf(names, id) : "var(--line)";
    const runs = [[Math.round(slots / SLOTS_PER_DOT), colour]] as const;
    const replicaState = describeReplicas(shard);
    const isInSync = replicaState === IN_SYNC;
    const copy = { colour: isInSync ? colour : null, text: "replica", small: replicaState ?? "" };
    const hasFailed = isUsed && isDown(shard);
    return (
      <g key={id} transform={`translate(${index * step} 2)`}>
        <Frame box={[4, 0, width, 190]} colour={hasFailed ? null : colour} />
        <Label at={[middle, 20]} is="middle strong" text={id} />
        {hasFailed && <Label at={[middle, 180]} is="middle bad" text="down" />}
        <Dots
          at={[middle - ((columns - 1) * DOT_SPACING) / 2, 36]}
          {...{ columns, runs }}
          step={DOT_SPACING}
        />
        {!isUsed && <Label at={[middle, 100]} is="middle soft" text="not in use" />}
        {isUsed && replicaState !== null && (
          <>
            <Line from={[middle, 190]} to={[middle, 212]} colour={colour} isDashed={!isInSync} />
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
    (one) =>
      `${one.id}: ${isDown(one) ? "down, " : ""}${one.slots} slots, replica ${describeReplicas(one) ?? "missing"}`,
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
      description: describeState(scenario),
      broken: scenario.own.broken("A customer did not see their own change."),
      buttons: [LOCAL_STACK && replicaLagButton(context, shards)],
      otherActions: LOCAL_STACK && shards.length > 0 && !shards.some(isMoving) && (
        <SpareShard context={context} shards={shards} />
      ),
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

function describeState({ shards, problem }: Shop): string {
  if (problem.value !== null) return `**The state of the shards is unknown.** ${problem.value}`;
  return shards.value.length === 0
    ? "The customers are on their way …"
    : describeShards(shards.value);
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

/** Unlike a fault, this change outlasts the demo and moves real keys, so it asks first. */
function SpareShard({ context, shards }: DemoProps & { readonly shards: readonly Shard[] }) {
  const { kv, trace } = context;
  const id = SPARE_SHARD_ID;
  const isInUse = shards.some((shard) => shard.id === id && shard.slots > 0);
  const [verb, effect] = isInUse
    ? ["Remove", `Its keys move to the other shards. ${id} stays out`]
    : ["Add", `It takes its share of all keys, not only of the demo's. ${id} stays`];
  return (
    <Command
      label={`${verb} ${id}`}
      scope="operator"
      description={`${effect} when you leave the demo. You can undo that here or under Data.`}
      run={async () => {
        const result = await (isInUse
          ? kv.request("DELETE /sharding-replica/shards/{id}", { path: { id } })
          : kv.request("POST /sharding-replica/shards", { body: { id } }));
        if (result.error === undefined) trace.mark(`${id} ${isInUse ? "leaves" : "joins"}`, "good");
        return result;
      }}
      done={`${id} is ${isInUse ? "leaving" : "joining"}.`}
    />
  );
}
