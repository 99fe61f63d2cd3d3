/**
 * @module
 * The ring's demo: six keys are written continuously while the user kills and wipes the databases that store them.
 */
import type { ComponentChildren } from "preact";
import { isIdle } from "../../app/idle.ts";
import type { DemoContext } from "../../demo-runtime/demo-context.ts";
import { BreakNode } from "../../stack/break-node.tsx";
import { defineDemo, type SceneProps } from "../../view/demo-layout.tsx";
import { formatSeconds } from "../../view/format.ts";
import { Timeline } from "../../view/timeline.tsx";
import { RingDrawing } from "./drawing.tsx";
import { type RingScenario, writeAndReadBack } from "./scenario.ts";

export const loadNotice =
  "It writes and reads six keys, about 30 requests a second while you use the page.";

export const Demo = defineDemo(writeAndReadBack, buildScene);

const KILL = { how: "kill", label: "Kill a database" } as const;
const EMPTY = { how: "empty", label: "Empty a database" } as const;

/** Builds the scene. The home page uses it too, with `hasMore` false to hide the additional faults. */
export function buildScene(
  scenario: RingScenario,
  context: DemoContext,
  hasMore = true,
): SceneProps {
  const { faults, trace } = context;
  const [keys, empty, { checked, lost }] = [
    scenario.keys.value,
    scenario.empty.value,
    scenario.sums.value,
  ];
  const nodes = scenario.ring.value?.nodes ?? [];
  const ids = nodes.map(({ id }) => id);
  // The stack knows of its own faults before the ring does, and only the ring knows of any others.
  const broken = new Map([
    ...nodes.filter(({ state }) => state === "down").map(({ id }) => [id, "down"] as const),
    ...[...(faults?.broken.value ?? [])].filter(([id]) => ids.includes(id)),
  ]);
  const isKnown = ids.length > 0 && scenario.problem.value === null;
  const waitedMs = Math.max(...keys.map((key) => key.waitedMs));
  const countKeysLedBy = (id: string) => keys.filter(({ leader }) => leader === id).length;
  const [busiest = null] = ids.toSorted((a, b) => countKeysLedBy(b) - countKeysLedBy(a));
  const [headline, detail] = describeState(scenario, broken);
  const tone = lost === 0 ? "good" : "bad";
  return {
    drawing: <RingDrawing {...{ keys, nodes, broken, empty }} isWriting={!isIdle.value} />,
    description: (
      <>
        <b class="headline">{headline}</b> {detail}
      </>
    ),
    broken: lost > 0 && `Confirmed writes are missing: ${lost}.`,
    actions: LOCAL_STACK && faults !== null && (
      <BreakNode
        context={context}
        faults={faults}
        nodes={ids}
        victim={keys.every(({ readFrom }) => readFrom !== null) ? busiest : null}
        main={scenario.act.value?.what === "repaired" || empty !== null ? EMPTY : KILL}
        hasMore={hasMore}
        onHarm={scenario.harmed}
      />
    ),
    figures: [
      { label: "confirmed writes, read back", value: checked },
      checked === 0 ? { label: "lost", value: "–" } : { label: "lost", value: lost, tone },
      { label: "wait for a new leader", value: waitedMs === 0 ? "–" : formatSeconds(waitedMs) },
      {
        label: "databases that work",
        value: isKnown ? `${ids.length - broken.size} of ${ids.length}` : "–",
      },
    ],
    timeline: (
      <Timeline
        title="Each tick is a confirmed write, in the colour of its leader"
        trace={trace}
        lanes={keys.map(({ name }) => `key ${name}`)}
      />
    ),
  };
}

function describeState(
  scenario: RingScenario,
  broken: ReadonlyMap<string, string>,
): readonly [headline: ComponentChildren, detail: string] {
  const [keys, ring, act] = [scenario.keys.value, scenario.ring.value, scenario.act.value];
  const { checked, lost } = scenario.sums.value;
  const headlineWithCounts = (before: string) => (
    <>
      {/* A screen reader must not read out each new number. */}
      {before} <span aria-live="off">{checked.toLocaleString("en")}</span> confirmed writes
      {act === null && broken.size === 0 ? (
        "."
      ) : (
        <>
          , <span class="good">{lost}&nbsp;lost.</span>
        </>
      )}
    </>
  );
  if (scenario.problem.value !== null)
    return ["The state of the ring is unknown.", scenario.problem.value];
  if (ring !== null && ring.lost > 0) {
    const detail = "Keys that were on both are unavailable until you accept the loss, under Data.";
    return ["Two databases have lost their data.", detail];
  }
  if (broken.size > 1)
    return ["Several databases are down.", "A key needs two of its three replicas."];
  if (ring === null || checked === 0) return ["The first writes are on their way …", ""];
  for (const [node, what] of broken) {
    return keys.some(({ leader, readFrom }) => leader === node || readFrom !== leader)
      ? [`${node} is ${what}.`, "Its keys get new leaders. Is every confirmed write still there?"]
      : [
          headlineWithCounts(`${node} is ${what}.`),
          "Its keys have new leaders, and each was read back.",
        ];
  }
  if (act?.what === "emptied") {
    if (act.filledAfterMs === undefined) {
      return [
        `${act.node} has lost all its data.`,
        "Its keys get new leaders and are copied back …",
      ];
    }
    const detail = `After ${formatSeconds(act.filledAfterMs)} it had all its data back from the others.`;
    return [headlineWithCounts(`${act.node} was emptied.`), detail];
  }
  if (act?.what === "repaired") {
    const next = "Now something worse: a database loses all its data.";
    return [
      headlineWithCounts(`${act.node} is back.`),
      ring.copying > 0 ? "It is catching up …" : next,
    ];
  }
  return [
    headlineWithCounts(`${ring.nodes.length} databases,`),
    ring.copying > 0
      ? "Some keys are being copied to a database that lacks them …"
      : "Each key has three copies, and one of them leads.",
  ];
}
