import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { chmodSync, existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, describe, it } from "vitest";
import { useTempDir } from "../local/testing/temp-dir.ts";
import { RUN_FILE, readRun } from "./run-file/store.ts";
import { computeResults } from "./statistics/results.ts";
import { startCountingServer } from "./test/counting-server.ts";

const HERE = import.meta.dirname;
const FAKE_K6 = fileURLToPath(new URL("./test/fake-k6.ts", import.meta.url));
/** The target of every run. The lab only checks that it responds, and the fake k6 sends no requests. */
const server = await startCountingServer();
const TARGET = ["--target", server.url, "--key", "k"];
const SMALL = ["--vus", "2", "--repeats", "1", ...TARGET];

const folder = useTempDir();
const pidFile = join(folder, "pid");
beforeAll(() => {
  const k6 = join(folder, "k6");
  writeFileSync(k6, `#!/bin/sh\nexec "${process.execPath}" "${FAKE_K6}" "$@"\n`);
  chmodSync(k6, 0o755);
  // Stub out `sync`, which the lab calls before each session. It would wait for everything that other tests have
  // written.
  writeFileSync(join(folder, "sync"), "#!/bin/sh\n", { mode: 0o755 });
});
afterAll(() => void server.close());

const environment = (fakeK6: string) => ({
  ...process.env,
  PATH: `${folder}${delimiter}${process.env["PATH"]}`,
  FAKE_K6: fakeK6,
  FAKE_K6_PID: pidFile,
});

interface ProcessResult {
  readonly code: number | null;
  readonly output: string;
  readonly complained: string;
}

function start(program: "lab.ts" | "bench.ts", args: readonly string[], fakeK6 = "") {
  const child = spawn(process.execPath, [join(HERE, program), ...args], {
    env: environment(fakeK6),
    stdio: ["ignore", "pipe", "pipe"],
  });
  return { child, ended: outcome(child) };
}

async function outcome(child: ChildProcess): Promise<ProcessResult> {
  let [stdout, stderr] = ["", ""];
  child.stdout?.on("data", (chunk: Buffer) => {
    stdout += chunk.toString();
  });
  child.stderr?.on("data", (chunk: Buffer) => {
    stderr += chunk.toString();
  });
  const [code] = await once(child, "close");
  return { code, output: stdout, complained: stderr };
}

/** Reads the only run in the folder `out`. */
const runIn = (out: string) => readRun(join(out, readdirSync(out)[0] ?? "", RUN_FILE));

const isAlive = (pid: number): boolean => {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
};

describe("the lab's exit code", () => {
  it("is 1 for a run with wrong responses, which is still stored", async ({ expect }) => {
    const out = join(folder, "wrong");
    const args = ["--pattern", "leaderboard", "--out", out, ...SMALL];
    const { code, output: stdout } = await start("lab.ts", args, "wrong").ended;
    expect(code).toBe(1);
    expect(stdout).toMatch(/errors and wrong responses: \d+ of [\d,]+ \(wrong_score\)/);
    expect(runIn(out).verdict.valid).toBe(false);
  });

  it("is 1 if a linearizable pattern returns an older version than an earlier read did", async ({
    expect,
  }) => {
    const args = ["--pattern", "leaderboard", "--out", join(folder, "back"), ...SMALL];
    const { code, output: stdout } = await start("lab.ts", args, "goes-back").ended;
    expect(code).toBe(1);
    expect(stdout).toMatch(
      /check failed: .* \(key k: a read returned version 1 after version 2 had been read or acknowledged\)/,
    );
  });

  it("is 1 if the load did not exercise what defines the pattern", async ({ expect }) => {
    const out = join(folder, "no-ranks");
    const { code } = await start(
      "lab.ts",
      ["--pattern", "leaderboard", "--out", out, ...SMALL],
      "no-ranks",
    ).ended;
    expect(code).toBe(1);
    const { verdict, sessions } = runIn(out);
    expect(verdict.reasons.filter((reason) => reason.includes("did not exercise"))).toEqual([
      "leaderboard: the load did not exercise the pattern: there were no reads of a member's rank",
    ]);
    expect(sessions[0]?.evidence?.map(({ count }) => count > 0)).toEqual([true, false]);
  });

  it("is 2 for a run against a deployment without --yes, and nothing is sent", async ({
    expect,
  }) => {
    // Counts as a deployment, because only `localhost` itself is the local machine.
    const deployment = `http://kv.localhost:${server.port}`;
    const args = ["--pattern", "leaderboard", "--target", deployment, "--key", "k"];
    const before = server.requests();
    const { code, output: stdout } = await start("lab.ts", args).ended;
    expect(code).toBe(2);
    expect(stdout).toMatch(/at most about [\d,]+ requests to kv\.localhost/);
    expect(stdout).toContain("Add --yes");
    expect(server.requests()).toBe(before);
  });

  it("is 2 for invalid arguments to lab or bench, with a message and no stack trace", async ({
    expect,
  }) => {
    for (const [program, args] of [
      ["lab.ts", ["--pattern", "leaderbord"]],
      ["bench.ts", ["--steady", "--only", "leaderbord"]],
      ["bench.ts", ["--only", "leaderbord-top"]],
      ["bench.ts", ["--pairs", "1"]],
    ] as const) {
      const { code, complained: stderr } = await start(program, args).ended;
      expect(code).toBe(2);
      expect(stderr).not.toMatch(/\n\s+at /);
      expect(stderr).toMatch(/leaderboard|at least 4/);
    }
  });
});

describe("--quick", () => {
  const quick = (name: string, fakeK6 = "") => {
    const args = ["--quick", "--pattern", "leaderboard", "--out", join(folder, name), ...TARGET];
    return start("lab.ts", args, fakeK6).ended;
  };

  it("ends with a ranking and a report, and claims no throughput", async ({ expect }) => {
    const { code, output: stdout } = await quick("quick");
    expect(stdout).toMatch(/^leaderboard +1 +baseline .*To add peak throughput.*report\.html/ms);
    expect(code).toBe(0);
    const { patterns, run } = computeResults(runIn(join(folder, "quick")));
    expect([run.sessions.length, patterns[0]?.capacity]).toEqual([1, null]);
  });

  it("exits with 1 after a wrong response", async ({ expect }) => {
    const { code, output: stdout } = await quick("quick-wrong", "wrong");
    expect(stdout).toContain("1 pattern FAILED");
    expect(code).toBe(1);
  });

  it.for(["throws", "quits"])("prints the cause if an iteration %s", async (how, { expect }) => {
    const { code, output: stdout } = await quick(`quick-${how}`, how);
    expect(stdout).toContain("TypeError: held is undefined");
    expect(code).toBe(1);
  });
});

describe("a long series of two patterns", () => {
  it("is interleaved with each other and with the reference", async ({ expect }) => {
    const out = join(folder, "interleaved");
    const args = ["--pattern", "leaderboard,quorum-consistency", "--tier", "medium", "--out", out];
    await start("lab.ts", ["--quick", ...args, ...TARGET]).ended;
    const { patterns, ratios, run } = computeResults(runIn(out));
    const sliced = run.sessions.flatMap(({ loads }) => loads.flatMap(({ slices }) => slices ?? []));
    expect(sliced.map(({ group }) => group)).toEqual(
      Array(2).fill("response times, repeat 1, attempt 1"),
    );
    for (const { requests, referenceUs } of sliced) {
      expect(requests.reduce((sum, count) => sum + count)).toBe(10_000);
      expect(Math.max(...requests)).toBeLessThanOrEqual(50);
      expect(referenceUs?.filter((us) => us > 0).length).toBeGreaterThanOrEqual(200);
    }
    expect(ratios).toMatchObject([{ pattern: "quorum-consistency", other: "leaderboard" }]);
    expect(patterns.map(({ slowdown }) => slowdown !== null)).toEqual([true, true]);
  });
});

describe("a lab that ends early", () => {
  const args = (out: string, more: readonly string[] = []) => [
    "--pattern",
    "leaderboard",
    "--vus",
    "2",
    "--repeats",
    "2",
    "--out",
    out,
    ...more,
    ...TARGET,
  ];

  it("continues with the other patterns if one cannot be measured, and stores no k6 output", async ({
    expect,
  }) => {
    const out = join(folder, "failed");
    const { code, output: stdout } = await start("lab.ts", args(out), "fails").ended;
    expect(code).toBe(1);
    expect(stdout).toContain("could not open /a/private/path");
    const run = runIn(out);
    expect(run.verdict).toEqual({
      valid: false,
      reasons: ["leaderboard: the load generator ended early, so no load has a result"],
    });
    expect(JSON.stringify(run)).not.toContain("/a/private/path");

    await start("lab.ts", ["--resume", join(out, run.id), "--key", "k"], "fails").ended;
    const reason = "the load generator ended early, so no load has a result";
    expect(runIn(out).discarded).toMatchObject(
      [0, 1, 2, 3].map((step) => ({ step, part: 1, reason })),
    );
  });

  it("stores its measurements, ends k6 and deletes its data when stopped, even by two signals", async ({
    expect,
  }) => {
    const out = join(folder, "stopped");
    const { child, ended } = start("lab.ts", args(out), "hangs");
    await expect.poll(() => existsSync(pidFile), { timeout: 30_000 }).toBe(true);
    child.kill("SIGINT");
    child.kill("SIGINT");
    const { code, output: stdout, complained: stderr } = await ended;
    expect(stdout).toContain("RANKING BY RESPONSE TIME");
    expect(code).toBe(1);
    expect(stderr).toContain("The run was stopped.");
    const run = runIn(out);
    expect(run.sessions).toHaveLength(1);
    expect(run.verdict.reasons.at(-1)).toBe("the run was stopped after 1 of 4 sessions");
    expect(run.discarded).toMatchObject([{ step: 1, reason: "the run was stopped" }]);
    expect(isAlive(Number(readFileSync(pidFile, "utf8")))).toBe(false);
    expect(existsSync(`${pidFile}.cleaned`)).toBe(true);
  });

  it("is completed by --resume after SIGKILL, with its original options", async ({ expect }) => {
    rmSync(pidFile, { force: true });
    const out = join(folder, "killed");
    const { child, ended } = start("lab.ts", args(out, ["--seed", "7"]), "hangs");
    await expect.poll(() => existsSync(pidFile), { timeout: 30_000 }).toBe(true);
    const resume = ["--resume", runIn(out).id, "--out", out, "--key", "k"];
    expect((await start("lab.ts", resume).ended).complained).toContain("is still measuring");
    child.kill("SIGKILL");
    await ended;
    expect(runIn(out).verdict.reasons.at(-1)).toBe("the run is unfinished after 1 of 4 sessions");
    const k6 = Number(readFileSync(pidFile, "utf8"));
    await expect.poll(() => isAlive(k6), { timeout: 30_000 }).toBe(false);

    const { output: stdout } = await start("lab.ts", resume).ended;
    expect(stdout).toContain("CPU use of other programs unknown");
    expect(stdout.replaceAll("\n", " ")).toContain("resumed once");
    const { id, seed, sessions, parts, discarded } = runIn(out);
    expect([seed, sessions.map(({ repeat }) => repeat)]).toEqual([7, [0, 0, 1, 1]]);
    expect(parts?.map(({ state }) => state)).toEqual(["killed", "finished"]);
    expect(discarded?.[0]).toEqual({
      step: 1,
      name: "leaderboard, throughput, repeat 1",
      part: 0,
      reason: "the lab was killed",
    });
    const summary = JSON.parse(readFileSync(join(out, id, "summary.json"), "utf8"));
    // One round trip to a store, and one to a Durable Object.
    expect(summary).toMatchObject({ resumed: 1, patterns: [{ roundTrips: 2 }] });
  });

  it("stops when its terminal closes", async ({ expect }) => {
    rmSync(pidFile, { force: true });
    const { child, ended } = start("lab.ts", args(join(folder, "hangup")), "hangs");
    await expect.poll(() => existsSync(pidFile), { timeout: 30_000 }).toBe(true);
    child.kill("SIGHUP");
    expect((await ended).code).toBe(1);
  });
});

describe("an unreachable target", () => {
  it("is reported immediately, in one sentence", async ({ expect }) => {
    const gone = await startCountingServer();
    gone.close();
    const { code, complained: stderr } = await start("lab.ts", ["--target", gone.url, "--key", "k"])
      .ended;
    expect(code).toBe(2);
    expect(stderr).toMatch(/^http:\S+ does not respond: .*ECONNREFUSED.*\.\n$/);
  });
});
