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
  const isBusy = useSignal(false);
  const failure = useSignal<string | null>(null);
  useEffect(() => {
    failure.value = null;
  }, [clearsOn]);
  async function attempt() {
    isBusy.value = true;
    failure.value = null;
    try {
      await run();
    } catch (error) {
      failure.value = error instanceof Error ? error.message : String(error);
    }
    isBusy.value = false;
  }
  const isBlocked = disabled || isBusy.value;
  return (
    <>
      <button
        type="button"
        class={`action ${kind ?? ""}`}
        // The `disabled` attribute would make the button lose the focus.
        aria-disabled={isBlocked}
        aria-busy={isBusy.value}
        onClick={() => isBlocked || attempt()}
      >
        {children}
      </button>
      {failure.value !== null && (
        <p class="problem" role="alert">
          {failure.value}
        </p>
      )}
    </>
  );
}
