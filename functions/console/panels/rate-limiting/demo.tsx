/**
 * @module
 * The limiter's demo: one customer sends twice the limit, while the others stay within it.
 */
import { nowMs } from "../../view/clock.ts";
import { defineDemo, type Figure } from "../../view/demo-layout.tsx";
import { Dots, Label, Line, Picture } from "../../view/drawing-parts.tsx";
import { formatSeconds } from "../../view/format.ts";
import { Timeline } from "../../view/timeline.tsx";
import {
  type Burst,
  countResults,
  evaluateBurst,
  LIMIT,
  POLICY_DESCRIPTION,
  REQUESTS,
} from "./burst.ts";
import { CUSTOMERS, startLimiterScenario } from "./scenario.ts";

export const loadNotice =
  "It creates a policy, sends a request every second while you use the page, and 200 when you press the button.";

const TITLE = "Each tick is a request: blue was allowed, orange was rejected";

export const Demo = defineDemo(startLimiterScenario, (scenario, { trace }) => {
  const flood = scenario.flood.value;
  const { passed, refused } = countResults(flood?.results ?? []);
  const isFinished = flood?.results.length === REQUESTS;
  const isWrong = isFinished && evaluateBurst(flood) !== "exact";
  // Requests without a response prove nothing, so the figure turns green only once the limit is reached.
  const tone = isWrong ? "bad" : isFinished && passed >= LIMIT ? "good" : undefined;
  const lanes = [
    "others",
    ...CUSTOMERS.slice(0, scenario.floods.value + Number(flood && !isFinished)),
  ];
  return {
    drawing: <Gate passed={passed} refused={refused} flood={flood} />,
    description: describeState(flood),
    broken:
      (isWrong && `${passed} requests of ${flood.customer} passed, but the limit is ${LIMIT}.`) ||
      (flood?.next?.passed === false &&
        "The next request was rejected although it waited as long as it was told to."),
    buttons: [
      { label: `Let ${scenario.nextCustomer()} send ${REQUESTS} requests`, run: scenario.send },
    ],
    figures: [
      { label: `passed (burst of ${LIMIT})`, value: passed, tone },
      { label: "refused", value: refused },
      nextRequestFigure(flood),
      scenario.others.share("other customers' requests that passed"),
    ],
    timeline: <Timeline title={TITLE} trace={trace} lanes={lanes} />,
  };
});

function describeState(flood: Burst | null): string {
  if (flood === null) return `${POLICY_DESCRIPTION} What if somebody sends ${REQUESTS}?`;
  const { customer, results, next } = flood;
  if (results.length < REQUESTS)
    return `${customer} sends ${REQUESTS} requests. ${POLICY_DESCRIPTION}`;
  const { passed, unanswered } = countResults(results);
  return [
    passed === LIMIT && unanswered === 0 ? `**Exactly ${LIMIT} passed.**` : `**${passed} passed.**`,
    passed > LIMIT ? `The requests took so long that ${passed - LIMIT} more may pass.` : "",
    unanswered > 0 ? `${unanswered} got no response and may have been counted.` : "",
    `${customer} was told when to retry,`,
    next?.passed ? "retried then, and got through." : "and is waiting until then.",
  ].join(" ");
}

function nextRequestFigure(flood: Burst | null): Figure {
  const label = "the next one may pass";
  if (flood?.next?.passed) return { label: "the next one passed", value: "on time", tone: "good" };
  if (flood?.nextAtMs === undefined || flood.next !== undefined) return { label, value: "–" };
  return { label, value: `in ${formatSeconds(Math.max(0, flood.nextAtMs - nowMs.value))}` };
}

interface GateProps {
  readonly passed: number;
  readonly refused: number;
  readonly flood: Burst | null;
}

/** Draws each request as a dot. Grey dots are the unused part of the limit. */
function Gate({ passed, refused, flood }: GateProps) {
  const grid = { columns: 10, step: 17 };
  const passedDots = [passed, "var(--c1)"] as const;
  const next = [1, flood?.next?.passed ? "var(--c1)" : "var(--line)"] as const;
  return (
    <Picture height={250} description={[`${passed} requests passed`, `${refused} were rejected`]}>
      <Label at={[2, 24]} is="large" text={`${passed} passed`} />
      <Label at={[202, 24]} is="large" text={`${refused} refused`} />
      <Dots at={[9, 48]} {...grid} runs={[passedDots, [LIMIT - passed, "var(--line)"]]} />
      <Dots at={[209, 48]} {...grid} runs={[[refused, "var(--c2)"]]} />
      <Line from={[186, 4]} to={[186, 246]} colour="var(--soft)" width={3} />
      <Dots at={[9, 238]} {...grid} runs={[next]} />
      <Label at={[24, 242]} text="the next one" />
    </Picture>
  );
}
