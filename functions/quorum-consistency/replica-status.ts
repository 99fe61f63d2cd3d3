/**
 * @module
 * Reports the nodes' state to operators.
 */
import { UpstreamError } from "../../shared/kernel/errors.ts";
import { present } from "../../shared/protocols/quorum-consistency/read.ts";
import { versionOf } from "../../shared/protocols/quorum-consistency/record.ts";
import type { KeepingQuorum } from "../../shared/protocols/quorum-consistency/recover-node.ts";

async function answered<Answer>(work: Promise<Answer>): Promise<Answer | null> {
  try {
    return await work;
  } catch (error) {
    if (!(error instanceof UpstreamError)) throw error;
    return null;
  }
}

/** Reads which version of a record each node holds. */
export async function replicasOf({ voters }: KeepingQuorum, name: string) {
  const answers = await Promise.all(voters.map((voter) => answered(voter.read(name))));
  const newest = answers.reduce(
    (ballot, answer) =>
      answer?.kind === "holds" && answer.ballot > ballot ? answer.ballot : ballot,
    "",
  );
  return voters.map(({ id: node }, at) => {
    const answer = answers[at] ?? null;
    if (answer === null) return { node, state: "unreachable" as const, version: null };
    if (answer.kind !== "holds") return { node, state: "recovering" as const, version: null };
    const state = answer.ballot === newest ? ("ok" as const) : ("behind" as const);
    return { node, state, version: versionOf(present(answer).record) };
  });
}

/**
 * Counts the writes that each node has missed, from the hints on the other two nodes. Hints on an unresponsive node are
 * not counted.
 */
export async function hintsOf({ voters }: KeepingQuorum) {
  return await Promise.all(
    voters.map(async ({ id: node }) => {
      const holders = voters.filter(({ id }) => id !== node);
      const answers = await Promise.all(holders.map((holder) => answered(holder.hints(node))));
      const hints = answers.flatMap((answer) => (answer === null ? [] : [answer]));
      const oldest = hints.flatMap(({ oldestAtMs }) => (oldestAtMs === null ? [] : [oldestAtMs]));
      return {
        node,
        pending: hints.reduce((sum, { pending }) => sum + pending, 0),
        oldestAt: oldest.length === 0 ? null : Math.min(...oldest),
        overflowed: hints.some(({ isOverflowed }) => isOverflowed),
      };
    }),
  );
}
