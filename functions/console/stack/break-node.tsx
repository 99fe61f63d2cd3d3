/** @module Buttons that break one of several nodes, and repair it. Only on the local stack. */
import { useSignal } from "@preact/signals";
import { useEffect } from "preact/hooks";
import type { DemoContext } from "../demo-runtime/demo-context.ts";
import { Action } from "../view/action-button.tsx";
import { type Faults, isSingleDatabase } from "./faults.ts";
import { harmNode, isRefilling, type NodeFault, refillNodes } from "./harm-node.ts";

const PAST_TENSE_BY_FAULT = {
  kill: "killed",
  freeze: "frozen",
  "cut off": "cut off",
  empty: "emptied",
} as const;
const EXTRA_FAULTS_BY_LABEL = { Freeze: "freeze", "Cut off": "cut off", Empty: "empty" } as const;

export interface BreakNodeProps {
  readonly context: DemoContext;
  readonly faults: Faults;
  readonly nodes: readonly string[];
  /** The node that the main button breaks, or null if no node is suitable yet. */
  readonly victim: string | null;
  /** The main button's fault and label. By default, it kills the victim. */
  readonly main?: { readonly how: NodeFault; readonly label: string };
  /** False hides everything but the main button. */
  readonly hasMore?: boolean;
  /** Called before the fault, to show it in the timeline. */
  readonly onHarm: (node: string, what: string) => void;
}

export function BreakNode(props: BreakNodeProps) {
  const { context, faults, nodes, victim, onHarm, hasMore = true } = props;
  const { main = { how: "kill", label: `Kill ${victim ?? "a node"}` } } = props;
  const selectedNode = useSignal<string | null>(null);
  const isStateKnown = faults.broken.value !== null;
  // Finish a refill that a reload has interrupted. If that fails, the next fault reports why.
  useEffect(() => {
    if (faults.broken.value?.size === 0) refillNodes(context.kv, faults).catch(() => undefined);
  }, [isStateKnown]);
  if (isSingleDatabase.value) {
    return <p>All nodes share one Redis here. To kill one, start without --single-database.</p>;
  }
  const node = selectedNode.value ?? victim ?? nodes[0] ?? "";
  const brokenNode = nodes.find((nodeId) => faults.broken.value?.has(nodeId));
  const label = isRefilling.value ? "Waiting for all copies …" : main.label;
  const faultButtonProps = (nodeId: string | null, how: NodeFault) => ({
    disabled: nodeId === null || brokenNode !== undefined || isRefilling.value,
    run() {
      const id = nodeId ?? "";
      const mark = () => onHarm(id, PAST_TENSE_BY_FAULT[how]);
      return harmNode(id, { how, context, faults, onHarm: mark });
    },
  });
  const repairButtonProps = (nodeId: string) => ({
    run() {
      onHarm(nodeId, "repaired");
      return faults.repair(nodeId);
    },
  });
  return (
    <>
      {/* A single button both breaks and repairs, so that it keeps the focus. */}
      <Action
        kind="main"
        {...(brokenNode === undefined
          ? faultButtonProps(victim, main.how)
          : repairButtonProps(brokenNode))}
      >
        {brokenNode === undefined ? label : `Repair ${brokenNode}`}
      </Action>
      {hasMore && (
        <details class="more">
          <summary>Other ways to fail</summary>
          <div class="actions">
            <select
              aria-label="Node"
              value={node}
              onChange={(event) => (selectedNode.value = event.currentTarget.value)}
            >
              {nodes.map((nodeId) => (
                <option key={nodeId}>{nodeId}</option>
              ))}
            </select>
            {Object.entries(EXTRA_FAULTS_BY_LABEL).map(([label, how]) => (
              <Action key={how} {...faultButtonProps(node, how)}>
                {label}
              </Action>
            ))}
          </div>
        </details>
      )}
    </>
  );
}
