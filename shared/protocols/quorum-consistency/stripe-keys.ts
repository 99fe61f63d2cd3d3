import { attemptRead } from "../../kernel/attempts.ts";
import type { Node } from "./node-interface.ts";
import type { Quorum } from "./query-voters.ts";

const PAGE = 200;

/** The progress of a scan: for each stripe, the last name of the last page that was processed. */
export type ScanCursors = Map<number, string>;

/** Yields the names of all records in a stripe, from all nodes, each name once. Resumes at `cursors`, and advances them. */
export async function* scanStripe(
  { attempts }: Quorum,
  nodes: readonly Node[],
  stripe: number,
  cursors: ScanCursors,
): AsyncGenerator<readonly string[]> {
  let after = cursors.get(stripe) ?? "";
  for (;;) {
    const pages = await Promise.all(
      nodes.map((node) => attemptRead(attempts, () => node.names(stripe, after, PAGE))),
    );
    /** Every node has listed all its names up to this name. Null if every node has reached the end. */
    const until = pages
      .flatMap((page) => (page.length < PAGE ? [] : page.slice(-1)))
      .reduce<string | null>(
        (least, name) => (least === null || name < least ? name : least),
        null,
      );
    const names = [...new Set(pages.flat())].filter((name) => until === null || name <= until);
    if (names.length > 0) yield names;
    if (until === null) return;
    after = until;
    cursors.set(stripe, after);
  }
}
