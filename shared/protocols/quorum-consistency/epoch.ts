/**
 * @module
 * Epochs: a new one begins whenever a node gets its vote (again). Promises and accepts of earlier epochs no longer
 * count.
 *
 *     1797486000000483920175560217394 node-1=… node-3=1797486000000483920175560217394
 *     ballot, which orders epochs     for each node, the ballot of the epoch in which it got its vote
 *
 * A node takes part only in epochs that list it with its own ballot. So a database that was replaced by another one
 * under the same id has no vote, even if a Worker with an old configuration still calls it. If the configuration
 * returns to it, the keeper empties it and admits it again.
 */

/** Whether another database has got the vote of this node by `epoch`. This one got it in the epoch with the ballot `born`. */
export function isReplaced(
  node: { readonly id: string; readonly born: string },
  epoch: string,
): boolean {
  const [ballot = "", ...entries] = epoch.split(" ");
  const entry = entries.find((one) => one.startsWith(`${node.id}=`));
  return ballot > node.born && entry !== undefined && entry !== `${node.id}=${node.born}`;
}

/** The epoch after `latest`, in which the `admitted` nodes get their votes. */
export function epochAfter(latest: string, ballot: string, admitted: readonly string[]): string {
  const others = latest
    .split(" ")
    .slice(1)
    .filter((entry) => !admitted.some((id) => entry.startsWith(`${id}=`)));
  return [ballot, ...others, ...admitted.map((id) => `${id}=${ballot}`)].join(" ");
}
