/**
 * @module
 * The leaderboard's demo: fifty players, whose results are sent more than once.
 */

import { defineDemo } from "../../view/demo-layout.tsx";
import { Label, Picture, WIDTH } from "../../view/drawing-parts.tsx";
import type { RankedEntry } from "./expected-ranking.ts";
import { ME, PLAYERS, Players } from "./scenario.ts";

export const loadNotice =
  "It creates a board with 50 players, and sends about 4 requests a second while you use the page.";
export const leavesWithoutAdmin = "its board";

export const Demo = defineDemo(
  (context) => new Players(context),
  (scenario) => {
    const [entries, wrong] = [scenario.entries.value, scenario.wrong.value];
    const checked = { value: wrong, tone: wrong > 0 ? "bad" : "good" } as const;
    return {
      drawing: <Board entries={entries} myPlace={scenario.myPlace ?? 0} />,
      description: scenario.description.value,
      broken:
        (scenario.isLost.value && "The board disappeared, as if its Redis had been flushed.") ||
        (wrong > 0 && `${wrong} ranks do not match the submitted results.`),
      buttons: [
        { label: `Let ${PLAYERS.length} players play`, run: () => scenario.playAll() },
        { label: "Win, and send the result 5 times", run: () => scenario.playMine() },
      ],
      figures: [
        { label: "results", value: scenario.results.value },
        { label: "requests sent", value: scenario.requests.value },
        { label: "wrong ranks", ...(entries.length > 0 ? checked : { value: "–" }) },
        { label: "your rank", value: scenario.myPlace ?? "–" },
      ],
    };
  },
);

/** Draws the top five, and the user with two neighbours on each side. Rows slide when their rank changes. */
function Board({
  entries,
  myPlace,
}: {
  readonly entries: readonly RankedEntry[];
  myPlace: number;
}) {
  const from = Math.max(5, Math.min(myPlace - 3, entries.length - 5));
  const visibleEntries = [...entries.slice(0, 5), ...entries.slice(from, from + 5)];
  const row = ({ rank, member, score }: RankedEntry, index: number) => {
    const y = index * 26 + (index >= 5 && from > 5 ? 16 : 0);
    const [is, fill] = member === ME ? ["strong", "var(--accent)"] : ["", "var(--line)"];
    const width = (240 * score) / (entries[0]?.score ?? score);
    return (
      <g key={member} class="moves" style={{ transform: `translateY(${y}px)` }}>
        <Label at={[24, 17]} is={`end ${is}`} text={rank} />
        <Label at={[34, 17]} is={is} text={member} />
        <rect x={84} y={4} width={width} height={18} rx={4} style={{ fill }} />
        <Label at={[WIDTH, 17]} is={`end ${is}`} text={score} />
      </g>
    );
  };
  const description = visibleEntries.map(
    ({ rank, member, score }) => `${rank} ${member} with ${score}`,
  );
  return (
    <Picture height={276} description={["The board", ...description]}>
      {visibleEntries.map(row)}
    </Picture>
  );
}
