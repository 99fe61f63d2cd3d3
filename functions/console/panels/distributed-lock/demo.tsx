/**
 * @module
 * The lock's demo: four workers share a file, two cause a deadlock, and the user's windows compete.
 */
import { currentRoute, linkTo } from "../../app/hash-route.ts";
import type { DemoContext } from "../../demo-runtime/demo-context.ts";
import { defineDemo, type SceneProps } from "../../view/demo-layout.tsx";
import { Timeline } from "../../view/timeline.tsx";
import { WINDOW_LANES, WINDOW_TTL_MS, Windows } from "./browser-tabs.ts";
import { createDeadlockScenario } from "./deadlock.ts";
import { DeadlockDrawing, WindowsDrawing, WorkersDrawing } from "./drawing.tsx";
import { WORKERS, Workers } from "./scenario.ts";

export const loadNotice =
  "Four workers take turns with one lock and write one key, about 10 requests a second while you use the page.";
export const alsoUses = "quorum-consistency";

const TITLE = "Each bar shows when a worker held the lock";

/**
 * The workers pause while the windows demo is shown, because all windows of a browser share six connections to the
 * service.
 */
const showsWindows = () => currentRoute.value[2] === "windows";

const start = (context: DemoContext) => ({
  workers: new Workers(context, () => !showsWindows()),
  pair: createDeadlockScenario(context),
  windows: new Windows(context, showsWindows),
});

export const Demo = defineDemo(start, ({ workers, pair, windows }, context) => {
  if (showsWindows()) return windowsScene(windows);
  const [frozen, deadlockStep] = [workers.frozen.value, pair.shown.value];
  const disabled = deadlockStep !== null || (frozen !== null && frozen.does !== "refused");
  const openWindow = () => {
    location.hash = linkTo("distributed-lock", "demo", "windows");
    windows.openAnother();
  };
  return {
    drawing: deadlockStep ? (
      <DeadlockDrawing ties={deadlockStep.ties} />
    ) : (
      <WorkersDrawing scenario={workers} />
    ),
    description: deadlockStep?.description ?? workers.description.value,
    broken:
      workers.alone.broken("Two workers had the lock at once.") ||
      workers.fenced.broken("A late write overwrote a newer one.") ||
      pair.refused.broken("Two workers waited for each other."),
    buttons: [
      {
        label: "Freeze the holder",
        run: () => workers.freeze(),
        disabled: !!(deadlockStep ?? frozen),
      },
      { label: "Open a second window", run: openWindow },
      { label: "Cause a deadlock", run: pair.cause, disabled },
      { label: "Take two locks at once", run: pair.avoid, disabled },
    ],
    figures: [
      workers.alone.figure("two holders at once", "turns"),
      workers.fenced.share("late writes rejected"),
      pair.refused.share("deadlocks prevented"),
    ],
    timeline: <Timeline title={TITLE} trace={context.trace} lanes={WORKERS} />,
  };
});

function windowsScene(windows: Windows): SceneProps {
  const [{ holder, line }, mine] = [windows.seen.value, windows.mine.value];
  const leave = () => {
    location.hash = linkTo("distributed-lock", "demo");
    return windows.passOn();
  };
  const another = holder?.isMe === false || line.includes(false) ? "one more" : "a second";
  return {
    drawing: <WindowsDrawing scenario={windows} />,
    description: describeHolder(windows),
    broken: windows.rising.broken("This window's token is not higher than the previous holder's."),
    buttons: [
      window.opener === null
        ? { label: `Open ${another} window`, run: () => windows.openAnother() }
        : { label: "Close this window", run: () => window.close() },
      { label: "Pass the lock on", run: () => windows.passOn(), disabled: mine === null },
      { label: "Back to the four workers", run: leave },
    ],
    figures: [
      { label: "windows in line", value: line.length },
      {
        label: "token of this window",
        value: mine === null ? "–" : `…${String(mine.fence).slice(-3)}`,
      },
      windows.rising.share("handovers with a higher token"),
    ],
    timeline: <Timeline title={TITLE} trace={windows.trace} lanes={WINDOW_LANES} />,
  };
}

function describeHolder({ seen, mine }: Windows): string {
  const { holder, untilMs, line } = seen.value;
  if (mine.value !== null && line.includes(false)) {
    return "**This window has the lock,** and another one is waiting. Close this window, and watch the other one.";
  }
  if (mine.value?.isInherited) {
    return "**This window now has the lock.** The other one never released it. Its heartbeats stopped, and its lease expired.";
  }
  if (mine.value !== null) return "**This window has the lock.** A second one will have to wait.";
  if (holder === null || holder.isMe) return "This window is requesting the lock …";
  return untilMs - performance.now() < WINDOW_TTL_MS / 2
    ? "**The other window has stopped sending heartbeats.** Its lease is about to expire …"
    : "**Another window has the lock,** and this one is waiting. Close the other window.";
}
