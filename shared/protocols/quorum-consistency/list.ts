/**
 * @module
 * Lists the names of records page by page, ordered by stripe and then by name. Each name appears once.
 *
 * An existing record is on two of the three nodes, so the lists of any two nodes are complete together. There are two
 * exceptions. One node may have lost its data and been readmitted after the other had responded (`recover-node.ts`), so
 * each node must have reached the epoch in which the other was admitted. One node may also have been replaced by
 * another database, which the other node's epoch reveals.
 *
 * A name may belong to a record that was deleted or is not chosen, so a read must confirm it.
 */

import { isReplaced } from "./epoch.ts";
import { stripeOf } from "./node-interface.ts";
import { queryUntilQuorum } from "./query-until-quorum.ts";
import { MAJORITY, type Quorum, type VoterReply } from "./query-voters.ts";
import { toRoundFailure } from "./round-failure.ts";
import type { ListNamesRequest, ListResult } from "./voter.ts";

export interface NamesPage {
  readonly names: readonly string[];
  /** The last name of the page; null when no names are left. */
  readonly next: string | null;
}

type Page = Extract<ListResult, { readonly kind: "lists" }>;

/** @throws NoAgreement */
export async function listNames(quorum: Quorum, request: ListNamesRequest): Promise<NamesPage> {
  const pages = await queryUntilQuorum<ListResult, readonly Page[]>(quorum, {
    first: MAJORITY,
    send: (voter) => voter.list(request),
    evaluate: (replies) => {
      const pair = findCompletePair(replies);
      if (pair !== null) return { kind: "final", decision: { kind: "answered", decision: pair } };
      const isLast = replies.length === quorum.voters.length;
      return isLast ? { kind: "final", decision: toRoundFailure(replies) } : null;
    },
  });
  return mergePages(
    pages.map(({ names }) => names),
    request.limit,
  );
}

/** Finds two replies that together list all names. */
function findCompletePair(
  replies: readonly VoterReply<ListResult>[],
): readonly [Page, Page] | null {
  const pages = replies.flatMap(({ voter: { id }, result }) =>
    result?.kind === "lists" ? [{ ...result, id }] : [],
  );
  type NodePage = (typeof pages)[number];
  const isCompatible = ({ epoch }: NodePage, other: NodePage) =>
    epoch >= other.born && !isReplaced(other, epoch);
  for (const [at, one] of pages.entries()) {
    const other = pages
      .slice(at + 1)
      .find((page) => isCompatible(one, page) && isCompatible(page, one));
    if (other !== undefined) return [one, other];
  }
  return null;
}

/** Merges the pages, up to the last name that all of them cover. */
function mergePages(pages: readonly (readonly string[])[], limit: number): NamesPage {
  const ends = pages.flatMap((names) => (names.length < limit ? [] : names.slice(-1)));
  const end = ends.toSorted(compareNames)[0] ?? null;
  const names = [...new Set(pages.flat())]
    .filter((name) => end === null || compareNames(name, end) <= 0)
    .toSorted(compareNames);
  if (names.length <= limit) return { names, next: end };
  const page = names.slice(0, limit);
  return { names: page, next: page.at(-1) ?? null };
}

function compareNames(one: string, other: string): number {
  return stripeOf(one) - stripeOf(other) || (one < other ? -1 : Number(one > other));
}
