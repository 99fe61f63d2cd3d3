import { describe, it } from "vitest";
import type { StackFile } from "../../local/stack/stack-file.ts";
import type { CallOutcome } from "./clients/http-mapping.ts";
import { FaultLog } from "./faults/fault-log.ts";
import { buildReport, progressText, reportText, violationPage } from "./report.ts";
import type { TortureRun } from "./run-torture.ts";
import { Tally } from "./run-totals.ts";

function runOf(
  fill: (tally: Tally) => void,
  signal = new AbortController().signal,
  isMended = true,
): TortureRun {
  let now = 0;
  const tally = new Tally(0);
  const faults = new FaultLog(tally.availability, () => now);
  const write = (startedAt: number, meaning: CallOutcome) =>
    tally.settled({
      key: { name: "k", use: "plain" },
      call: { kind: "write", value: "a" },
      startedAt,
      endedAt: startedAt + 5,
      meaning,
    });
  write(10, { kind: "answered", answer: { kind: "done", version: "v" } });
  now = 3_000;
  const fault = { kind: "down", target: "node-2", round: 1, lastsMs: 4_000 } as const;
  faults.began(fault);
  write(4_000, { kind: "not applied", code: "no_leader" });
  fill(tally);
  now = 7_000;
  faults.ended(fault);
  now = 7_400;
  if (isMended) faults.mended();
  else faults.gaveUp();
  write(7_005, { kind: "answered", answer: { kind: "done", version: "w" } });
  faults.close();
  const settings = {
    pattern: "coordinator-ring",
    seed: 5,
    clients: 12,
    durationMs: 60_000,
    isolates: 2,
    clockSkewMs: 0,
    targets: ["node-1", "node-2"],
    kinds: ["down"] as const,
    atOnce: 1,
    isRelentless: false,
    quietMs: 1_000,
    lastsMs: 4_000,
    stack: () => null as unknown as StackFile,
    signal,
  };
  return { settings, durationMs: 60_400, tally, faults };
}

describe("the report of a run", () => {
  it("shows how long writes had to wait after each fault, and how to reproduce the faults", ({
    expect,
  }) => {
    const run = runOf((tally) => tally.judged({ kind: "right" }, 40));
    const text = reportText(buildReport(run));
    expect(text).toContain("coordinator-ring: kept its promise through 1 faults in 60 s");
    expect(text).toMatch(/ 2 {2}write done\n/);
    expect(text).toMatch(/ 1 {2}write not applied: no_leader\n/);
    expect(text).toMatch(
      /0:03 +7\.0 s +5 ms +400 ms {2}node-2: killed, restarts later .* \(4\.0 s\)/,
    );
    expect(text).toMatch(
      /Run the same faults again: npm run torture -- --pattern coordinator-ring --seconds 60 --seed 5 .*--faults down --nodes node-1,node-2 --at-once 1 --lasts 4000 --quiet 1000 --isolates 2 --clock-skew 0$/,
    );
    expect(progressText(run)).toMatch(/^1:00 .* 40 checked {2}no fault$/);
  });

  it("contains only what was measured for locks", ({ expect }) => {
    const { settings, ...run } = runOf(() => undefined);
    const tally = new Tally(0);
    const faults = new FaultLog(tally.availability, () => 9_000);
    const lease = { key: null, startedAt: 10, endedAt: 30, isAcknowledged: true };
    tally.availability.settled(lease);
    faults.close();
    const ofLocks = { ...settings, pattern: "distributed-lock" };
    const text = reportText(buildReport({ ...run, tally, faults, settings: ofLocks }));
    expect(text).toContain("calls on 0 locks; 0 locks acquired once more at the end\n");
    expect(text).toContain("  longest time without a lease   9.0 s\n");
  });

  it("shows the conflicting calls", ({ expect }) => {
    const run = runOf((tally) =>
      tally.judged(
        {
          kind: "violation",
          key: "k",
          reason: "why",
          history: [],
          operations: [
            {
              client: "client 1",
              key: "k",
              startedAt: 1,
              call: { kind: "write", value: "a", only: { kind: "absent" } },
              ended: { at: 2, answer: { kind: "done", version: "v" } },
            },
            { client: "client 2", key: "k", startedAt: 3, call: { kind: "delete" }, ended: null },
          ],
        },
        2,
      ),
    );
    const report = buildReport(run);
    const [violation] = report.violations;
    expect(violation && violationPage(violation)).toContain("write &quot;a&quot; if absent");
    const text = reportText(report);
    expect(text).toContain("PROMISE BROKEN: keys with contradictory responses: 1");
    expect(text).toContain("key k: why\n");
    expect(text).toContain(
      '1.00 ms to      2.00 ms  client 1   write "a" if absent: done, version v',
    );
    expect(text).toContain("3.00 ms to            ?  client 2   delete: outcome unknown");
  });

  it.for<[string, (tally: Tally) => void]>([
    ["keys that could not be checked: 1", (tally) => tally.judged({ kind: "undecided" }, 1)],
    ["keys that could not be checked: 1", (tally) => tally.readBack({ kind: "undecided" })],
    ["responses that violate the contract: 1", (tally) => tally.breach("x")],
    [
      "keys that could not be read after the last fault: 1",
      (tally) => {
        tally.keysUnread += 1;
      },
    ],
  ])("does not count as a pass with %s", ([failure, fill], { expect }) => {
    expect(buildReport(runOf(fill)).failures).toEqual([failure]);
  });

  it("does not count as a pass if the pattern did not recover from a fault", ({ expect }) => {
    const run = runOf(() => undefined, new AbortController().signal, false);
    expect(buildReport(run).failures).toEqual([
      "the pattern did not recover from the last fault in time",
    ]);
  });

  it("does not count as a pass if no write was acknowledged", ({ expect }) => {
    const run = runOf(() => undefined);
    const tally = new Tally(0);
    tally.judged({ kind: "right" }, 40);
    expect(buildReport({ ...run, tally }).failures).toEqual(["no write or lock request succeeded"]);
  });

  it("does not count as a pass if it was too short for a fault", ({ expect }) => {
    const run = runOf(() => undefined);
    const faults = new FaultLog(run.tally.availability, () => 0);
    expect(buildReport({ ...run, faults }).failures).toEqual([
      "the run ended before its first fault",
    ]);
  });

  it("does not count as a pass if it was stopped", ({ expect }) => {
    expect(buildReport(runOf(() => undefined, AbortSignal.abort())).failures).toEqual([
      "the run was stopped",
    ]);
  });
});
