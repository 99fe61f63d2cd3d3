/**
 * @module
 * Consistent hashing (Karger et al., 1997). Each member has several positions on a ring, so all other members share its
 * load when it leaves (virtual nodes: Dynamo, section 4.2). The result depends only on the names of the members.
 */
import { hash32 } from "../../kernel/encoding/hash32.ts";

/** Number of positions that each member has on the ring. */
export const VIRTUAL_NODES = 128;
const RING_SIZE = 2 ** 32;

export interface HashRing {
  /** Returns all members in the order in which they follow `position` on the ring. `position` is in the range [0, 1). */
  after(position: number): readonly string[];
}

interface VirtualNode {
  readonly at: number;
  readonly member: string;
}

export function hashRing(members: readonly string[]): HashRing {
  const nodes = members.flatMap(virtualNodes).sort(compareByPosition);
  return {
    after(position) {
      const first = nodes.findIndex(({ at }) => at >= position * RING_SIZE);
      const order = new Set<string>();
      for (let step = 0; step < nodes.length && order.size < members.length; step += 1) {
        const node = nodes[(Math.max(first, 0) + step) % nodes.length];
        if (node !== undefined) order.add(node.member);
      }
      return [...order];
    },
  };
}

/** The `#` distinguishes member `a1` with index 1 from member `a` with index 11. */
function virtualNodes(member: string): VirtualNode[] {
  return Array.from({ length: VIRTUAL_NODES }, (_, index) => ({
    at: hash32(`${member}#${index}`),
    member,
  }));
}

function compareByPosition(a: VirtualNode, b: VirtualNode): number {
  return a.at - b.at || (a.member < b.member ? -1 : 1);
}
