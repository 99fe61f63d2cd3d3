/** @module Runs a button's async action, and keeps its error for display. */
import { useSignal } from "@preact/signals";
import type { ComponentChildren } from "preact";

export interface ActionState {
  readonly isBusy: boolean;
  readonly attempt: (work: () => Promise<unknown>) => Promise<void>;
  /** The error message of the last run, if it failed. */
  readonly failure: ComponentChildren;
}

export function useAction(): ActionState {
  const isBusy = useSignal(false);
  const failure = useSignal<string | null>(null);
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
