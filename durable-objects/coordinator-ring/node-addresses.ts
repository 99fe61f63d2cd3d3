/**
 * @module
 * Tracks the nodes' addresses across deploys.
 *
 * Safety does not depend on addresses: the promise that a database holds decides whether it counts as a node
 * (`configuration.ts`), so a new token or a second URL loses nothing. Addresses only distinguish a misconfiguration
 * from data loss. A node that looked empty at a wrong address is trusted again once it is back at the address where it
 * had its data, unless another database was admitted in between. A node that looked empty at its own address is never
 * trusted again, because any data that appears there later is a backup.
 */
import { orNull } from "../../shared/kernel/errors.ts";
import { nodesOf, withPromises } from "../../shared/protocols/coordinator-ring/configuration.ts";
import type { CoordinatorDeps } from "./lifecycle.ts";
import { createLedger, type NodeRow, type RingRows } from "./ring-rows.ts";

/** Stores the configured addresses. Returns whether a node's address has changed. */
export function recordAddresses({ rows, configured, clock }: CoordinatorDeps): boolean {
  if (rows.metadata.phase !== "ready") return false;
  let hasChanged = false;
  for (const { id, url } of configured) {
    const node = rows.node(id);
    if (node.url === undefined) rows.saveNode(id, { ...node, url });
    if (node.url === undefined || node.url === url) continue;
    hasChanged = true;
    const intactAtUrl = emptiedRows(rows, id).length === 0 ? node.url : node.intactAtUrl;
    rows.saveNode(id, { ...node, url, intactAtUrl, identity: null, movedAtMs: clock() });
    const detail = "its address has changed";
    rows.log({ at: clock(), kind: "address", node: id, partition: null, detail });
    // The new address may lead to a copy of the database. A new epoch then excludes the original.
    for (const row of rows.partitions) {
      if (!row.isFenced && nodesOf(row.current).includes(id))
        rows.savePartition({ ...row, isFenced: true });
    }
  }
  return hasChanged;
}

/** Whether the node is back at the address where it had its data, and has not been reinstated yet. */
export function isReturning({ url, intactAtUrl }: NodeRow): boolean {
  return intactAtUrl !== undefined && intactAtUrl === url;
}

/**
 * Restores trust in returning nodes, for the partitions that they still have. A node that fails is retried in the next
 * round.
 */
export async function reinstateNodes(deps: CoordinatorDeps): Promise<void> {
  const { rows, configured } = deps;
  for (const { id } of configured) {
    const node = rows.node(id);
    if (!isReturning(node) || node.state !== "alive") continue;
    const isDone = await orNull(() => reinstate(deps, id));
    if (isDone) rows.saveNode(id, { ...rows.node(id), intactAtUrl: undefined });
  }
}

/**
 * Asks the node to promise a new epoch. The new epoch excludes any other database that was partly admitted under the
 * node's ID.
 */
async function reinstate({ rows, nodes, clock }: CoordinatorDeps, node: string): Promise<true> {
  const emptied = emptiedRows(rows, node);
  if (emptied.length === 0) return true;
  const ledger = createLedger(rows, clock);
  const epoch = ledger.nextEpoch();
  const partitions = emptied.map((row) => {
    if (!row.isFenced) ledger.save({ ...row, isFenced: true });
    return { partition: row.partition, configuration: { ...row.current, epoch } };
  });
  const replies = await nodes.promise(node, { partitions });
  for (const [at, { partition, current }] of emptied.entries()) {
    const row = ledger.row(partition);
    if (replies[at]?.kind !== "promised" || row.current.epoch !== current.epoch) continue;
    ledger.save({
      ...row,
      current: withPromises(row.current, [node], epoch),
      emptied: row.emptied.filter((other) => other !== node),
      leftovers: row.leftovers.filter((other) => other !== node),
    });
  }
  return true;
}

function emptiedRows({ partitions }: RingRows, node: string) {
  return partitions.filter(
    ({ current, emptied }) => emptied.includes(node) && nodesOf(current).includes(node),
  );
}
