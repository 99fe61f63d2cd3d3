/**
 * @module
 * The layout of a demo. The drawing is on the left, the status message, buttons and figures are on the right, and the
 * timeline is below. On a phone, the message and the main button come first.
 */
import type { ComponentChildren } from "preact";
import { useMemo } from "preact/hooks";
import type { DemoProps } from "../app/panels.ts";
import type { DemoContext } from "../demo-runtime/demo-context.ts";
import { broken as brokenStores } from "../stack/faults.ts";
import { Action } from "./action-button.tsx";

export interface Figure {
  readonly label: string;
  readonly value: ComponentChildren;
  /** Set to `good` or `bad` only if the figure reports a claim that was checked. */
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
  readonly description: ComponentChildren;
  /** A description of how the guarantee was violated, if it was. It replaces the status message, in red. */
  readonly broken?: string | false;
  /**
   * The first entry that is not false is the main button. A button keeps the focus as long as its position in the list
   * stays the same.
   */
  readonly buttons?: readonly (Button | false)[];
  /** Custom controls that replace the main button. */
  readonly actions?: ComponentChildren;
  /** Custom controls that follow the other buttons. */
  readonly otherActions?: ComponentChildren;
  /** Three or four key figures. */
  readonly figures: readonly Figure[];
  readonly timeline?: ComponentChildren;
}

/**
 * Defines a demo component. `start` runs once to create its scenario, and `show` builds the scene again whenever a
 * signal that it reads changes.
 */
export function defineDemo<Scenario>(
  start: (context: DemoContext) => Scenario,
  show: (scenario: Scenario, context: DemoContext) => SceneProps,
) {
  return function Demo({ context }: DemoProps) {
    const scenario = useMemo(() => start(context), [context]);
    return <Scene {...show(scenario, context)} />;
  };
}

function Scene(props: SceneProps) {
  const { drawing, description, broken, buttons = [], actions, figures, timeline } = props;
  const main = buttons.find((button) => button !== false);
  return (
    <div class="scene">
      <p class={broken ? "says bad" : "says"} role="status">
        {broken ? `${broken} The guarantee was violated.` : withBold(description)}
      </p>
      <div class="actions">
        {main && renderButton(main, "main")}
        {actions}
      </div>
      <div class="drawing">{drawing}</div>
      <div class="actions others">
        {buttons.map((one) => one && one !== main && renderButton(one))}
        {props.otherActions}
      </div>
      <dl class="figures">
        {figures.map(({ label, value, tone }, index) => (
          <div key={index}>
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
export function outageButton(
  { faults, trace }: DemoContext,
  store: string,
  name: string,
): Button | false {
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

function renderButton({ label, run, disabled }: Button, kind?: "main") {
  return (
    <Action
      kind={kind}
      disabled={disabled}
      clearsOn={LOCAL_STACK && brokenStores.value?.size}
      run={async () => run()}
    >
      {label}
    </Action>
  );
}

function withBold(description: ComponentChildren): ComponentChildren {
  if (typeof description !== "string") return description;
  return description
    .split("**")
    .map((part, index) => (index % 2 === 0 ? part : <b key={index}>{part}</b>));
}
