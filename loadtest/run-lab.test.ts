import { execFile } from "node:child_process";
import { chmodSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { afterAll, assert, describe, it, onTestFinished, vi } from "vitest";
import { ROOT, TOOLS_DIR } from "../local/command-support/install-location.ts";
import { freeBases } from "../local/testing/processes/started-stack.ts";
import type { LabOptions } from "./plan/options.ts";
import type { JourneyMeta } from "./protocol/journey-meta.ts";
import { Journal } from "./run-file/journal.ts";
import { RUN_FILE, writeRun } from "./run-file/store.ts";
import { runLab } from "./run-lab.ts";
import { currentCommit } from "./runner/machine-info.ts";
import { computeResults } from "./statistics/results.ts";
import { startCountingServer } from "./test/counting-server.ts";
import { syntheticRun } from "./test/synthetic-run.ts";

const META: JourneyMeta = {
  pattern: "quorum-consistency",
  workload: "w",
  verifies: "v",
  consistency: "linearizable",
  judgedBy: "tokens",
  operations: [{ id: "a", label: "A", kind: "read", share: 1, storeCommands: 1 }],
  evidence: [],
  overheadRequests: 0,
  overheadCommands: 0,
};

const folder = mkdtempSync(join(tmpdir(), "kv-run-lab-"));
const fakeK6 = fileURLToPath(new URL("./test/fake-k6.ts", import.meta.url));
writeFileSync(join(folder, "k6"), `#!/bin/sh\nexec "${process.execPath}" "${fakeK6}" "$@"\n`);
chmodSync(join(folder, "k6"), 0o755);
// The real `sync` would wait for everything that other tests have written.
writeFileSync(join(folder, "sync"), "#!/bin/sh\n", { mode: 0o755 });
const server = await startCountingServer();
afterAll(() => {
  server.close();
  rmSync(folder, { recursive: true });
});

const options = {
  isQuick: false,
  tiers: ["light" as const],
  scenarios: [],
  patterns: null,
  seed: 1,
  vus: 2,
  generator: null,
  compare: null,
  resume: null,
  repeats: 1,
  limit: { quantile: 0.99, ms: 50 },
  isLimitGiven: false,
  failOnWorse: false,
  yes: false,
  list: false,
  target: server.url,
  key: "k",
  data: folder,
  out: join(folder, "results"),
};

describe("a run whose registers are not linearizable", () => {
  it("stores a timeline of the violation with its results, and names the file", async ({
    expect,
  }) => {
    vi.stubEnv("PATH", `${folder}${delimiter}${process.env["PATH"]}`);
    vi.stubEnv("FAKE_K6", "goes-back");
    const printed: string[] = [];
    const result = await runLab(
      options,
      (line) => printed.push(line),
      new AbortController().signal,
      async () => [{ path: "journey.ts", meta: META }],
    );
    const file = "history-quorum-consistency-1.html";
    expect(printed.join("\n")).toMatch(
      /check failed: all requests together are linearizable .*; see the timeline history-/,
    );
    expect(result?.run.verdict.valid).toBe(false);
    const page = readFileSync(join(result?.folder ?? "", file), "utf8");
    expect(page).toContain("these results contradict each other");
    expect(page).toContain("request 0");
  });
});

describe("a local run of several patterns", () => {
  it("holds an overload on each, and ends with turns at its best level", async ({ expect }) => {
    vi.stubEnv("PATH", `${folder}${delimiter}${process.env["PATH"]}`);
    vi.stubEnv("FAKE_K6", "");
    const journeys = (["quorum-consistency", "leaderboard"] as const).map((pattern) => ({
      path: "journey.ts",
      meta: { ...META, pattern },
    }));
    const { signal } = new AbortController();
    const result = await runLab(
      options,
      () => {},
      signal,
      async () => journeys,
    );
    assert(result);
    const { patterns, peakRatios } = computeResults(result.run);
    expect(peakRatios).toHaveLength(1);
    const measured = { overload: { callers: 2 }, capacity: { callers: 2 } };
    expect(patterns).toMatchObject([measured, measured]);
  });
});

const runWith = (changes: Partial<LabOptions>, printed: string[] = []) =>
  runLab(
    { ...options, ...changes },
    (line) => printed.push(line),
    new AbortController().signal,
    async () => [{ path: "journey.ts", meta: META }],
  );

/** Stores a finished run whose code hash differs from the current one, and returns the path of its file. */
function storedRun(id: string, doubts: string[]): string {
  const run = syntheticRun({ patterns: ["quorum-consistency"], repeats: 1, plannedMs: 50 });
  const { tiers, repeats, vus, isLimitGiven, failOnWorse, target } = options;
  const given = { tiers, repeats, vus, isLimitGiven, failOnWorse, target };
  const settings = { ...given, isCompared: false, codeSha256: "other" };
  const fingerprint = { ...run.fingerprint, commit: currentCommit() };
  const path = join(options.out, id, RUN_FILE);
  const step = { step: 0, name: "the only session", isSdk: false };
  const empty = { ...run, id, settings, fingerprint, sessions: [] };
  const journal = new Journal(empty, [step], fingerprint, (saved) => writeRun(path, saved));
  for (const session of run.sessions) journal.keep(step, { ...session, doubts });
  journal.end("finished");
  return path;
}

describe("--resume", () => {
  const resume = (path: string) => runWith({ resume: path });

  it("only writes the report of a complete run, even if the code has changed", async ({
    expect,
  }) => {
    const path = storedRun("complete", []);
    const before = readFileSync(path, "utf8");
    await resume("complete");
    expect(readFileSync(path, "utf8")).toBe(before);
    expect(readFileSync(join(dirname(path), "summary.md"), "utf8")).not.toContain("resumed");
  });

  it("leaves a run unchanged if the code has changed", async ({ expect }) => {
    vi.stubEnv("PATH", `${folder}${delimiter}${process.env["PATH"]}`);
    onTestFinished(() => void vi.unstubAllEnvs());
    const path = storedRun("disturbed", ["other programs used 30% of the CPU"]);
    const before = readFileSync(path, "utf8");
    await expect(resume(path)).rejects.toThrow("it was measured with different source files");
    expect(readFileSync(path, "utf8")).toBe(before);
  });

  it.for([
    ["missing", 'there is no run "missing"'],
    [join(import.meta.dirname, "tsconfig.json"), "needs a run in its own folder"],
  ] as const)("rejects a path that is not a run (%#)", async ([path, message], { expect }) => {
    await expect(resume(path)).rejects.toThrow(message);
  });
});

// A k6 that was built earlier would be found, and nothing would be left to build.
describe.skipIf(existsSync(join(TOOLS_DIR, "k6")))("without k6, but with Go", () => {
  /** Hides any real k6 and Go. Returns a function that tells whether the stand-in for Go was asked to build. */
  function hideK6(): () => boolean {
    const bin = mkdtempSync(join(folder, "bin-"));
    const go = `[ "$1" = version ] && echo go version go1.25 && exit\ntouch "${bin}/asked"\nexit 1`;
    for (const [name, script] of Object.entries({ go, k6: "exit 1", sync: "" }))
      writeFileSync(join(bin, name), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
    vi.stubEnv("PATH", `${bin}${delimiter}${process.env["PATH"]}`);
    onTestFinished(() => void vi.unstubAllEnvs());
    return () => existsSync(join(bin, "asked"));
  }

  it("the lab uses the built-in generator, says so, and builds nothing", async ({ expect }) => {
    const wasBuilt = hideK6();
    const printed: string[] = [];
    const result = await runWith({}, printed);
    expect(printed.join("\n")).toContain("Using the built-in load generator, because k6");
    expect([result?.run.generator, wasBuilt()]).toEqual(["built-in", false]);
    expect(result?.run.fingerprint.versions).not.toHaveProperty("k6");
  });

  it.for([
    ["--generator k6", () => ({ generator: "k6" }) as const],
    ["--compare with a run of k6", () => ({ compare: storedRun("baseline", []) })],
    ["--resume with a run of k6", () => ({ resume: storedRun("unfinished", ["a doubt"]) })],
  ] as const)("%s builds k6", async ([, getChanges], { expect }) => {
    const wasBuilt = hideK6();
    await expect(runWith(getChanges())).rejects.toThrow(/"go install .*" failed/);
    expect(wasBuilt()).toBe(true);
  });

  it("doctor --install builds k6", async ({ expect }) => {
    const wasBuilt = hideK6();
    const { port, redisPort } = await freeBases();
    const args = [
      "--install",
      "--data",
      folder,
      "--port",
      `${port}`,
      "--redis-port",
      `${redisPort}`,
    ];
    await new Promise((resolve) =>
      execFile(process.execPath, [join(ROOT, "local/cli/doctor/main.ts"), ...args], resolve),
    );
    expect(wasBuilt()).toBe(true);
  });
});

describe("with k6 installed", () => {
  it("k6 is the default, unless the baseline is a run of the built-in generator", async ({
    expect,
  }) => {
    vi.stubEnv("PATH", `${folder}${delimiter}${process.env["PATH"]}`);
    vi.stubEnv("FAKE_K6", "fails");
    onTestFinished(() => void vi.unstubAllEnvs());
    const compare = join(folder, "built-in.json");
    writeRun(compare, {
      ...syntheticRun({ repeats: 1, plannedMs: 50, patterns: ["leaderboard"] }),
      generator: "built-in",
    });
    expect((await runWith({}))?.run.generator).toBe("k6");
    expect((await runWith({ compare }))?.run.generator).toBe("built-in");
    await expect(runWith({ compare, generator: "k6" })).rejects.toThrow(
      "runs of different generators are not compared",
    );
  });
});

describe("invalid target arguments", () => {
  it.for([
    [{ target: "no-url" }, /--target must be a URL/],
    [{ key: null }, /--target needs --key/],
    [{ target: null }, /--key needs --target/],
  ] as const)("are reported before k6 is looked for: %j", async ([change, message], { expect }) => {
    const marker = join(folder, "asked");
    const bin = mkdtempSync(join(folder, "bin-"));
    writeFileSync(join(bin, "k6"), `#!/bin/sh\ntouch "${marker}"\necho k6 v1.8.1\n`);
    chmodSync(join(bin, "k6"), 0o755);
    vi.stubEnv("PATH", `${bin}${delimiter}${process.env["PATH"]}`);
    onTestFinished(() => void vi.unstubAllEnvs());
    const run = runLab(
      { ...options, ...change },
      () => {},
      new AbortController().signal,
      async () => [{ path: "journey.ts", meta: META }],
    );
    await expect(run).rejects.toThrow(message);
    expect(existsSync(marker)).toBe(false);
  });
});
