/** @module A button for an async action: it waits for the result and shows any error. */

import { useSignal } from "@preact/signals";
import type { ComponentChildren } from "preact";
import { useEffect } from "preact/hooks";

export interface ActionProps {
  readonly children: ComponentChildren;
  readonly run: () => Promise<unknown>;
  /** `main` marks the button that a newcomer should press, and `harm` one that breaks or deletes something. */
  readonly kind?: "main" | "harm" | undefined;
  readonly disabled?: boolean | undefined;
  /** The last error is hidden when this value changes, because its cause may be gone. */
  readonly clearsOn?: unknown;
}

export function Action({ children, run, kind, disabled = false, clearsOn }: ActionProps) {
  const { isBusy, attempt, failure } = useAction(clearsOn);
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

interface ActionState {
  readonly isBusy: boolean;
  readonly attempt: (work: () => Promise<unknown>) => Promise<void>;
  /** The error message of the last run, if it failed. */
  readonly failure: ComponentChildren;
}

/** Runs a button's async action, and keeps its error for display. */
function useAction(clearsOn: unknown): ActionState {
  const isBusy = useSignal(false);
  const failure = useSignal<string | null>(null);
  useEffect(() => {
    failure.value = null;
  }, [clearsOn]);
  return {
    isBusy: isBusy.value,
    async attempt(work) {
      isBusy.value = true;
      failure.value = null;
      try {
        await work();
      } catch (error) {
        failure.value = error instanceof Error ? error.message : String(error);
      }
      isBusy.value = false;
    },
    failure: failure.value !== null && (
      <p class="problem" role="alert">
        {failure.value}
      </p>
    ),
  };
}
