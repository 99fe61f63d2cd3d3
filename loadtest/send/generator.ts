/**
 * @module
 * Runs k6 with one journey. Addresses and keys are passed in the environment, because every user of the machine can read
 * arguments.
 */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Target } from "./target.ts";

const ERROR_TEXT_MAX = 4_000;
/** Time for an interrupted k6 to delete its data. A deployment may be far away. */
const CLEAN_UP_MS = { local: 20_000, remote: 300_000 } as const;

export interface GeneratorOptions {
  readonly k6Path: string;
  readonly journeyPath: string;
  readonly target: Target;
  /** Unique. The journey uses it in every name that it creates. */
  readonly runId: string;
  readonly seed: number;
  /** Virtual users. */
  readonly users: number;
  /** Address of the conductor. */
  readonly conductor: string;
}

export interface GeneratorExit {
  readonly isComplete: boolean;
  /** It had to be killed, so its data may be left. */
  readonly isKilled: boolean;
  /** What k6 wrote about errors. */
  readonly errors: string;
}

export interface Generator {
  readonly pid: number;
  /** The file that k6 writes the lines of the journey to. */
  readonly outputPath: string;
  readonly exit: Promise<GeneratorExit>;
  /** Stops the load; the journey still deletes its data. */
  interrupt(): void;
  /** Kills k6 if it still runs, and deletes the files. */
  discard(): void;
}

export function startGenerator(options: GeneratorOptions): Generator {
  const folder = mkdtempSync(join(tmpdir(), "kv-lab-"));
  const outputPath = join(folder, "lines.txt");
  writeFileSync(outputPath, "");
  const child = spawn(
    options.k6Path,
    [
      ...[
        "run",
        "--quiet",
        "--no-usage-report",
        "--summary-mode=disabled",
        "--address",
        "localhost:0",
      ],
      ...["--log-format", "raw", "--console-output", outputPath],
      options.journeyPath,
    ],
    {
      env: environment(options),
      stdio: ["ignore", "ignore", "pipe"],
      // Its own process group: Ctrl-C reaches only the lab, which then stops k6 in order.
      detached: true,
    },
  );
  let errors = "";
  child.stderr.on("data", (chunk: Buffer) => {
    errors = (errors + chunk.toString()).slice(-ERROR_TEXT_MAX);
  });
  const exit = exitCode(child).then((code) => ({
    ...{ isComplete: code === 0, isKilled: child.signalCode === "SIGKILL" },
    errors: errors.trim(),
  }));
  let patience: NodeJS.Timeout | null = null;
  return {
    pid: child.pid ?? 0,
    outputPath,
    exit,
    interrupt() {
      child.kill("SIGINT");
      patience ??= setTimeout(() => child.kill("SIGKILL"), CLEAN_UP_MS[options.target.kind]);
    },
    discard() {
      if (patience !== null) clearTimeout(patience);
      child.kill("SIGKILL");
      rmSync(folder, { recursive: true, force: true });
    },
  };
}

function environment({ target, runId, seed, users, conductor }: GeneratorOptions) {
  // K6_VUS and its like would replace the options of the journey.
  const shell = Object.entries(process.env).filter(([name]) => !name.startsWith("K6_"));
  return {
    ...Object.fromEntries(shell),
    KV_LAB_URL: target.url,
    KV_LAB_KEY: target.key,
    KV_LAB_RUN: runId,
    KV_LAB_VUS: String(users),
    KV_LAB_SEED: String(seed),
    KV_LAB_CONDUCTOR: conductor,
  };
}

async function exitCode(child: ChildProcess): Promise<number | null> {
  try {
    const [code] = await once(child, "exit");
    return typeof code === "number" ? code : null;
  } catch {
    return null;
  }
}
