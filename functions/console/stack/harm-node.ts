/**
 * @module
 * Breaks a node without destroying data. The ring and the quorum share the nodes, and each survives one broken node.
 * But a pattern refills an emptied node only once it is used, so a demo must also look after the one that it does not
 * show. Only the service knows whether a refill is pending: the page may have been reloaded, or may be one of several.
 */
import { computed, signal } from "@preact/signals";
import type { Client } from "../../../shared/client/index.ts";
import { sleep } from "../../../shared/kernel/time.ts";
import type { DemoContext } from "../demo-runtime/demo-context.ts";
import { unwrap } from "../view/unwrap.ts";
import type { FaultKind, Faults } from "./faults.ts";

const POLL_INTERVAL_MS = 250;
const POLLS_MAX = 240;

export type NodeFault = Exclude<FaultKind, "crash">;

interface HarmNodeOptions {
  readonly how: NodeFault;
  readonly context: DemoContext;
  readonly faults: Faults;
  /** Called just before the fault. */
  readonly onHarm: () => void;
}

const waits = signal(0);
/** Whether the page is waiting for a node to get its data back. */
export const isRefilling = computed(() => waits.value > 0);

/** Waits until all nodes have their data, and breaks one. If that empties it, also waits until it is refilled. */
export async function harmNode(
  node: string,
  { how, context, faults, onHarm }: HarmNodeOptions,
): Promise<void> {
  const harm = async () => {
    await refillNodes(context.kv, faults);
    context.signal.throwIfAborted();
    onHarm();
    await faults.harm(node, how);
  };
  // Two windows that wait for the same refill must not both go ahead. Without HTTPS there are no Web Locks.
  const harmAlone = () => navigator.locks?.request("harm a node", harm) ?? harm();
  if (how !== "empty") return await harmAlone();
  await asRefill(() => harmAlone().then(() => refillNodes(context.kv, faults)));
}

/** Makes both patterns refill any node that lacks data, and resolves when they have. */
export async function refillNodes(kv: Client, faults: Faults): Promise<void> {
  await Promise.all([refillRing(kv, faults), refillQuorum(kv)]);
}

/** Reading the ring's state makes it probe its nodes, but only every few seconds. An older probe proves nothing. */
async function refillRing(kv: Client, faults: Faults): Promise<void> {
  await waitForData("Coordinator ring", async () => {
    const { data } = await kv.request("GET /coordinator-ring/ring");
    if (data === undefined || data.nodes.length === 0 || data.copying + data.lost > 0) return false;
    const readyAt = await faults.readyTimes();
    return data.nodes.every(
      ({ id, state, lastProbeAt }) =>
        state === "alive" &&
        !faults.broken.value?.has(id) &&
        (lastProbeAt ?? 0) > (readyAt.get(id) ?? 0),
    );
  });
}

async function refillQuorum(kv: Client): Promise<void> {
  const areAllFilled = async () => {
    // The replicas of any key show whether a node has lost its data.
    const { replicas } = await unwrap(
      kv.request("GET /quorum-consistency/keys/{key}/replicas", { path: { key: "console" } }),
    );
    return replicas.every(({ state }) => state === "ok");
  };
  if (await areAllFilled()) return;
  const path = await unwrap(kv.request("POST /quorum-consistency/repair", { body: {} }));
  await waitForData("Quorum consistency", async () => {
    const { data } = await kv.request("GET /quorum-consistency/operations/{operation}", { path });
    return data?.state === "done" && (await areAllFilled());
  });
}

async function waitForData(pattern: string, isComplete: () => Promise<boolean>): Promise<void> {
  if (await isComplete()) return;
  await asRefill(async () => {
    for (let polls = 0; polls < POLLS_MAX; polls += 1) {
      await sleep(POLL_INTERVAL_MS);
      if (await isComplete()) return;
    }
    throw new Error(
      `A node still lacks data of "${pattern}", so no other node can be broken yet. See that pattern's Nodes, under Data.`,
    );
  });
}

function asRefill(work: () => Promise<void>): Promise<void> {
  waits.value += 1;
  return work().finally(() => (waits.value -= 1));
}
