/**
 * @module
 * Epochs. A new epoch begins whenever a node is admitted or readmitted as a voter, and invalidates the promises and
 * accepts of earlier epochs.
 *
 * An epoch is a ballot, which orders epochs, followed by each node's ID and the ballot of the epoch in which that node
 * was admitted: `<ballot> node-1=<ballot> node-2=<ballot> node-3=<ballot>`.
 *
 * A node takes part only in epochs that list it with its own ballot. A database that was replaced by another under the
 * same ID therefore has no vote, even if a Worker with an old configuration still calls it. If the configuration points
 * to that database again, the keeper empties and readmits it.
 */

/**
 * Whether, as of `epoch`, another database has been admitted in place of this node. `born` is the ballot of the epoch
 * in which this database was admitted.
 */
export function isReplaced(
  node: { readonly id: string; readonly born: string },
  epoch: string,
): boolean {
  const [ballot = "", ...entries] = epoch.split(" ");
  const entry = entries.find((candidate) => candidate.startsWith(`${node.id}=`));
  return ballot > node.born && entry !== undefined && entry !== `${node.id}=${node.born}`;
}

/** Builds the epoch that follows `latest` and admits the given nodes as voters. */
export function nextEpoch(latest: string, ballot: string, admitted: readonly string[]): string {
  const others = latest
    .split(" ")
    .slice(1)
    .filter((entry) => !admitted.some((id) => entry.startsWith(`${id}=`)));
  return [ballot, ...others, ...admitted.map((id) => `${id}=${ballot}`)].join(" ");
}
