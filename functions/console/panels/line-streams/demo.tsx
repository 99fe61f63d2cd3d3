/** @module The demo: a stream of orders, three workers that can be killed, and a poison message. */

import { defineDemo, outageButton } from "../../view/demo-layout.tsx";
import { seconds } from "../../view/duration.ts";
import { Timeline } from "../../view/timeline.tsx";
import { TopicDrawing } from "./drawing.tsx";
import { countLost } from "./orders.ts";
import { Shop, WORKERS } from "./scenario.ts";

export const effort =
  "It creates a topic, and sends and receives about four messages a second while it is open.";

const TITLE = "Each bar is an order being processed; its colour is the partition";

export const Demo = defineDemo(
  (context) => new Shop(context),
  (shop, context) => {
    const [orders, dead, accepted] = [shop.orders.value, shop.dead.value, shop.accepted.value];
    const [lost, handOverMs] = [countLost(orders) + shop.vanished.value, shop.handOverMs.value];
    const letter = [...orders.values()].find(({ at }) => at.kind === "dead");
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
        letter === undefined
          ? { label: "Send an order that always fails", run: () => shop.send(true), disabled }
          : {
              label: `Fix the workers and redrive order ${letter.number}`,
              run: () => shop.sendAgain(letter),
            },
        { label: "Discard it", run: () => letter && shop.discard(letter), disabled: !letter },
        outageButton(context, "main", "Redis"),
      ],
      figures: [
        { label: `done, of ${accepted} accepted`, value: shop.done.value },
        { label: "lost", value: lost, tone: lost > 0 ? "bad" : accepted > 0 ? "good" : undefined },
        shop.inOrder.figure("out of order", "orders"),
        { label: "failover took", value: handOverMs === null ? "–" : seconds(handOverMs) },
      ],
      timeline: <Timeline title={TITLE} trace={context.trace} lanes={WORKERS} />,
    };
  },
);
