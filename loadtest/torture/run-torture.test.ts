import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { afterAll, beforeAll, describe, it } from "vitest";
import { prepareDataDir } from "../../local/testing/processes/prepared-data.ts";
import { callControl } from "../../local/testing/processes/stack-calls.ts";
import {
  freeBases,
  type StartedStack,
  startStack,
} from "../../local/testing/processes/started-stack.ts";
import { useTempDir } from "../../local/testing/temp-dir.ts";
import { FAULT_KINDS, type FaultKind, losesData } from "./faults/schedule.ts";
import { buildReport } from "./report.ts";
import { runTorture, type TortureSettings } from "./run-torture.ts";
import { getProfile } from "./testable-patterns.ts";

const dataDir = useTempDir();
const program = join(import.meta.dirname, "test", "one-node-stack.ts");
let own: StartedStack;

beforeAll(async () => {
  await prepareDataDir(dataDir, "functions/http/key-value/test/one-node/index.ts");
  own = await startStack({ bases: await freeBases(), dataDir, program });
});

afterAll(() => own.stop());

const run = async (settings: Partial<TortureSettings> & { readonly pattern: string }) =>
  buildReport(
    await runTorture({
      seed: 1,
      clients: 6,
      isolates: 2,
      clockSkewMs: 0,
      durationMs: 10_000,
      targets: ["node-1"],
      kinds: [],
      atOnce: 1,
      isRelentless: false,
      quietMs: 400,
      lastsMs: 600,
      stack: () => own.stack,
      signal: new AbortController().signal,
      ...settings,
    }),
  );

describe.concurrent("a run against a real stack", () => {
  it("passes a correct register whose node fails without losing data", async ({ expect }) => {
    const kinds = FAULT_KINDS.filter(
      (kind) => !losesData(kind) && kind !== "worker" && kind !== "hang",
    );
    const report = await run({ pattern: "one-node", kinds, durationMs: 12_000 });
    expect(report.failures).toEqual([]);
    expect(new Set(report.faults.map(({ kind }) => kind)).size).toBeGreaterThan(5);
    expect(report.keys.readBack).toBe(report.keys.judged);
    expect(report.longestWithoutWriteMs.anyKey).toBeGreaterThan(300);
  });

  it("finds a pattern that acknowledges before it writes", async ({ expect }) => {
    const { violations } = await run({ pattern: "hasty", durationMs: 3_000 });
    expect(violations.length).toBeGreaterThan(0);
  });

  it("finds a pattern that reads from a lagging replica", async ({ expect }) => {
    const lag = { target: "shard-1-replica-1", kind: "lag", delayMs: 300 };
    expect((await callControl(own.stack, "POST", "/faults", lag)).status).toBe(201);
    const { violations } = await run({ pattern: "lagging", durationMs: 3_000 });
    expect(violations.length).toBeGreaterThan(0);
  });

  it("finds a pattern that reports writes with lost responses as not applied", async ({
    expect,
  }) => {
    const { violations } = await run({
      pattern: "denying",
      targets: ["node-3"],
      kinds: ["lose-replies"],
      lastsMs: 3_000,
      durationMs: 4_000,
    });
    expect(violations.length).toBeGreaterThan(0);
  });
});

/** Faults of one node that do not delete its data. */
const LOSSLESS: readonly FaultKind[] = [
  "cut",
  "half-cut",
  "silent",
  "lose-replies",
  "pause",
  "twice",
];

const PATTERNS: readonly (readonly [pattern: string, kinds: readonly FaultKind[]])[] = [
  ["sharding-replica", ["join", "leave", "undo", ...LOSSLESS]],
  ["coordinator-ring", ["down", ...LOSSLESS]],
  ["quorum-consistency", ["down", ...LOSSLESS]],
  ["distributed-lock", ["down", ...LOSSLESS]],
];
/** The first pattern has dedicated databases, and the others share theirs. */
const AT_ONCE = ["sharding-replica", "coordinator-ring"];

describe("a run", () => {
  for (const [pattern, kinds] of PATTERNS) {
    const test = AT_ONCE.includes(pattern) ? it.concurrent : it;
    test(`passes ${pattern} while its nodes fail`, async ({ expect }) => {
      const { targets } = getProfile(pattern);
      const report = await run({
        pattern,
        kinds,
        targets,
        isRelentless: true,
        durationMs: 7_000,
        lastsMs: 1_200,
      });
      expect(report.failures).toEqual([]);
      expect(report.faults.length).toBeGreaterThan(1);
    });
  }

  it("passes a correct register while the Worker is killed", async ({ expect }) => {
    const report = await run({ pattern: "one-node", kinds: ["worker"], durationMs: 3_000 });
    expect(report.failures).toEqual([]);
    expect(report.faults.length).toBeGreaterThan(0);
  });

  it.for([
    ["empty", 600],
    // Each stage of a move restarts the Worker, which must have time to acknowledge writes before the next one.
    ["move", 20_000],
  ] as const)("finds the writes that the fault %s loses", async ([kind, lastsMs], { expect }) => {
    // The run ends at its first violation.
    const { violations, lost } = await run({
      pattern: "one-node",
      kinds: [kind],
      lastsMs,
      durationMs: 30_000,
    });
    expect(violations.length + lost.length).toBeGreaterThan(0);
  });

  it("clears its fault when it is stopped, and does not count as a pass", async ({ expect }) => {
    const command = spawn(process.execPath, [
      join(import.meta.dirname, "..", "torture.ts"),
      "--data",
      dataDir,
      "--pattern",
      "one-node",
      "--faults",
      "down",
      "--nodes",
      "node-1",
      "--lasts",
      "60000",
      "--quiet",
      "100",
      "--minutes",
      "5",
    ]);
    let output = "";
    command.stdout.on("data", (chunk: Buffer) => {
      output += chunk.toString();
    });
    const stateOf = async () =>
      (await callControl(own.stack, "GET", "/processes/node-1")).body["state"];
    await expect.poll(stateOf, { timeout: 20_000 }).toBe("held");
    command.kill("SIGINT");
    expect(await once(command, "exit")).toEqual([1, null]);
    expect(output).toContain("one-node: NOT PROVED: the run was stopped");
    expect(await stateOf()).toBe("up");
  });
});
