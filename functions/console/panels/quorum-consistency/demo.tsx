/**
 * @module
 * The quorum's demo: four keys are written continuously while the user breaks the nodes that store them.
 */
import { BreakNode } from "../../stack/break-node.tsx";
import { colourOf } from "../../view/colours.ts";
import { defineDemo } from "../../view/demo-layout.tsx";
import { Frame, Label, Picture, Shape } from "../../view/drawing-parts.tsx";
import { Timeline } from "../../view/timeline.tsx";
import { KEYS, Quorum } from "./scenario.ts";

export const loadNotice =
  "It writes and reads four keys, about 30 requests a second while you use the page.";

const TITLE =
  "Each tick is an acknowledged write. A bar means that the node has the newest value of every key";
/** The number of writes that must succeed after a fault before the demo claims that writes continue. */
const WRITES_AFTER_FAULT_MIN = 12;

export const Demo = defineDemo(
  (context) => new Quorum(context),
  (scenario, context) => {
    const { faults, trace } = context;
    const nodes = scenario.nodes.value;
    const { slowestMs, beforeMs } = scenario.recent.value;
    const before = beforeMs === null ? "" : ` (before: ${Math.round(beforeMs)} ms)`;
    return {
      drawing: <Nodes scenario={scenario} />,
      description: describeState(scenario),
      broken:
        scenario.kept.broken("A read missed an acknowledged write.") ||
        scenario.served.broken("A write failed while two nodes were up."),
      actions: LOCAL_STACK && faults !== null && (
        <BreakNode
          context={context}
          faults={faults}
          nodes={nodes}
          victim={nodes[1] ?? null}
          onHarm={(node, what) => {
            trace.mark(`${node} ${what}`, what === "repaired" ? "good" : "bad");
            scenario.emptied.value = what === "emptied" ? node : null;
            scenario.resetMeasurement();
          }}
        />
      ),
      figures: [
        { label: "acknowledged writes", value: scenario.writes.value },
        scenario.kept.figure("lost", "reads"),
        { label: `slowest write${before}`, value: `${Math.round(slowestMs)} ms` },
        { label: "keys still to catch up", value: scenario.missed.value ?? "–" },
      ],
      timeline: <Timeline title={TITLE} trace={trace} lanes={[...KEYS, ...nodes]} />,
    };
  },
);

function describeState(scenario: Quorum): string {
  const { writes, beforeMs } = scenario.recent.value;
  const [node, second] = scenario.nodes.value.filter((one) => scenario.harmOf(one));
  if (second !== undefined)
    return "Two nodes are down. One node is not a majority, so all writes wait.";
  if (node !== undefined) {
    const continuesText = `Writes continue: the other two form a majority and record what ${node} misses.`;
    return `**${node} is ${scenario.harmOf(node)}.** ${writes < WRITES_AFTER_FAULT_MIN ? "Do writes continue?" : continuesText}`;
  }
  const filling = scenario.nodes.value.find((one) => scenario.isFilling(one));
  if (filling !== undefined)
    return `**${filling} was emptied.** It does not vote until the other two have copied all keys back …`;
  if (beforeMs === null) {
    return "Two of three Redis nodes must agree on each write, and none of them leads. Kill one: does anybody have to wait?";
  }
  const emptied = scenario.emptied.value;
  const hasCaughtUp =
    writes >= WRITES_AFTER_FAULT_MIN &&
    scenario.missed.value === 0 &&
    scenario.nodes.value.every((one) => scenario.hasAll(one));
  if (hasCaughtUp)
    return `**All three nodes have every key again.** Nothing was lost${emptied === null ? "" : `, although ${emptied} was emptied`}.`;
  return emptied === null
    ? "The node is back and catching up …"
    : `**${emptied} was emptied.** It is catching up …`;
}

/** Draws the three nodes, each with its value of every key. */
function Nodes({ scenario }: { readonly scenario: Quorum }) {
  const nodes = scenario.nodes.value;
  const column = (node: string, index: number) => {
    const fault = scenario.harmOf(node) ?? (scenario.isFilling(node) ? "emptied" : undefined);
    const nodeColour = fault === undefined ? colourOf(nodes, node) : null;
    const cell = (key: string, row: number) => {
      const copy = scenario.copies.value.find((one) => one.node === node && one.key === key);
      const cellProps = {
        colour: copy?.isCurrent ? nodeColour : null,
        text: copy?.value ?? "–",
        small: key,
      };
      return <Shape key={key} at={[58, 86 + 62 * row]} size={[94, 52]} {...cellProps} />;
    };
    return (
      <g key={node} transform={`translate(${2 + 130 * index} 2)`}>
        <Frame box={[0, 0, 116, 310]} colour={nodeColour} />
        <Label at={[58, 25]} is="middle strong" text={node} />
        <Label at={[58, 44]} is={fault ? "middle bad" : "middle soft"} text={fault ?? "up"} />
        {KEYS.map(cell)}
      </g>
    );
  };
  const description = nodes.map(
    (node) => `${node} ${scenario.hasAll(node) ? "has all" : "lacks"} keys`,
  );
  return (
    <Picture height={314} description={["Three nodes", ...description]}>
      {nodes.map(column)}
    </Picture>
  );
}
