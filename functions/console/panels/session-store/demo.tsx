/**
 * @module
 * The session store's demo: Ann shops on two devices, in two tabs each, until she signs out everywhere.
 */

import { defineDemo, outageButton } from "../../view/demo-layout.tsx";
import { Frame, Label, Line, Picture, type Point, Shape } from "../../view/drawing-parts.tsx";
import { formatDuration } from "../../view/format.ts";
import { Timeline } from "../../view/timeline.tsx";
import type { Device } from "./device.ts";
import { Shopper } from "./scenario.ts";

export const loadNotice =
  "It signs in a demo user on two devices, and sends about 20 requests a second while you use the page. It replaces the session cookie that this browser has for this address.";

const TITLE = "Each tick is a pen added to the cart. Grey ticks are rejected requests";
const LANES = ["phone 1", "phone 2", "laptop 1", "laptop 2"];
const RESPONSE_LOSS_FAULT = { target: "main", kind: "drop-response", probability: 0.3 };

export const Demo = defineDemo(
  (context) => new Shopper(context),
  (scenario, context) => {
    const [phone, laptop, timeouts] = [
      scenario.phone.value,
      scenario.laptop.value,
      scenario.life.value,
    ];
    const redisFault = context.faults?.broken.value?.get("main");
    const isDown = redisFault !== undefined && redisFault !== "dropping responses";
    const disabled = phone.state !== "signed in" || laptop.state !== "signed in";
    const absoluteTimeoutText =
      timeouts === null ? "" : ` (any session after ${formatDuration(timeouts.absoluteMs)})`;
    const dropResponses = () => context.faults?.add(RESPONSE_LOSS_FAULT);
    return {
      drawing: <Devices phone={phone} laptop={laptop} isDown={isDown} />,
      description: describeState(scenario, redisFault),
      broken:
        scenario.counted.broken("A cart did not have the pens that were put into it.") ||
        scenario.out.broken("A device was let in after Ann had signed out."),
      buttons: [
        phone.state === "signed out"
          ? { label: "Sign in again", run: () => scenario.signInAgain() }
          : { label: "Sign out everywhere", run: () => scenario.signOutEverywhere(), disabled },
        { label: "Fill a cart, and then sign in", run: () => scenario.signInWithCart(), disabled },
        LOCAL_STACK && {
          label: "Drop every third Redis response",
          run: dropResponses,
          disabled: !!redisFault,
        },
        outageButton(context, "main", "Redis"),
      ],
      figures: [
        { label: "pens put into the carts", value: scenario.edits.value },
        scenario.counted.figure("wrong carts", "reads"),
        scenario.out.figure("let in after signing out", "requests"),
        {
          label: `an idle session expires after${absoluteTimeoutText}`,
          value: timeouts ? formatDuration(timeouts.idleMs) : "–",
        },
      ],
      timeline: <Timeline title={TITLE} trace={context.trace} lanes={LANES} />,
    };
  },
);

/** @param redisFault the fault that is injected into Redis, if any */
function describeState({ phone, laptop, visit }: Shopper, redisFault: string | undefined): string {
  if (phone.value.state === "signed out") {
    return "**Ann has signed out everywhere.** Both devices were signed out at once, and their requests are rejected.";
  }
  if (redisFault === "dropping responses") {
    return "**Every third Redis response is dropped.** The service retries those edits, and each pen still counts once.";
  }
  if (redisFault !== undefined) {
    return `**Redis is ${redisFault}.** Nobody can shop meanwhile, but nobody is signed out: repair it, and the carts are as they were.`;
  }
  if (visit.value !== null) return visit.value;
  return phone.value.state === "signed in" && laptop.value.state === "signed in"
    ? "Ann shops on her phone and on her laptop. On each, two tabs put pens into the same cart at the same moment, and every pen counts."
    : "Ann signs in on two devices …";
}

interface DevicesProps {
  readonly phone: Device;
  readonly laptop: Device;
  readonly isDown: boolean;
}

/** The devices with their carts, and Redis, which has the session of each. */
function Devices({ phone, laptop, isDown }: DevicesProps) {
  const sessionCount = [phone, laptop].filter(({ state }) => state === "signed in").length;
  const cartOf = ({ state, pens }: Device) => (state === "signed in" ? `${pens} pens` : state);
  const shape = (device: Device, at: Point, size: Point) => {
    const colour = device.state === "signed out" ? null : device.colour;
    return (
      <>
        {colour && <Line from={at} to={[190, 226]} colour={colour} />}
        <Shape at={at} size={size} colour={colour} text={device.name} small={cartOf(device)} />
      </>
    );
  };
  return (
    <Picture height={280} description={[phone, laptop].map((one) => `${one.name}: ${cartOf(one)}`)}>
      {shape(phone, [80, 92], [92, 164])}
      {shape(laptop, [272, 98], [164, 112])}
      <Shape
        at={[272, 162]}
        size={[188, 9]}
        text=""
        colour={laptop.state === "signed out" ? null : laptop.colour}
      />
      <Frame box={[90, 226, 200, 50]} colour={isDown ? null : "var(--line)"} />
      <Label at={[190, 247]} is="middle strong" text="Redis" />
      <Label
        at={[190, 265]}
        is="middle"
        text={`open sessions of Ann: ${isDown ? "?" : sessionCount}`}
      />
    </Picture>
  );
}
