import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import fc from "fast-check";
import { describe, it } from "vitest";
import { useTempDir } from "../../local/testing/temp-dir.ts";
import { buildGuideForRun } from "../recommendations/guide.ts";
import { buildSummary } from "../report/summary-json.ts";
import { computeResults } from "../statistics/results.ts";
import { syntheticRun } from "../test/synthetic-run.ts";
import { fromColumns, type MeasuredRequest, toColumns } from "./requests.ts";
import { parseRun, RunFileError, readRun, writeRun } from "./store.ts";

const folder = useTempDir();

const run = syntheticRun({ patterns: ["cache-aside"], repeats: 1 });
const requests = run.sessions[0]?.loads.flatMap((load) => load.requests.durationUs) ?? [];

const request: fc.Arbitrary<MeasuredRequest> = fc.record({
  endMs: fc.nat({ max: 10_000 }),
  durationUs: fc.nat(),
  operation: fc.nat({ max: 5 }),
  status: fc.constantFrom(0, 200, 404, 503),
  error: fc.constantFrom(null, "wrong_score", "status_503"),
});

describe("the run file", () => {
  it("reads a stored run unchanged", ({ expect }) => {
    const path = join(folder, "a", "run.json");
    writeRun(path, run);
    expect(readRun(path)).toEqual(run);
    writeFileSync(path, `\uFEFF${readFileSync(path, "utf8")}`, "utf16le");
    expect(readRun(path)).toEqual(run);
  });

  it("reads a compressed run, and names a truncated one", ({ expect }) => {
    const [path, bytes] = [join(folder, "run.json.gz"), gzipSync(JSON.stringify(run))];
    writeFileSync(path, bytes);
    expect(readRun(path)).toEqual(run);
    writeFileSync(path, bytes.subarray(0, -20));
    expect(() => readRun(path)).toThrow(`${path} is not a complete gzip file.`);
  });

  it("converts requests to columns and back, in the order in which they ended", ({ expect }) => {
    fc.assert(
      fc.property(fc.array(request, { maxLength: 60 }), (requests) => {
        const ordered = requests.toSorted((a, b) => a.endMs - b.endMs);
        expect(fromColumns(toColumns(requests))).toEqual(ordered);
      }),
    );
  });

  it("needs about ten bytes per request", ({ expect }) => {
    const path = join(folder, "size.json");
    writeRun(path, run);
    expect(readFileSync(path).length).toBeLessThan(requests.length * 10 + 12_000);
  });

  it("rejects columns of different lengths", ({ expect }) => {
    const columns = toColumns([
      { endMs: 1, durationUs: 2, operation: 0, status: 200, error: null },
    ]);
    expect(() => fromColumns({ ...columns, durationUs: [] })).toThrow(RangeError);
  });

  it("rejects a file that is not a run, and explains what to use instead", ({ expect }) => {
    expect(() => parseRun("nonsense", "x.json")).toThrow(
      "x.json is not valid JSON at line 1, column 1",
    );
    expect(() => parseRun("{}", "x.json")).toThrow(RunFileError);
    expect(() => readRun(join(folder, "absent.json"))).toThrow(/There is no file/);
  });

  it("rejects an unknown version and an unknown field", ({ expect }) => {
    expect(() => parseRun(JSON.stringify({ ...run, version: 99 }), "x")).toThrow(/version/);
    expect(() => parseRun(JSON.stringify({ ...run, apiKey: "secret" }), "x")).toThrow(/apiKey/);
  });

  it("reads a run of version 1: one session of 16 callers for each load", ({ expect }) => {
    const path = join(import.meta.dirname, "test", "version-1.json");
    const old = JSON.parse(readFileSync(path, "utf8"));
    const read = readRun(path);
    expect(read.sessions.map(({ pattern, loads }) => [pattern, loads[0]?.callers])).toEqual([
      ["cache-aside", 16],
      ["leaderboard", 16],
    ]);
    expect(read.sessions[0]?.loads[0]?.requests).toEqual(old.measurements[0].requests);
    writeRun(join(folder, "converted.json"), read);
    expect(readRun(join(folder, "converted.json"))).toEqual(read);

    const { patterns, trust } = computeResults(read);
    expect(patterns[0]).toMatchObject({ response: [{ callers: 16 }], capacity: null, steady: [] });
    expect(trust).toMatchObject({
      isTrustworthy: false,
      repeats: 1,
      doubts: ["leaderboard, repeat 1: 300 of 1000 requests have a result"],
    });
    expect(read.verdict).toEqual(old.verdict);
  });

  // The fixture is an excerpt of a run that 0.4.0 wrote, and the figures are those of its own summary.
  it("reads a run of version 5 with the same results", ({ expect }) => {
    const run = readRun(join(import.meta.dirname, "test", "version-5.json.gz"));
    expect(run.version).toBe(5);
    expect(buildSummary(buildGuideForRun(run)).patterns).toMatchObject([
      {
        pattern: "coordinator-ring",
        meanMs: { value: 1.603 },
        longestOutageMs: 656,
        distance: { far: { meanMs: { value: 44.41 } }, usdPerMillion: 16.87 },
        hotKey: { perSecond: { value: 9.685 }, updates: 258, conflicts: 153 },
      },
    ]);
  });
});
