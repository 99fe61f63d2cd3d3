/**
 * @module
 * The patterns that torture can test: which faults each must tolerate, and how to detect that it has recovered.
 */
import { FAULT_KINDS, type FaultKind, losesData, losesNode } from "./faults/schedule.ts";

interface PatternProfile {
  /** Reads from a replica guarantee read-your-writes and monotonic reads to each client (`Kv-Session`). */
  readonly hasSessions: boolean;
  /** The pattern has locks instead of keys. */
  readonly hasLocks: boolean;
  /** Writes accept `ttlMs`. */
  readonly canExpire: boolean;
  readonly targets: readonly string[];
  readonly kinds: readonly FaultKind[];
  /** The endpoint that reports whether nodes still have to catch up, relative to the pattern's base path. */
  readonly progressPath: string | null;
  readonly hasRecovered: (body: StatusBody) => boolean;
}

type StatusBody = Readonly<Record<string, unknown>>;
type Nodes = readonly StatusBody[];

const getNodes = (body: StatusBody): Nodes => (body["nodes"] ?? []) as Nodes;

const RESHARDING_FAULTS: readonly FaultKind[] = ["join", "leave", "undo"];

const NODE_FAULTS = FAULT_KINDS.filter((kind) => !RESHARDING_FAULTS.includes(kind));

/** The default: one node at a time may fail in any way and lose its data. */
const DEFAULT_PROFILE: PatternProfile = {
  hasSessions: false,
  hasLocks: false,
  canExpire: false,
  targets: ["node-1", "node-2", "node-3"],
  kinds: NODE_FAULTS.filter((kind) => kind !== "rollback"),
  progressPath: null,
  hasRecovered: () => true,
};

const PROFILES: Readonly<Record<string, Partial<PatternProfile>>> = {
  "coordinator-ring": {
    canExpire: true,
    kinds: NODE_FAULTS,
    progressPath: "/ring",
    hasRecovered: (body) =>
      body["copying"] === 0 && getNodes(body).every(({ state }) => state === "alive"),
  },
  "quorum-consistency": {
    canExpire: true,
    kinds: NODE_FAULTS,
    // This works even for a key that was never written: a node that lost its data serves no keys until it is a voter
    // again.
    progressPath: "/keys/any/replicas",
    hasRecovered: ({ replicas }) =>
      ((replicas ?? []) as Nodes).filter(({ state }) => state === "ok" || state === "behind")
        .length === 3,
  },
  "distributed-lock": { hasLocks: true },
  "sharding-replica": {
    canExpire: true,
    hasSessions: true,
    targets: ["shard-1-primary", "shard-2-primary", "shard-3-primary"],
    // A killed primary may lose its last writes, so the guarantees do not cover those faults.
    kinds: FAULT_KINDS.filter((kind) => !losesNode(kind) && !losesData(kind)),
    progressPath: "/migrations/latest",
    hasRecovered: ({ phase, code }) =>
      phase === "done" || phase === "rolled_back" || code === "no_such_migration",
  },
};

export const KNOWN_PATTERNS: readonly string[] = Object.keys(PROFILES);

export const getProfile = (pattern: string): PatternProfile => ({
  ...DEFAULT_PROFILE,
  ...PROFILES[pattern],
});

/**
 * Whether the pattern could survive the loss of another node. For a pattern without a progress endpoint, whether the
 * Worker responds.
 */
export async function hasRecovered(
  { url, key }: { readonly url: string; readonly key: string },
  pattern: string,
): Promise<boolean> {
  const profile = getProfile(pattern);
  const { progressPath } = profile;
  const path = progressPath === null ? "/health/live" : `/${pattern}${progressPath}`;
  try {
    const response = await fetch(`${url}${path}`, {
      headers: { authorization: `Bearer ${key}` },
      signal: AbortSignal.timeout(RESPONSE_TIMEOUT_MS),
    });
    return profile.hasRecovered((await response.json()) as StatusBody);
  } catch {
    return false;
  }
}

const RESPONSE_TIMEOUT_MS = 3_000;
