/** @module The topic at work: orders, three workers whom one can kill, and an order that nobody can do. */

import { demoOf, outageOf } from "../../view/demo-layout.tsx";
import { seconds } from "../../view/duration.ts";
import { Timeline } from "../../view/timeline.tsx";
import { TopicDrawing } from "./drawing.tsx";
import { lostOf } from "./orders.ts";
import { Shop, WORKERS } from "./scenario.ts";

export const effort =
  "It creates a topic, and sends and receives about four messages a second while it is open.";

const TITLE = "Each bar is an order at work; its colour is the partition";

export const Demo = demoOf(
  (stage) => new Shop(stage),
  (shop, stage) => {
    const [orders, dead, accepted] = [shop.orders.value, shop.dead.value, shop.accepted.value];
    const [lost, handOverMs] = [lostOf(orders) + shop.vanished.value, shop.handOverMs.value];
    const letter = [...orders.values()].find(({ at }) => at.kind === "dead");
    const disabled = accepted === 0 || stage.faults?.broken.value?.has("main") === true;
    const kill = { run: () => shop.kill(), disabled: disabled || dead.length === WORKERS.length };
    const [first] = dead;
    return {
      drawing: <TopicDrawing orders={orders} dead={dead} />,
      says: shop.says.value,
      broken:
        (lost > 0 && `${lost} accepted orders do not come any more.`) ||
        shop.inOrder.broken("An order was done after a later one of its customer."),
      buttons: [
        first === undefined
          ? { label: "Kill a worker", ...kill }
          : { label: `Start ${first} again`, run: () => shop.startAgain(first) },
        first !== undefined && { label: "Kill another one", ...kill },
        letter === undefined
          ? { label: "Send an order that nobody can do", run: () => shop.send(true), disabled }
          : {
              label: `Repair the workers, and send order ${letter.number} again`,
              run: () => shop.sendAgain(letter),
            },
        { label: "Discard it", run: () => letter && shop.discard(letter), disabled: !letter },
        outageOf(stage, "main", "Redis"),
      ],
      figures: [
        { label: `done, of ${accepted} accepted`, value: shop.done.value },
        { label: "lost", value: lost, tone: lost > 0 ? "bad" : accepted > 0 ? "good" : undefined },
        shop.inOrder.figure("in the wrong order", "orders"),
        { label: "hand-over took", value: handOverMs === null ? "–" : seconds(handOverMs) },
      ],
      timeline: <Timeline title={TITLE} trace={stage.trace} lanes={WORKERS} />,
    };
  },
);
