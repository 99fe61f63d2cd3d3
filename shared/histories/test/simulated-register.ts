/**
 * @module
 * Random histories of a register that concurrent clients read and write. Each call takes effect at one moment between
 * its start and its end. Optionally, some calls get a wrong result.
 */
import * as fc from "fast-check";
import type { RegisterOperation, RegisterResult } from "../register-check.ts";

export interface SimulatedCall {
  readonly client: number;
  readonly key: number;
  readonly kind: "read" | "write";
  /** The time since the client's last call ended. */
  readonly after: number;
  readonly lasts: number;
  /** When it takes effect: 0 at its start, 1 at its end. */
  readonly effect: number;
  /** The reply is lost. */
  readonly isLost: boolean;
  /** A read returns the value before the last write; a write is acknowledged but not stored. */
  readonly isWrong: boolean;
}

/** A call on a correct register: ten clients on three keys. */
export const workingCall: fc.Arbitrary<SimulatedCall> = fc.record({
  client: fc.nat({ max: 9 }),
  key: fc.nat({ max: 2 }),
  kind: fc.constantFrom("read", "read", "write"),
  after: fc.nat({ max: 5 }),
  lasts: fc.nat({ max: 20 }),
  effect: fc.double({ min: 0, max: 1, noNaN: true }),
  isLost: fc.integer({ min: 0, max: 20 }).map((side) => side === 0),
  isWrong: fc.constant(false),
});

/** The history is linearizable if no call is wrong, and may be if one is. Values are unique. */
export function simulate(calls: readonly SimulatedCall[]): readonly RegisterOperation[] {
  const freeAt = new Map<number, number>();
  const begun = calls.map((call, place) => {
    const startedAt = (freeAt.get(call.client) ?? 0) + call.after;
    const endedAt = startedAt + call.lasts;
    freeAt.set(call.client, endedAt);
    return { call, place, startedAt, endedAt, effectAt: startedAt + call.lasts * call.effect };
  });
  const registers = new Map<number, { now: RegisterResult; before: RegisterResult }>();
  const history: RegisterOperation[] = [];
  for (const { call, place, startedAt, endedAt } of begun.toSorted(
    (a, b) => a.effectAt - b.effectAt,
  )) {
    const { client, key, kind, isLost, isWrong } = call;
    const register = registers.get(key) ?? { now: null, before: null };
    const value = String(place);
    if (kind === "write" && !isWrong) registers.set(key, { now: value, before: register.now });
    const found = isWrong ? register.before : register.now;
    history.push({
      client: `c${client}`,
      key: `k${key}`,
      call: kind === "write" ? { kind, value } : { kind },
      startedAt,
      ended: isLost ? null : { at: endedAt, answer: kind === "write" ? null : found },
    });
  }
  return history;
}
