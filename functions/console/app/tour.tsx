/**
 * @module
 * The tour of the local stack: the opening demo on the home page, then each panel in turn. It has no state: each panel
 * is a stop, and navigating elsewhere leaves the tour.
 *
 * The README's animation shows the opening demo. After changing that demo, run `node local/build/console/picture.ts` while
 * `npm start` is running.
 */

import { useMemo } from "preact/hooks";
import type { PatternId } from "../../../shared/patterns.ts";
import { buildScene } from "../panels/coordinator-ring/demo.tsx";
import { writeAndReadBack } from "../panels/coordinator-ring/scenario.ts";
import { canKillWorker, openFaults } from "../stack/faults.ts";
import { Action } from "../view/action-button.tsx";
import { key } from "./api-key.ts";
import { linkTo } from "./hash-route.ts";
import type { DemoProps } from "./panels.ts";

/** The action at each stop of the tour, in order. */
const STOPS: Readonly<Record<PatternId, string>> = {
  "coordinator-ring": "kill a database",
  "distributed-lock": "freeze a lock holder",
  "cache-aside": "stampede a cache",
  "line-streams": "kill a queue worker",
  "quorum-consistency": "test a quorum",
  "rate-limiting": "flood a limiter",
  "session-store": "sign out all devices",
  leaderboard: "rank 50 players",
  "sharding-replica": "let replicas lag",
  "bloom-sstable": "kill the Worker",
};

export function OpeningDemo({ context }: DemoProps) {
  const scenario = useMemo(() => writeAndReadBack(context), [context]);
  const { drawing, description, broken, actions, timeline } = buildScene(scenario, context, false);
  return (
    <>
      <div class="drawing">{drawing}</div>
      <p class={broken ? "says bad" : "says"} role="status">
        {broken || description}
      </p>
      <div class="actions">
        {actions}
        <NextStop after="coordinator-ring" />
      </div>
      {timeline}
    </>
  );
}

export function TourBar({ at }: { readonly at: PatternId }) {
  const ids = Object.keys(STOPS);
  const stop = ids.indexOf(at) + 1;
  return (
    <nav class="tour" aria-label="Tour">
      <a href={linkTo()} aria-label="Leave the tour">
        Leave
      </a>
      <progress aria-label="Tour progress" value={stop} max={ids.length} />
      <span>
        {stop} of {ids.length}
      </span>
      <NextStop after={at} />
    </nav>
  );
}

/** The button to the next stop. It repairs all stores first, so that the next demo starts with none down. */
function NextStop({ after }: { readonly after: PatternId }) {
  const stops = Object.entries(
    canKillWorker.value ? STOPS : { ...STOPS, "bloom-sstable": "fill a sorted store" },
  );
  const [id, what] = stops[stops.findIndex(([id]) => id === after) + 1] ?? [];
  const go = async () => {
    await openFaults(key.value ?? "")?.repairAll();
    location.hash = id === undefined ? linkTo("lab-report", "tour") : linkTo(id);
  };
  return <Action run={go}>{what === undefined ? "Last: compare them" : `Next: ${what}`}</Action>;
}
