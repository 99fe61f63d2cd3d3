/** @module Reads a database's part in replication from its reply to `INFO`. */

function field(info: string, name: string): string | undefined {
  const line = info.split("\n").find((candidate) => candidate.startsWith(`${name}:`));
  return line?.slice(name.length + 1).trim();
}

/** Upstash manages its own replication, and forwards writes from any region to the primary. */
export function isUpstash(info: string): boolean {
  return field(info, "upstash_version") !== undefined;
}

/** Says why a database that should accept writes rejects them, or returns undefined. */
export function explainReadOnly(info: string): string | undefined {
  if (isUpstash(info)) return undefined;
  if (field(info, "master_link_status") !== undefined)
    return "It rejects writes, because it is a replica of another server.";
  if (field(info, "min_slaves_good_slaves") === "0")
    return "It rejects writes, because it has fewer replicas than min-replicas-to-write.";
  return undefined;
}

/** Says why a replica no longer copies its primary, or returns undefined. */
export function explainDetached(info: { primary: string; replica: string }): string | undefined {
  // A replica adopts the replication ID of the server that it follows, and gets a new one when it is promoted.
  const [expected, actual] = [info.primary, info.replica].map((of) => field(of, "master_replid"));
  const followsAnother = expected !== undefined && actual !== undefined && expected !== actual;
  return followsAnother || field(info.replica, "master_link_status") === "down"
    ? "It is not copying its primary, so its data may be stale. Check its replicaof and masterauth settings."
    : undefined;
}
