/** @module Buttons that break one of several nodes, and repair it. Only on the local stack. */
import { useSignal } from "@preact/signals";
import { Action } from "../view/action-button.tsx";
import { type FaultKind, type Faults, isSingleDatabase } from "./faults.ts";

const DONE = { kill: "killed", freeze: "frozen", "cut off": "cut off", empty: "emptied" } as const;
const OTHERS = { Freeze: "freeze", "Cut off": "cut off", Empty: "empty" } as const;

type NodeHarm = Exclude<FaultKind, "crash">;

export interface BreakNodeProps {
  readonly faults: Faults;
  readonly nodes: readonly string[];
  /** The node that the main button breaks, or null if no node is suitable yet. */
  readonly victim: string | null;
  /** The main button's fault and label. By default, it kills the victim. */
  readonly main?: { readonly how: NodeHarm; readonly label: string };
  /** False hides everything but the main button. */
  readonly hasMore?: boolean;
  /**
   * Whether a wiped node is still recovering. Wiping a second node is disabled meanwhile, because data would be lost.
   */
  readonly isFilling: boolean;
  /** Called before the fault, to show it in the timeline. */
  readonly onHarm: (node: string, what: string) => void;
}

export function BreakNode(props: BreakNodeProps) {
  const { faults, nodes, victim, isFilling, onHarm, hasMore = true } = props;
  const { main = { how: "kill", label: `Kill ${victim ?? "a node"}` } } = props;
  const chosen = useSignal<string | null>(null);
  if (isSingleDatabase.value) {
    return <p>All nodes share one Redis here. To kill one, start without --single-database.</p>;
  }
  const node = chosen.value ?? victim ?? nodes[0] ?? "";
  const hurt = nodes.find((one) => faults.broken.value?.has(one));
  const harming = (one: string | null, how: NodeHarm) => ({
    disabled: one === null || hurt !== undefined || (how === "empty" && isFilling),
    run() {
      onHarm(one ?? "", DONE[how]);
      return faults.harm(one ?? "", how);
    },
  });
  const repairing = (one: string) => ({
    run() {
      onHarm(one, "repaired");
      return faults.repair(one);
    },
  });
  return (
    <>
      {/* A single button both breaks and repairs, so that it keeps the focus. */}
      <Action kind="main" {...(hurt === undefined ? harming(victim, main.how) : repairing(hurt))}>
        {hurt === undefined ? main.label : `Repair ${hurt}`}
      </Action>
      {hasMore && (
        <details class="more">
          <summary>Other ways to fail</summary>
          <div class="actions">
            <select
              aria-label="Node"
              value={node}
              onChange={(event) => (chosen.value = event.currentTarget.value)}
            >
              {nodes.map((one) => (
                <option key={one}>{one}</option>
              ))}
            </select>
            {Object.entries(OTHERS).map(([label, how]) => (
              <Action key={how} {...harming(node, how)}>
                {label}
              </Action>
            ))}
          </div>
        </details>
      )}
    </>
  );
}
