/**
 * @module
 * Assigns slots to members. A slot goes to the first member after it on the hash ring that still has capacity (Mirrokni
 * et al., "Consistent Hashing with Bounded Loads", with the tightest possible bound).
 *
 * Invariants:
 *
 * 1. After any joins and leaves, the slot counts of any two members differ by at most one.
 * 2. Slots move only to a member that joins, or from a member that leaves.
 * 3. The same members and the same history give the same assignment everywhere.
 */
import { assert } from "../../kernel/assert.ts";
import { hashRing } from "./hash-ring.ts";

/** The owner of each slot, indexed by slot number. */
export type Assignment = readonly string[];

export function assign(members: readonly string[], slots: number): Assignment {
  assert(members.length > 0, "slots need a member");
  return assignUnowned(Array<null>(slots).fill(null), members);
}

/**
 * Adds a member. It takes its share from the most loaded members, one slot at a time, starting with the slots nearest
 * to it on the ring.
 */
export function join(assignment: Assignment, member: string): Assignment {
  const owners = [...assignment];
  const loads = countLoads(owners);
  assert(!loads.has(member), "a member joins once");
  const ring = hashRing([...loads.keys(), member]);
  const nearest = owners
    .map((_, slot) => ({ slot, rank: ring.after(slot / owners.length).indexOf(member) }))
    .sort((a, b) => a.rank - b.rank || a.slot - b.slot);
  for (
    let remaining = Math.floor(owners.length / (loads.size + 1));
    remaining > 0;
    remaining -= 1
  ) {
    const maxLoad = Math.max(...loads.values());
    const stolenSlot = nearest.find(({ slot }) => loads.get(owners[slot] ?? "") === maxLoad);
    assert(stolenSlot !== undefined, "the fullest member has a slot");
    loads.set(owners[stolenSlot.slot] ?? "", maxLoad - 1);
    owners[stolenSlot.slot] = member;
  }
  return owners;
}

/** Removes a member. Requires another member, and at least as many slots as members. */
export function leave(assignment: Assignment, member: string): Assignment {
  const members = [...countLoads(assignment).keys()].filter((other) => other !== member);
  assert(members.length > 0, "the last member cannot leave");
  return assignUnowned(
    assignment.map((owner) => (owner === member ? null : owner)),
    members,
  );
}

/** Counts the slots that each member owns. */
export function countLoads(owners: readonly (string | null)[]): Map<string, number> {
  const loads = new Map<string, number>();
  for (const owner of owners) if (owner !== null) loads.set(owner, (loads.get(owner) ?? 0) + 1);
  return loads;
}

/** Gives each slot without an owner to the first member after it that has capacity. */
function assignUnowned(owners: readonly (string | null)[], members: readonly string[]): Assignment {
  const ring = hashRing(members);
  const loads = countLoads(owners);
  const share = Math.floor(owners.length / members.length);
  let extraSlots = owners.length % members.length;
  for (const load of loads.values()) if (load > share) extraSlots -= 1;
  return owners.map((owner, slot) => {
    if (owner !== null) return owner;
    const loadOf = (member: string) => loads.get(member) ?? 0;
    const maxLoad = extraSlots > 0 ? share + 1 : share;
    const next = ring.after(slot / owners.length).find((member) => loadOf(member) < maxLoad);
    assert(next !== undefined, "shares add up to all slots");
    if (loadOf(next) === share) extraSlots -= 1;
    loads.set(next, loadOf(next) + 1);
    return next;
  });
}
