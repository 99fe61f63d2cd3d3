/** @module Shows the result of the demo's lookups, with a dot for each time that a table's Bloom filter was checked. */
import type { SceneProps } from "../../view/demo-layout.tsx";
import { Dots, Label, Picture, WIDTH } from "../../view/drawing-parts.tsx";
import { LOOKUP_COUNT, type TableReads } from "./lookups.ts";
import type { Lookups } from "./scenario.ts";

const OUTCOMES = [
  { name: "needed", color: "var(--c1)", legend: "“Maybe”, and the table has the key: read needed" },
  { name: "saved", color: "var(--good)", legend: "“No”, so the table is skipped: read saved" },
  { name: "wasted", color: "var(--bad)", legend: "“Maybe”, but a false positive: read wasted" },
] as const;
const DOT_ROWS = 4;

const countChecks = ({ needed, saved, wasted }: TableReads) => needed + saved + wasted;

export function filterScene(
  lookups: Lookups,
): Pick<SceneProps, "drawing" | "description" | "figures"> {
  const { present, missing } = lookups;
  const saved = present.saved + missing.saved;
  const checks = countChecks(present) + countChecks(missing);
  return {
    drawing: <FilterChecks {...lookups} />,
    description: `**The Bloom filters saved ${saved} of ${checks} table reads,** as counted by the store. Each dot is one filter check.`,
    figures: [
      { label: "present keys found", value: `${present.found}/${LOOKUP_COUNT}` },
      { label: "missing keys found", value: `${missing.found}/${LOOKUP_COUNT}` },
      { label: "table reads saved", value: saved },
      { label: "false positives", value: present.wasted + missing.wasted },
    ],
  };
}

function FilterChecks({ present, missing }: Lookups) {
  const columns = Math.ceil(
    Math.max(LOOKUP_COUNT, countChecks(present), countChecks(missing)) / DOT_ROWS,
  );
  const step = (WIDTH - 30) / columns;
  const groups = Object.entries({ present, missing }).map(([kind, reads]) => ({
    title: `${LOOKUP_COUNT} ${kind} keys: ${reads.saved} of ${countChecks(reads)} reads saved`,
    runs: OUTCOMES.map(({ name, color }) => [reads[name], color] as const),
  }));
  return (
    <Picture height={240} description={groups.map(({ title }) => title)}>
      {groups.map(({ title, runs }, index) => (
        <g key={title} transform={`translate(2 ${16 + 88 * index})`}>
          <Label at={[0, 0]} text={title} is="strong" />
          <Dots at={[6, 16]} columns={columns} step={step} runs={runs} />
        </g>
      ))}
      {OUTCOMES.map(({ color, legend }, index) => (
        <g key={legend} transform={`translate(8 ${192 + 19 * index})`}>
          <circle r={5} style={{ fill: color }} />
          <Label at={[12, 4]} text={legend} is="soft" />
        </g>
      ))}
    </Picture>
  );
}
