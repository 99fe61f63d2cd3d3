import { type KeySpace, storeKey } from "../../../shared/redis/keys.ts";

/** Whose boards: the deployment and the tenant. */
export type BoardSpace = Pick<KeySpace, "instance" | "tenant">;

/** The id of the all-time ranking. The ranking of a window has the id of its period. */
export const ALL_TIME = "all";

/** Every key of one board. */
export interface BoardKeys {
  /** string: the board's configuration, see board-config.ts. */
  readonly board: string;
  /** hash: member to JSON text, and the board's revision, see submit.lua. */
  readonly metadata: string;
  /** hash: member to its places, see submit.lua. Not there with `tie: "member"`. */
  readonly members: string;
  /** string: the last place reserved, see submit.lua. Not there with `tie: "member"`. */
  readonly sequence: string;
  /** sorted set: the entries, best first. */
  ranking(id: string): string;
  /** sorted set: each score of a ranking once. Only there with `rankMode: "dense"`. */
  scores(id: string): string;
  /** string: the answer to a write, kept until no copy of the write can arrive any more. */
  operation(id: string): string;
}

export function boardKeys(space: BoardSpace, board: string): BoardKeys {
  const base = baseOf(space, board);
  return {
    board: `${base}:board`,
    metadata: `${base}:metadata`,
    members: `${base}:members`,
    sequence: `${base}:sequence`,
    ranking: (id) => `${base}:ranking:${id}`,
    scores: (id) => `${base}:scores:${id}`,
    operation: (id) => `${base}:operation:${id}`,
  };
}

/** How to find the boards whose names begin with `prefix`: by the keys that have their configurations. */
export function boardNames(space: BoardSpace, prefix: string) {
  const [start, begin, end] = [baseOf(space, ""), baseOf(space, prefix), ":board"];
  return {
    /** Also matches other keys. */
    glob: `${begin}*${end}`,
    /** Null for a key that is of something else. */
    nameIn(key: string): string | null {
      if (!key.startsWith(begin) || !key.endsWith(end)) return null;
      const name = key.slice(start.length, -end.length);
      return name === "" || name.includes(":") ? null : decodeURIComponent(name);
    },
  };
}

function baseOf({ instance, tenant }: BoardSpace, board: string): string {
  return storeKey({ instance, pattern: "leaderboard", node: null, tenant }, board);
}
