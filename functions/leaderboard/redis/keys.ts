import { type KeySpace, storeKey } from "../../../shared/redis/keys.ts";

/** The deployment and tenant that own a board. */
export type BoardSpace = Pick<KeySpace, "instance" | "tenant">;

/** The id of the all-time ranking. The ranking of a window has the id of its period. */
export const ALL_TIME = "all";

export interface BoardKeys {
  /** String: the board's configuration (see `board-config.ts`). */
  readonly board: string;
  /** Hash: each member's metadata as JSON text, and the board's revision (see `submit-members.lua`). */
  readonly metadata: string;
  /** Hash: each member's tiebreakers ("places" in `submit-members.lua`). Unused with `tie: "member"`. */
  readonly members: string;
  /** String: the last reserved tiebreaker (see `submit-members.lua`). Unused with `tie: "member"`. */
  readonly sequence: string;
  /** Sorted set: the entries, best first. */
  ranking(id: string): string;
  /** Sorted set: the distinct scores of a ranking. Used only with `rankMode: "dense"`. */
  scores(id: string): string;
  /** Hash: the metadata of a ranking's scores (see `submit-metadata.lua`). For the all-time ranking, it is `metadata`. */
  metadataOf(id: string): string;
  /** String: the result of a write, retained until no copy of the write can still arrive. */
  operation(id: string): string;
}

export function boardKeys(space: BoardSpace, board: string): BoardKeys {
  const base = boardPrefix(space, board);
  return {
    board: `${base}:board`,
    metadata: `${base}:metadata`,
    members: `${base}:members`,
    sequence: `${base}:sequence`,
    ranking: (id) => `${base}:ranking:${id}`,
    scores: (id) => `${base}:scores:${id}`,
    metadataOf: (id) => (id === ALL_TIME ? `${base}:metadata` : `${base}:metadata:${id}`),
    operation: (id) => `${base}:operation:${id}`,
  };
}

/** Returns a glob and a parser for finding the boards whose names start with `prefix`, by their configuration keys. */
export function boardKeyMatcher(space: BoardSpace, prefix: string) {
  const [basePrefix, matchPrefix, suffix] = [
    boardPrefix(space, ""),
    boardPrefix(space, prefix),
    ":board",
  ];
  return {
    /** This glob can also match keys that are not boards. */
    glob: `${matchPrefix}*${suffix}`,
    /** Returns the board's name, or null if the key is not a board's configuration. */
    parseName(key: string): string | null {
      if (!key.startsWith(matchPrefix) || !key.endsWith(suffix)) return null;
      const name = key.slice(basePrefix.length, -suffix.length);
      return name === "" || name.includes(":") ? null : decodeURIComponent(name);
    },
  };
}

function boardPrefix({ instance, tenant }: BoardSpace, board: string): string {
  return storeKey({ instance, pattern: "leaderboard", node: null, tenant }, board);
}
