import * as fc from "fast-check";
import { describe, it } from "vitest";
import type { Observation, ObservedInterval } from "../protocol/k6-output.ts";
import { checkRegisters } from "./register-history.ts";

const seen = (
  kind: Observation["kind"],
  token: number,
  startMs: number,
  endMs: number,
  request?: number,
): ObservedInterval => ({
  startMs,
  endMs,
  history: [{ kind, key: "k", version: 0, token }],
  ...(request === undefined ? {} : { request }),
});

const violations = (history: readonly ObservedInterval[], areWritesComplete = true) =>
  checkRegisters(history, areWritesComplete)?.finding.violations;

const setup = seen("write", 1, 0, 0);

describe("linearizability of registers", () => {
  it("is violated by a read that returns an older value than an earlier read", ({ expect }) => {
    const history = [setup, seen("write", 2, 2, 20, 5), seen("read", 2, 5, 6, 6)];
    expect(violations(history)).toEqual([]);
    const judged = checkRegisters([...history, seen("read", 1, 8, 9, 7)], true);
    expect(judged?.finding.violations).toEqual([
      `key k: "1" came back after "2" had replaced it: setup's write of "1" ended before request 6's read of "2" began, and request 6's read of "2" ended before request 7's read of "1" began`,
    ]);
    expect(judged?.page).toContain("request 7");
  });

  it("is violated by a written key that is found empty, but not before its first write", ({
    expect,
  }) => {
    const [empty, write] = [seen("read", 0, 1, 2, 1), seen("write", 4, 3, 4, 2)];
    expect(violations([empty, write])).toEqual([]);
    expect(violations([empty, write, seen("read", 0, 5, 6, 3)])).toEqual([
      `key k: request 3 found nothing, although request 2's write of "4" had ended before that read began`,
    ]);
  });

  it("counts an unknown token as written by a failed request, if any request failed", ({
    expect,
  }) => {
    const history = [setup, seen("read", 9, 3, 4, 1)];
    expect(violations(history)).toEqual([
      `key k: request 1's read of "9": nobody has written this value`,
    ]);
    expect(violations(history, false)).toEqual([]);
    expect(violations([...history, seen("read", 1, 6, 7, 2)], false)).toHaveLength(1);
  });

  it("checks nothing if a journey records no history", ({ expect }) => {
    expect(checkRegisters([{ startMs: 0, endMs: 1, history: [] }], true)).toBeNull();
  });

  it("reports no violation caused only by rounding to milliseconds", async ({ expect }) => {
    const request = fc.record({
      isWrite: fc.boolean(),
      key: fc.constantFrom("a", "b"),
      startMs: fc.double({ min: 0, max: 20, noNaN: true }),
      lastsMs: fc.double({ min: 0, max: 3, noNaN: true }),
      effect: fc.double({ min: 0, max: 1, noNaN: true }),
    });
    await fc.assert(
      fc.property(fc.array(request, { maxLength: 60 }), (requests) => {
        const holds = new Map<string, number>();
        const history = requests
          .toSorted((a, b) => a.startMs + a.lastsMs * a.effect - b.startMs - b.lastsMs * b.effect)
          .map(({ isWrite, key, startMs, lastsMs }, place): ObservedInterval => {
            if (isWrite) holds.set(key, place + 1);
            const kind = isWrite ? "write" : "read";
            return {
              startMs: Math.floor(startMs),
              endMs: Math.floor(startMs + lastsMs),
              history: [{ kind, key, version: 0, token: holds.get(key) ?? 0 }],
              request: place,
            };
          });
        expect(violations(history) ?? []).toEqual([]);
      }),
      { numRuns: 1_000 },
    );
  });
});
