/** @module The commands of the package, and the modules that are their scripts in a checkout. */
import type { PartName } from "./on-demand-dependencies.ts";

export interface PackageCommand {
  readonly name: string;
  /** From the root of the project, without extension. */
  readonly module: string;
  readonly summary: string;
  /** What is installed for it. Without `node` it must run on Node 20. */
  readonly parts: readonly PartName[];
  /** It runs a program of the user, which is to get the user's own Node. */
  readonly keepsEnvironment?: true;
}

const STACK: readonly PartName[] = ["libraries", "redis", "postgres", "miniflare", "node"];

export const COMMANDS: readonly PackageCommand[] = [
  {
    name: "init",
    module: "local/package/init/main",
    summary: "write a small Worker with a limiter and a lock, or with more patterns",
    parts: [],
  },
  {
    name: "start",
    module: "local/start",
    summary: "run the Worker, Redis and Postgres on this machine until Ctrl-C",
    parts: STACK,
  },
  {
    name: "exec",
    module: "local/exec/main",
    summary: "run a command, such as your tests, with a stack and a clean state",
    parts: STACK,
    keepsEnvironment: true,
  },
  {
    name: "redis",
    module: "local/redis-http/standalone",
    summary: "run Redis alone, for @upstash/redis",
    parts: ["redis"],
  },
  {
    name: "postgres",
    module: "local/neon-http/standalone",
    summary: "run Postgres alone, for @neondatabase/serverless and every Postgres tool",
    parts: ["libraries", "postgres"],
  },
  {
    name: "local",
    module: "local/start",
    summary: "the same as start",
    parts: STACK,
  },
  {
    name: "lab",
    module: "loadtest/lab",
    summary: "measure patterns under load, on this machine or on a deployment",
    parts: [...STACK, "charts"],
  },
  {
    name: "report",
    module: "loadtest/report",
    summary: "write the report of a lab run again",
    parts: ["libraries", "charts", "node"],
  },
  {
    name: "torture",
    module: "loadtest/torture",
    summary: "test what a pattern promises while its databases fail",
    parts: STACK,
  },
  {
    name: "doctor",
    module: "local/doctor",
    summary: "list what is missing on this machine, and the command that fixes it",
    parts: ["libraries", "node"],
  },
  {
    name: "costs",
    module: "local/costs/main",
    summary: "print what a month costs, and what common alternatives would cost",
    parts: [],
  },
  {
    name: "deploy",
    module: "local/deploy",
    summary: "deploy the whole service to your Cloudflare account",
    parts: ["libraries", "node"],
  },
  {
    name: "smoke",
    module: "local/smoke/main",
    summary: "write and read with each pattern of a deployment, and show the times",
    parts: [],
  },
  {
    name: "export",
    module: "local/backup/export",
    summary: "copy a pattern into a file, or make a backup of everything",
    parts: ["libraries", "node"],
  },
  {
    name: "import",
    module: "local/backup/import",
    summary: "write a file into a pattern, or restore a backup",
    parts: ["libraries", "node"],
  },
  {
    name: "make-secret",
    module: "local/make-secret",
    summary: "make an API key or a secret for a deployment",
    parts: ["libraries"],
  },
];
