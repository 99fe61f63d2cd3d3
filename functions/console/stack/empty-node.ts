/**
 * @module
 * Empties a node without destroying data. The ring and the quorum share the nodes, and each survives one empty node.
 * But a pattern refills a node only once it is used, so a demo must also look after the one that it does not show.
 */
import type { Client } from "../../../shared/client/index.ts";
import { sleep } from "../../../shared/kernel/time.ts";
import type { DemoContext } from "../demo-runtime/demo-context.ts";
import { unwrap } from "../view/unwrap.ts";
import type { Faults } from "./faults.ts";

const POLL_INTERVAL_MS = 250;
const POLLS_MAX = 240;

interface EmptyNodeOptions {
  readonly context: DemoContext;
  readonly faults: Faults;
  /** Called just before the node is emptied. */
  readonly onEmpty: () => void;
}

/** Waits until all nodes have their data, empties one, and resolves when it has the data of both patterns back. */
export async function emptyNode(
  node: string,
  { context, faults, onEmpty }: EmptyNodeOptions,
): Promise<void> {
  const refill = () => Promise.all([refillRing(context.kv, faults), refillQuorum(context.kv)]);
  const empty = async () => {
    await refill();
    context.signal.throwIfAborted();
    onEmpty();
    await faults.harm(node, "empty");
  };
  // Two windows that wait for the same refill must not both go ahead. Without HTTPS there are no Web Locks.
  await (navigator.locks?.request("empty a node", empty) ?? empty());
  await refill();
}

/** Reading the ring's state makes it probe its nodes, but only every few seconds. An older probe proves nothing. */
async function refillRing(kv: Client, faults: Faults): Promise<void> {
  await waitForData("Coordinator ring", async () => {
    const { data } = await kv.request("GET /coordinator-ring/ring");
    if (data === undefined || data.nodes.length === 0 || data.copying + data.lost > 0) return false;
    const readyAt = await faults.readyTimes();
    return data.nodes.every(
      ({ id, state, lastProbeAt }) =>
        state === "alive" && (lastProbeAt ?? 0) > (readyAt.get(id) ?? 0),
    );
  });
}

async function refillQuorum(kv: Client): Promise<void> {
  // The replicas of any key show whether a node has lost its data.
  const { replicas } = await unwrap(
    kv.request("GET /quorum-consistency/keys/{key}/replicas", { path: { key: "console" } }),
  );
  if (replicas.every(({ state }) => state === "ok")) return;
  const path = await unwrap(kv.request("POST /quorum-consistency/repair", { body: {} }));
  await waitForData("Quorum consistency", async () => {
    const { data } = await kv.request("GET /quorum-consistency/operations/{operation}", { path });
    return data?.state === "done";
  });
}

async function waitForData(pattern: string, isComplete: () => Promise<boolean>): Promise<void> {
  for (let polls = 0; polls < POLLS_MAX; polls += 1) {
    if (await isComplete()) return;
    await sleep(POLL_INTERVAL_MS);
  }
  throw new Error(
    `A node still lacks data of "${pattern}", so no other node can be emptied yet. See that pattern's Nodes, under Data.`,
  );
}
