/**
 * @module
 * The package's commands, and the modules that implement them.
 */
import type { PartName } from "../stack/dependencies/on-demand-dependencies.ts";

export interface PackageCommand {
  readonly name: string;
  /** The module's path from the project root, without an extension. */
  readonly module: string;
  readonly summary: string;
  /** The parts to install first. A command without the `node` part must run on Node 20. */
  readonly parts: readonly PartName[];
  /** The parts that the command installs itself if the project needs them. */
  readonly optionalParts?: readonly PartName[];
  /**
   * Set if the command runs one of the user's programs. The environment is then left unchanged, so that the program
   * gets the user's own Node.
   */
  readonly keepsEnvironment?: true;
}

const STACK: readonly PartName[] = ["libraries", "redis", "postgres", "miniflare", "node"];

export const COMMANDS: readonly PackageCommand[] = [
  {
    name: "init",
    module: "local/cli/init/main",
    summary: "scaffold a Worker, or add the patterns to the one that you have",
    parts: [],
  },
  {
    name: "dev",
    module: "local/cli/dev/main",
    summary: "run your Worker with the stores that it needs, and a console for its data",
    parts: ["libraries", "node"],
    optionalParts: ["redis", "postgres"],
    keepsEnvironment: true,
  },
  {
    name: "start",
    module: "local/cli/start",
    summary: "run the Worker, Redis and Postgres on this machine until Ctrl-C",
    parts: STACK,
  },
  {
    name: "exec",
    module: "local/cli/exec/main",
    summary: "run a command, such as your tests, against a stack with clean state",
    parts: ["libraries", "node"],
    optionalParts: ["redis", "postgres", "miniflare"],
    keepsEnvironment: true,
  },
  {
    name: "console",
    module: "local/cli/console/main",
    summary: "browse and edit the data of your Worker, local or deployed",
    parts: [],
  },
  {
    name: "redis",
    module: "local/stack/redis-http/standalone",
    summary: "run only Redis, for @upstash/redis",
    parts: ["redis"],
  },
  {
    name: "postgres",
    module: "local/stack/neon-http/standalone",
    summary: "run only Postgres, for @neondatabase/serverless and any Postgres tool",
    parts: ["libraries", "postgres"],
  },
  {
    name: "lab",
    module: "loadtest/lab",
    summary: "load test the patterns, locally or against a deployment",
    parts: [...STACK, "charts"],
  },
  {
    name: "report",
    module: "loadtest/report",
    summary: "regenerate the report of a lab run",
    parts: ["libraries", "charts", "node"],
  },
  {
    name: "torture",
    module: "loadtest/torture",
    summary: "test a pattern's guarantees while its databases fail",
    parts: STACK,
  },
  {
    name: "doctor",
    module: "local/cli/doctor/main",
    summary: "check this machine, and check your Worker for production",
    parts: ["libraries", "node"],
  },
  {
    name: "costs",
    module: "local/cli/costs/main",
    summary: "estimate the monthly cost, and compare it with common alternatives",
    parts: [],
  },
  {
    name: "deploy",
    module: "local/cli/deploy/main",
    summary: "deploy the ready-made HTTP service, and not your own Worker, to Cloudflare",
    parts: ["libraries", "node"],
  },
  {
    name: "smoke",
    module: "local/cli/smoke/main",
    summary: "check and time each pattern of a deployment",
    parts: [],
  },
  {
    name: "export",
    module: "local/cli/backup/export",
    summary: "export a pattern to a file, or back up everything",
    parts: ["libraries", "node"],
  },
  {
    name: "import",
    module: "local/cli/backup/import",
    summary: "import a file into a pattern, or restore a backup",
    parts: ["libraries", "node"],
  },
  {
    name: "make-secret",
    module: "local/make-secret",
    summary: "generate an API key or a secret for a deployment",
    parts: ["libraries"],
  },
];
