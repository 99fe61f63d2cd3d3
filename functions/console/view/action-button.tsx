/** @module A button for an async action: it waits for the result and shows any error. */
import type { ComponentChildren } from "preact";
import { useAction } from "./use-action.tsx";

export interface ActionProps {
  readonly children: ComponentChildren;
  readonly run: () => Promise<unknown>;
  /** `main` marks the button that a newcomer should press, and `harm` one that breaks or deletes something. */
  readonly kind?: "main" | "harm" | undefined;
  readonly disabled?: boolean | undefined;
}

export function Action({ children, run, kind, disabled = false }: ActionProps) {
  const { isBusy, attempt, failure } = useAction();
  return (
    <>
      <button
        type="button"
        class={`action ${kind ?? ""}`}
        // The `disabled` attribute would make the button lose the focus.
        aria-disabled={disabled || isBusy}
        aria-busy={isBusy}
        onClick={() => disabled || isBusy || attempt(run)}
      >
        {children}
      </button>
      {failure}
    </>
  );
}
