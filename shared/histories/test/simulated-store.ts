/**
 * @module
 * Random histories of one key of a key-value store with conditional writes. Each call takes effect at one moment
 * between its start and its end. Optionally, some results are wrong.
 */
import * as fc from "fast-check";
import type { Operation } from "../history.ts";
import type {
  Condition,
  KeyValueCall,
  KeyValueResult,
  RegisterRecord,
  ReportedRecord,
} from "../register-model.ts";

export interface StoreCall {
  readonly call: KeyValueCall;
  readonly startedAt: number;
  readonly lasts: number;
  /** When it takes effect: 0 at its start, 1 at its end. */
  readonly effect: number;
  readonly isLost: boolean;
  /** The result ignores the last change. */
  readonly isWrong: boolean;
  /** Which parts of the record the result reports. */
  readonly tells: { readonly value: boolean; readonly version: boolean };
}

const condition: fc.Arbitrary<Condition> = fc.oneof(
  fc.constant({ kind: "absent" } as const),
  fc.constant({ kind: "present" } as const),
  fc.record({ kind: fc.constant("version"), version: fc.constantFrom("v0", "v1", "v2") } as const),
  fc.record({ kind: fc.constant("value"), value: fc.constantFrom("a", "b") } as const),
);

const call: fc.Arbitrary<KeyValueCall> = fc.oneof(
  fc.constant({ kind: "read" } as const),
  fc.record({ kind: fc.constant("write"), value: fc.constantFrom("a", "b") } as const),
  fc.record({
    kind: fc.constant("write"),
    value: fc.constantFrom("a", "b"),
    only: condition,
  } as const),
  fc.constant({ kind: "delete" } as const),
  fc.record({ kind: fc.constant("delete"), only: condition } as const),
);

/** `span` is the latest start time. One in `wrong` calls gets a wrong result, or none if it is 0. */
export const storeCall = ({
  span,
  wrong,
}: {
  readonly span: number;
  readonly wrong: number;
}): fc.Arbitrary<StoreCall> =>
  fc.record({
    call,
    startedAt: fc.nat({ max: span }),
    lasts: fc.nat({ max: 6 }),
    effect: fc.constantFrom(0, 0.3, 0.6, 1),
    isLost: oneIn(8),
    isWrong: wrong === 0 ? fc.constant(false) : oneIn(wrong),
    tells: fc.record({ value: oneIn(2), version: oneIn(2) }),
  });

const oneIn = (sides: number): fc.Arbitrary<boolean> =>
  fc.integer({ min: 1, max: sides }).map((side) => side === 1);

/** Linearizable if no call is wrong. Versions count the writes; values may repeat. */
export function simulateStore(
  calls: readonly StoreCall[],
): readonly Operation<KeyValueCall, KeyValueResult>[] {
  let now: RegisterRecord = null;
  let before: RegisterRecord = null;
  let writes = 0;
  return calls
    .toSorted((a, b) => a.startedAt + a.lasts * a.effect - (b.startedAt + b.lasts * b.effect))
    .map(({ call, startedAt, lasts, isLost, isWrong, tells }, place) => {
      const found = isWrong ? before : now;
      const shown = shownPart(found, tells);
      let answer: KeyValueResult;
      if (call.kind === "read") answer = { kind: "found", record: shown };
      else if (!holds(call.only, found)) answer = { kind: "refused", record: shown };
      else {
        before = now;
        now = call.kind === "delete" ? null : { value: call.value, version: `v${writes}` };
        const told = tells.version && now !== null ? { version: `v${writes}` } : {};
        if (now !== null) writes += 1;
        answer = { kind: "done", ...told, ...(tells.value ? { created: found === null } : {}) };
      }
      const ended = isLost ? null : { at: startedAt + lasts, answer };
      return { client: `c${place}`, key: "k", call, startedAt, ended };
    });
}

function shownPart(
  found: RegisterRecord,
  { value, version }: StoreCall["tells"],
): ReportedRecord | null {
  if (found === null) return null;
  return {
    ...(value ? { value: found.value } : {}),
    ...(version && found.version !== undefined ? { version: found.version } : {}),
  };
}

function holds(only: Condition | undefined, found: RegisterRecord): boolean {
  if (only === undefined) return true;
  if (only.kind === "absent") return found === null;
  if (only.kind === "present") return found !== null;
  return only.kind === "version" ? found?.version === only.version : found?.value === only.value;
}
