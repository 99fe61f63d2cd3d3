/**
 * @module
 * The status bar: which stores are down, and how to repair them. The local stack reads this from its fault endpoint, a
 * deployment from its readiness check. So does the local stack for a key that may not inject faults.
 */
import { computed, type ReadonlySignal, signal, useSignal } from "@preact/signals";
import { useEffect } from "preact/hooks";
import type { AnswerOf } from "../../../shared/client/index.ts";
import { broken, type Faults, openFaults, rejectedKey } from "../stack/faults.ts";
import { Action } from "../view/action-button.tsx";
import { checkKey } from "./api-key.ts";
import { untilInUse } from "./idle.ts";

const FAULT_POLL_INTERVAL_MS = 1_000;
const READINESS_POLL_INTERVAL_MS = 60_000;

const readiness = signal<AnswerOf<"GET /health/ready">["data"]>(undefined);

export const downStores: ReadonlySignal<ReadonlySet<string>> = computed(() => {
  if (LOCAL_STACK && broken.value !== null) return new Set(broken.value.keys());
  const down = readiness.value?.dependencies.filter(({ state }) => state === "down");
  return new Set(down?.map(({ name }) => name.replace(/^node\//, "")));
});

export function StoreStatusBar({ apiKey }: { readonly apiKey: string }) {
  const faults = LOCAL_STACK ? openFaults(apiKey) : null;
  const isReachable = usePolling(
    faults === null ? READINESS_POLL_INTERVAL_MS : FAULT_POLL_INTERVAL_MS,
    async () => {
      if (LOCAL_STACK && faults !== null) {
        return await faults.refresh().catch((error: unknown) => {
          // An endpoint that rejects the key is responding.
          if (rejectedKey.value !== apiKey) throw error;
        });
      }
      // The endpoint responds with 503 when a store is down, but the body still names the store.
      readiness.value = await (await fetch("/health/ready")).json();
    },
  );
  // A stack that was restarted may have another key.
  useEffect(() => void checkKey(), [apiKey, isReachable, faults === null]);
  const unreachableText = LOCAL_STACK
    ? "The stack is not responding. Is npm start still running?"
    : "No response";
  const problemText = !isReachable
    ? unreachableText
    : faults === null
      ? describeReadinessProblems()
      : describeFaults(faults);
  return (
    <div class={problemText === "" ? "stores good" : "stores bad"}>
      <span role="status">
        {problemText === ""
          ? `All stores are ${faults === null ? "reachable" : "up"}`
          : problemText}
      </span>
      {LOCAL_STACK && faults !== null && isReachable && !!problemText && (
        <Action run={() => faults.repairAll().then(keepFocus)}>Repair everything</Action>
      )}
    </div>
  );
}

/** Moves the focus to the page, because the repair button disappears with the last fault. */
const keepFocus = () => document.querySelector("main")?.focus({ preventScroll: true });

/** Describes the injected faults. Returns an empty string if there are none, and null before the first poll. */
function describeFaults({ broken }: Faults): string | null {
  return broken.value && [...broken.value].map(([store, what]) => `${store} is ${what}`).join(", ");
}

function describeReadinessProblems(): string | null {
  if (readiness.value === undefined) return null;
  const { status, alarms, configuration } = readiness.value;
  if (status === "ready") return "";
  const down = [...downStores.value];
  const problems = [
    ...(down.length > 0 ? [`No response from ${down.join(", ")}`] : []),
    ...configuration,
    ...alarms.flatMap(({ cause, detail }) =>
      cause === "wrong_secret" ? [] : `${cause}: ${detail}`,
    ),
  ];
  return problems.join(". ") || "The service is not ready";
}

/** Runs `work` at an interval while the page is in use. Returns false if the latest run failed. */
export function usePolling(intervalMs: number, work: () => Promise<unknown>): boolean {
  const isReachable = useSignal(true);
  useEffect(() => {
    let isActive = true;
    const poll = async () => {
      await untilInUse();
      if (!isActive) return;
      // A request that hangs must not delay the next one.
      setTimeout(poll, intervalMs);
      isReachable.value = await work().then(
        () => true,
        () => false,
      );
    };
    void poll();
    return () => {
      isActive = false;
    };
  }, [intervalMs]);
  return isReachable.value;
}
