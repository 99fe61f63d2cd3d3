/** @module Computes from all ballots the digest that `partition.lua` updates with each write. */
import type { Ballot } from "../ballot.ts";

const PRIME = 67_108_859;
const SALTS = [69_621, 16_807] as const;

export function computeDigest(ballots: readonly Ballot[]): string {
  const real = ballots.filter(({ epoch }) => epoch > 0);
  const sums = SALTS.map((salt) => real.reduce((sum, ballot) => sum + hashBallot(ballot, salt), 0));
  return sums.join(" ");
}

function hashBallot({ epoch, counter }: Ballot, salt: number): number {
  let mixed = ((epoch % PRIME) * 48_271 + (counter % PRIME) * salt) % PRIME;
  for (let round = 0; round < 3; round += 1) mixed = (mixed * mixed + salt) % PRIME;
  return mixed;
}
