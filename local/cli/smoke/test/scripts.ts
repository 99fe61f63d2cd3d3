/**
 * @module
 * The Lua scripts that `smoke` does not reach, and why. Its test fails if it misses any other script.
 */
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { stripLua } from "../../../../shared/redis/strip-lua.ts";
import { ROOT } from "../../../command-support/install-location.ts";

const RING = "shared/protocols/coordinator-ring/redis";
const QUORUM = "shared/protocols/quorum-consistency/redis";
const SHARDS = "durable-objects/sharding-replica/redis";
const STREAMS = "functions/line-streams/redis";

const inFolder = (folder: string, ...names: readonly string[]) =>
  names.map((name) => `${folder}/${name}.lua`);

export const NOT_REACHED: readonly string[] = [
  // These scripts set up nodes and shards, so `smoke` runs them only on a new deployment.
  ...inFolder(RING, "assign-identity", "admit-node", "promise", "mark-recovered", "recover-key"),
  ...inFolder(QUORUM, "join-as-candidate", "admit-voter"),
  ...inFolder(SHARDS, "set-slot-marks"),
  // Alarms run these scripts in the background, during a run or long after it. No response shows their results.
  ...inFolder(
    RING,
    "probe",
    "partition-status",
    "list-marks",
    "refresh-marks",
    "collect-tombstones",
  ),
  ...inFolder(
    QUORUM,
    "probe",
    "list-tombstones",
    "delete-expired",
    "read-ballots",
    "collect-tombstone",
  ),
  "shared/redis/members.lua",
  ...inFolder("durable-objects/line-streams", "trim", "backlog"),
  // These scripts need a failed node, or an operator who changes nodes or shards.
  ...inFolder(RING, "drop-partition"),
  // Only every sixteenth write to a key runs this script, after its response.
  ...inFolder(RING, "trim-lineage"),
  ...inFolder(QUORUM, "store-hint", "begin-epoch"),
  ...inFolder(SHARDS, "list-changes", "digest", "export", "import", "clean-expiry-index", "remove"),
  ...inFolder(SHARDS, "prune"),
  // These scripts repair data that an earlier version wrote.
  ...inFolder(QUORUM, "repair-indexes"),
  ...inFolder(STREAMS, "topics/index-topics"),
  // This script needs a deployment that renames a handler.
  ...inFolder(STREAMS, "retire-group"),
  // This script needs a group with 1,000 consumers.
  ...inFolder(STREAMS, "remove-idle-consumers"),
];

/** Lists the `.lua` files that are not part of any of these scripts. A file is recognised by its code. */
export function scriptsMissingFrom(sources: readonly string[]): readonly string[] {
  const paths = globSync("{functions,durable-objects,shared}/**/*.lua", { cwd: ROOT });
  const seen = sources.map(wordsOf);
  return paths.toSorted().filter((path) => {
    const code = wordsOf(stripLua(readFileSync(join(ROOT, path), "utf8")).replace(/^#!.*/, ""));
    return !seen.some((source) => source.includes(code));
  });
}

/** `BUSYGROUP` is an error code, and `UTC` a time zone. `REPLICAOF` would detach a replica, and a failover works without it. */
const NOT_PROBED = new Set(["BUSYGROUP", "REPLICAOF", "UTC"]);

/** Lists the Redis commands and their keywords, such as `XCLAIM` and `FORCE`, that the scripts and the Worker send. */
export function redisKeywords(): readonly string[] {
  const paths = globSync("{functions,durable-objects,shared}/**/*.{lua,ts}", { cwd: ROOT });
  const words = paths
    .filter((path) => !/\btest(ing)?\b/.test(path))
    .flatMap((path) => {
      const text = readFileSync(join(ROOT, path), "utf8");
      const found = path.endsWith(".lua")
        ? stripLua(text).matchAll(/'([A-Z]{2,})'/g)
        : text.matchAll(/command\(\s?\["([A-Z]+)"/g);
      return found.map(([, word = ""]) => word).toArray();
    });
  return [...new Set(words).difference(NOT_PROBED)].sort();
}

/** MONITOR escapes line breaks and everything that is not ASCII, and redis-http rewrites each `return`. */
const wordsOf = (text: string) =>
  text.replaceAll(/\\n|\\x..|\W/g, "").replaceAll("returnnilor", "return");
