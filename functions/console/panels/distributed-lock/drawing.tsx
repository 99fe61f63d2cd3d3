/**
 * @module
 * Draws the lock's holder and waiters for the workers and for the windows, and the deadlock over pen and paper.
 */
import { nowMs } from "../../view/clock.ts";
import { colourOf } from "../../view/colours.ts";
import { Label, Line, Picture, type Point, Shape } from "../../view/drawing-parts.tsx";
import { WINDOW_TTL_MS, type Windows } from "./browser-tabs.ts";
import type { LockRelation } from "./deadlock.ts";
import { formatToken } from "./locks.ts";
import { TTL_MS, WORKERS, type Workers } from "./scenario.ts";

const HOLDER_POSITION: Point = [190, 62];
const FROZEN_POSITION: Point = [45, 150];
const IDLE_POSITION: Point = [340, 62];
const FILE_POSITION: Point = [190, 322];

export function WorkersDrawing({ scenario }: { readonly scenario: Workers }) {
  const [lease, frozen, file] = [scenario.lease.value, scenario.frozen.value, scenario.file.value];
  const holder = lease !== null && lease.untilMs > nowMs.value ? lease : null;
  const line = scenario.line.value.filter((worker) => worker !== holder?.owner);
  const written = file === null ? "empty" : `written by ${file.owner}, ${formatToken(file.fence)}`;
  const left = holder === null ? 0 : (holder.untilMs - nowMs.value) / TTL_MS;
  const worker = (name: string) => {
    const frozenState = frozen?.lease.owner === name ? frozen.does : undefined;
    const inLine = line.includes(name)
      ? ([130 + 72 * line.indexOf(name), 200] as const)
      : IDLE_POSITION;
    const at = holder?.owner === name ? HOLDER_POSITION : frozenState ? FROZEN_POSITION : inLine;
    const colour = frozenState ? null : colourOf(WORKERS, name);
    return <Shape key={name} at={at} size={28} colour={colour} text={name} small={frozenState} />;
  };
  const description = [`${holder?.owner ?? "nobody"} has the lock`, `${line.length} wait in line`];
  return (
    <Picture height={360} description={[...description, `the file is ${written}`]}>
      <Lock left={left} colour={colourOf(WORKERS, holder?.owner ?? null)} fence={holder?.fence} />
      {frozen?.does === "refused" && (
        <>
          <Line from={FROZEN_POSITION} to={[130, 290]} colour="var(--bad)" isDashed />
          <Label at={[6, 250]} is="bad" text="✕ too late" />
        </>
      )}
      {frozen && holder?.owner !== frozen.lease.owner && (
        <Label at={[45, 112]} is="middle" text={formatToken(frozen.lease.fence)} />
      )}
      {WORKERS.map(worker)}
      <Label at={[130, 246]} is="middle soft" text="next" />
      <Shape
        at={FILE_POSITION}
        size={[200, 64]}
        colour={colourOf(WORKERS, file?.owner ?? null)}
        text="the file"
        small={written}
      />
    </Picture>
  );
}

export function WindowsDrawing({ scenario }: { readonly scenario: Windows }) {
  const { holder, untilMs, line } = scenario.seen.value;
  const left = holder === null ? 0 : (untilMs - nowMs.value) / WINDOW_TTL_MS;
  const windowStyle = (isMe = false) => ({
    colour: `var(--c${isMe ? 1 : 2})`,
    text: isMe ? "this" : "other",
  });
  const windowShapes = [...(holder ? [{ isMe: holder.isMe, at: HOLDER_POSITION }] : [])];
  windowShapes.push(...line.map((isMe, index) => ({ isMe, at: [190 + 72 * index, 196] as const })));
  const description = `${holder ? `${windowStyle(holder.isMe).text} window` : "nobody"} has the lock`;
  return (
    <Picture height={250} description={[description, `${line.length} wait in line`]}>
      <Lock left={left} colour={windowStyle(holder?.isMe).colour} fence={holder?.fence} />
      <Label at={[190, 240]} is="middle soft" text={line.length > 0 ? "in line" : "no waiters"} />
      {windowShapes.map(({ isMe, at }, index) => (
        <Shape
          key={`${isMe}${windowShapes.slice(0, index).filter((one) => one.isMe === isMe).length}`}
          at={at}
          size={[64, 48]}
          small="window"
          {...windowStyle(isMe)}
        />
      ))}
    </Picture>
  );
}

interface LockProps {
  /** The fraction of the lease that is left. */
  readonly left: number;
  readonly colour: string;
  readonly fence: number | undefined;
}

/** A ring that gets shorter while the lease runs out. */
function Lock({ left, colour, fence }: LockProps) {
  const style = { stroke: colour, strokeDasharray: `${Math.max(0, left)} 1`, rotate: "-90deg" };
  return (
    <g transform={`translate(${HOLDER_POSITION})`}>
      <circle class="ring thin" r={50} />
      <circle class="ring thin" r={50} pathLength={1} style={style} />
      <Label
        at={[0, 72]}
        is="middle"
        text={fence ? `the lock, ${formatToken(fence)}` : "the lock"}
      />
    </g>
  );
}

/** A solid line shows a lock that a worker holds, and a dashed line one that it has requested. */
export function DeadlockDrawing({ ties }: { readonly ties: readonly LockRelation[] }) {
  const at = { eva: [60, 180], fin: [320, 180], pen: [190, 70], paper: [190, 290] } as const;
  const line = (tie: LockRelation) => {
    const [from, workerColour] = tie.startsWith("eva")
      ? [at.eva, "var(--c5)"]
      : [at.fin, "var(--c6)"];
    const colour = tie.includes("cannot") ? "var(--bad)" : workerColour;
    const to = tie.endsWith("pen") ? at.pen : at.paper;
    return <Line key={tie} {...{ from, to, colour }} width={4} isDashed={!tie.includes("has")} />;
  };
  return (
    <Picture height={360} description={ties.length > 0 ? ties : ["nobody has anything"]}>
      {ties.map(line)}
      {ties.includes("fin cannot get the pen") && (
        <Label at={[270, 116]} is="bad" text="✕ refused" />
      )}
      <Shape at={at.pen} size={[84, 44]} colour="var(--soft)" text="pen" />
      <Shape at={at.paper} size={[84, 44]} colour="var(--soft)" text="paper" />
      <Shape at={at.eva} size={36} colour="var(--c5)" text="eva" />
      <Shape at={at.fin} size={36} colour="var(--c6)" text="fin" />
    </Picture>
  );
}
