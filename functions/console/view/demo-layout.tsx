/**
 * @module
 * The frame of a demonstration: left the drawing, right what is happening, what one can do, and the numbers; below the
 * timeline. On a phone the sentence and the main button come first.
 */
import type { ComponentChildren } from "preact";
import { useMemo } from "preact/hooks";
import type { DemoProps } from "../app/panels.ts";
import type { Stage } from "../demo-runtime/demo-context.ts";
import { Action } from "./action-button.tsx";

export interface Figure {
  readonly label: string;
  readonly value: ComponentChildren;
  /** `good` or `bad` only for a claim that was checked. */
  readonly tone?: "good" | "bad" | undefined;
}

export interface Button {
  readonly label: string;
  readonly run: () => unknown;
  readonly disabled?: boolean;
}

export interface SceneProps {
  readonly drawing: ComponentChildren;
  /** What is happening, in one or two sentences; `**this**` is bold. Screen readers read it out when it changes. */
  readonly says: ComponentChildren;
  /** How the promise was broken, if it was. This is said instead, in red. */
  readonly broken?: string | false;
  /** The first that is there is the main one. A button keeps the focus as long as it keeps its place in the list. */
  readonly buttons?: readonly (Button | false)[];
  /** In the place of the main button. */
  readonly actions?: ComponentChildren;
  /** Three or four. */
  readonly figures: readonly Figure[];
  readonly timeline?: ComponentChildren;
}

/** A demonstration: `start` begins its story once, and `show` says how it looks whenever a signal that it reads changes. */
export function demoOf<Story>(
  start: (stage: Stage) => Story,
  show: (story: Story, stage: Stage) => SceneProps,
) {
  return function Demo({ stage }: DemoProps) {
    const story = useMemo(() => start(stage), [stage]);
    return <Scene {...show(story, stage)} />;
  };
}

function Scene(props: SceneProps) {
  const { drawing, says, broken, buttons = [], actions, figures, timeline } = props;
  const main = buttons.find((button) => button !== false);
  return (
    <div class="scene">
      <p class={broken ? "says bad" : "says"} role="status">
        {broken ? `${broken} The guarantee was violated.` : withBold(says)}
      </p>
      <div class="actions">
        {main && actionOf(main, "main")}
        {actions}
      </div>
      <div class="drawing">{drawing}</div>
      <div class="actions others">{buttons.map((one) => one && one !== main && actionOf(one))}</div>
      <dl class="figures">
        {figures.map(({ label, value, tone }, place) => (
          <div key={place}>
            <dt>{label}</dt>
            <dd class={tone}>{value}</dd>
          </div>
        ))}
      </dl>
      {timeline}
    </div>
  );
}

/** The button that kills a store of the local stack, and starts it again. */
export function outageOf({ faults, trace }: Stage, store: string, name: string): Button | false {
  if (!LOCAL_STACK || faults === null) return false;
  const isDown = faults.broken.value?.has(store) ?? false;
  return {
    label: `${isDown ? "Repair" : "Kill"} ${name}`,
    run() {
      trace.mark(`${name} ${isDown ? "repaired" : "killed"}`, isDown ? "good" : "bad");
      return isDown ? faults.repair(store) : faults.harm(store, "kill");
    },
  };
}

function actionOf({ label, run, disabled }: Button, kind?: "main") {
  return (
    <Action kind={kind} disabled={disabled} run={async () => run()}>
      {label}
    </Action>
  );
}

function withBold(says: ComponentChildren): ComponentChildren {
  if (typeof says !== "string") return says;
  return says
    .split("**")
    .map((part, place) => (place % 2 === 0 ? part : <b key={place}>{part}</b>));
}
