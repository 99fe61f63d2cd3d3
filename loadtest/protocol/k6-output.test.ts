import * as fc from "fast-check";
import { describe, it } from "vitest";
import {
  countsLine,
  type Finding,
  findingLine,
  type Observation,
  obtainedLine,
  parseOutput,
  type RequestRecord,
  requestLine,
  unmeasuredHistoryLine,
} from "./k6-output.ts";

const observation: fc.Arbitrary<Observation> = fc.record({
  kind: fc.constantFrom("read", "write"),
  key: fc.stringMatching(/^[a-z0-9-]{1,20}$/),
  version: fc.maxSafeNat(),
  token: fc.nat(),
});

const record: fc.Arbitrary<RequestRecord> = fc.record({
  index: fc.nat(),
  startMs: fc.nat(),
  elapsedMs: fc.nat(),
  durationUs: fc.nat(),
  operation: fc.nat({ max: 9 }),
  status: fc.constantFrom(0, 200, 503),
  error: fc.option(fc.stringMatching(/^[a-z0-9_]{1,30}$/), { nil: null }),
  trips: fc.integer({ min: -1, max: 9 }),
  objectTrips: fc.nat({ max: 9 }),
  storeRequests: fc.integer({ min: -1, max: 9 }),
  history: fc.array(observation, { maxLength: 12 }),
});

describe("k6 output lines", () => {
  it("round-trips every request", async ({ expect }) => {
    await fc.assert(
      fc.property(record, (written) => {
        expect(parseOutput(requestLine(written)).records).toEqual([written]);
      }),
    );
  });

  it("round-trips findings, unmeasured reads and writes, and the values from the setup", ({
    expect,
  }) => {
    const finding: Finding = { name: "a, b; c", checked: 3, violations: ["x|y\nz"] };
    const history: Observation[] = [{ kind: "write", key: "k", version: 3, token: 4 }];
    const obtained = ["a=b,c", ""];
    const lines = [
      findingLine(finding),
      unmeasuredHistoryLine(12, history),
      unmeasuredHistoryLine(13, []),
    ];
    expect(
      parseOutput([...lines, countsLine({ tables: 3 }), obtainedLine(obtained)].join("\n")),
    ).toEqual({
      records: [],
      timeouts: 0,
      refusal: null,
      exceptions: [],
      findings: [finding],
      counts: { tables: 3 },
      obtained,
      notes: [],
      asides: [
        { startMs: 12, endMs: 12, history },
        { startMs: 13, endMs: 13, history: [] },
      ],
    });
  });

  it("keeps lines of other programs as notes", ({ expect }) => {
    const notes = ["request 4: wrong", "r,1,2", "f,{", 'level=warning msg="x"'];
    expect(parseOutput(`${notes.join("\n")}\n`)).toEqual({ ...parseOutput(""), notes });
  });
});
