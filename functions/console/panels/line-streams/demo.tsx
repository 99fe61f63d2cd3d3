/** @module The demo: a stream of orders, three workers that can be killed, and a poison message. */

import { defineDemo, outageButton } from "../../view/demo-layout.tsx";
import {
  Frame,
  Label,
  Line,
  Picture,
  type Point,
  Shape,
  WIDTH,
} from "../../view/drawing-parts.tsx";
import { formatSeconds } from "../../view/format.ts";
import { Timeline } from "../../view/timeline.tsx";
import { countLost, countWaiting, heldBy, type Order, type Orders, PARTITIONS } from "./orders.ts";
import { Shop, WORKERS } from "./scenario.ts";

const ORDER_SPACING = 29;
/** The number of orders that fit in a row. */
const ORDERS_PER_ROW_MAX = 5;

const laneY = (partition: number) => 48 + 54 * partition;
const workerY = (index: number) => 24 + 77 * index;

/**
 * Draws the partitions with their waiting orders on the left, the workers with their orders on the right, and the dead
 * letters below.
 */
function TopicDrawing({ orders, dead }: { orders: Orders; dead: readonly string[] }) {
  const countsByRow = new Map<number, number>();
  const dot = (order: Order) => {
    const { number, partition, isBad } = order;
    const [[x, y], step] = rowOf(order);
    const column = countsByRow.get(y) ?? 0;
    if (partition === null || column === ORDERS_PER_ROW_MAX) return null;
    countsByRow.set(y, column + 1);
    const colour = isBad ? null : `var(--c${partition + 1})`;
    return (
      <Shape key={number} at={[x + column * step, y]} size={13} colour={colour} text={number} />
    );
  };
  const lane = (_: unknown, partition: number) => {
    const y = laneY(partition);
    return <Line key={y} from={[2, y]} to={[184, y]} colour="var(--line)" width={8} />;
  };
  const worker = (name: string, index: number) => {
    const isDead = dead.includes(name);
    return (
      <g key={name} transform={`translate(216 ${workerY(index)})`}>
        <Frame box={[0, 0, 162, 62]} colour={isDead ? null : "var(--line)"} />
        <Label at={[10, 18]} is={isDead ? "bad" : ""} text={isDead ? `${name} was killed` : name} />
      </g>
    );
  };
  const held = WORKERS.map((name) => `${name} holds ${heldBy(orders, name).length}`);
  return (
    <Picture height={300} description={[`${countWaiting(orders)} orders are waiting`, ...held]}>
      <Label at={[0, 12]} is="soft" text="waiting, by partition" />
      <Label at={[216, 12]} is="soft" text="processing" />
      {Array.from({ length: PARTITIONS }, lane)}
      {WORKERS.map(worker)}
      <Line from={[0, 256]} to={[WIDTH, 256]} colour="var(--line)" width={1} />
      <Label at={[0, 284]} is="soft" text="dead letters" />
      <g>{[...orders.values()].map(dot)}</g>
    </Picture>
  );
}

/** Returns the start of the row in which an order is drawn, and the spacing within that row. */
function rowOf({ at, partition }: Order): readonly [Point, step: number] {
  if (at.kind === "held") return [[240, workerY(WORKERS.indexOf(at.by)) + 42], ORDER_SPACING];
  return at.kind === "dead"
    ? [[110, 280], ORDER_SPACING]
    : [[166, laneY(partition ?? 0)], -ORDER_SPACING];
}

export const loadNotice =
  "It creates a topic, and sends and receives about four messages a second while you use the page.";
export const leavesWithoutAdmin = "its topic";

const TITLE = "Each bar is an order being processed; its colour is the partition";

export const Demo = defineDemo(
  (context) => new Shop(context),
  (shop, context) => {
    const [orders, dead, accepted] = [shop.orders.value, shop.dead.value, shop.accepted.value];
    const [lost, handOverMs] = [countLost(orders) + shop.vanished.value, shop.handOverMs.value];
    const deadLetter = [...orders.values()].find(({ at }) => at.kind === "dead");
    const disabled = accepted === 0 || context.faults?.broken.value?.has("main") === true;
    const kill = { run: () => shop.kill(), disabled: disabled || dead.length === WORKERS.length };
    const [first] = dead;
    return {
      drawing: <TopicDrawing orders={orders} dead={dead} />,
      description: shop.description.value,
      broken:
        (lost > 0 && `${lost} accepted orders were never delivered.`) ||
        shop.inOrder.broken("An order was processed after a later one from the same customer."),
      buttons: [
        first === undefined
          ? { label: "Kill a worker", ...kill }
          : { label: `Restart ${first}`, run: () => shop.startAgain(first) },
        first !== undefined && { label: "Kill another one", ...kill },
        deadLetter === undefined
          ? { label: "Send an order that always fails", run: () => shop.send(true), disabled }
          : {
              label: `Fix the workers and redrive order ${deadLetter.number}`,
              run: () => shop.sendAgain(deadLetter),
            },
        {
          label: "Discard it",
          run: () => deadLetter && shop.discard(deadLetter),
          disabled: !deadLetter,
        },
        outageButton(context, "main", "Redis"),
      ],
      figures: [
        { label: `done, of ${accepted} accepted`, value: shop.done.value },
        { label: "lost", value: lost, tone: lost > 0 ? "bad" : accepted > 0 ? "good" : undefined },
        shop.inOrder.figure("out of order", "orders"),
        { label: "failover took", value: handOverMs === null ? "–" : formatSeconds(handOverMs) },
      ],
      timeline: <Timeline title={TITLE} trace={context.trace} lanes={WORKERS} />,
    };
  },
);
