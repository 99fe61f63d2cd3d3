/** @module The timer of a key in a sorted store, and the button that sends it now. */
import type { Client } from "../../../../shared/client/index.ts";
import { Command } from "./command-button.tsx";
import { checkUnchanged } from "./conflicts.ts";
import { scheduleFollowUps } from "./data-loader.tsx";
import { displayName } from "./display-name.ts";

const STORE = "/bloom-sstable/stores/{store}";

export interface KeyTimer {
  readonly topic: string;
  readonly at: number;
}

export function parseTimer({ headers }: Response): KeyTimer | undefined {
  const [at, topic] = headers.get("Kv-Timer")?.split(" ") ?? [];
  return topic === undefined ? undefined : { topic, at: Number(at) };
}

interface SendTimerProps {
  readonly kv: Client;
  readonly label: string;
  readonly path: { readonly store: string; readonly key: string };
  readonly timer: KeyTimer;
}

export function SendTimer({ kv, label, path, timer: { topic, at } }: SendTimerProps) {
  const { key } = path;
  const send = async () => {
    await checkUnchanged("this timer", kv.request(`GET ${STORE}/keys/{key}`, { path }), (now) => {
      const timer = parseTimer(now);
      return timer?.topic === topic && timer.at === at;
    });
    const body = { key, topic };
    return kv.request(`POST ${STORE}/timers/send`, { path, body }).finally(scheduleFollowUps);
  };
  return (
    <Command
      label={label}
      scope="admin"
      description={`The timer of ${key} is sent to ${displayName(topic)} now, and its handler runs as if it were due. This cannot be undone. The timer stays set until its handler changes it, or deletes the key.`}
      run={send}
      done={({ sent, isHeld, unsent }) => {
        if (isHeld) return "Nothing was sent, because an import of this store has not finished.";
        if (sent === 0) return `Nothing was sent, because ${key} no longer has that timer.`;
        return `The timer of ${key} is ${unsent > 0 ? "in the store's outbox, which still has unsent messages" : "sent"}.`;
      }}
    />
  );
}
