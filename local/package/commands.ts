/** @module The commands of the package, and the modules that are their scripts in a checkout. */

export interface PackageCommand {
  readonly name: string;
  /** From the root of the project, without extension. */
  readonly module: string;
  readonly summary: string;
  /** It runs on the user's Node, and nothing is installed for it. */
  readonly needsNoParts?: true;
}

export const COMMANDS: readonly PackageCommand[] = [
  {
    name: "init",
    module: "local/package/init/main",
    summary: "write a small Worker with a limiter and a lock, or with more patterns",
    needsNoParts: true,
  },
  {
    name: "start",
    module: "local/start",
    summary: "run the Worker, Redis and Postgres on this machine until Ctrl-C",
  },
  {
    name: "local",
    module: "local/start",
    summary: "the same; with --only, one emulator for databases of your own",
  },
  {
    name: "lab",
    module: "loadtest/lab",
    summary: "measure patterns under load, on this machine or on a deployment",
  },
  {
    name: "report",
    module: "loadtest/report",
    summary: "write the report of a lab run again",
  },
  {
    name: "torture",
    module: "loadtest/torture",
    summary: "test what a pattern promises while its databases fail",
  },
  {
    name: "doctor",
    module: "local/doctor",
    summary: "list what is missing on this machine, and the command that fixes it",
  },
  {
    name: "deploy",
    module: "local/deploy",
    summary: "deploy the whole service to your Cloudflare account",
  },
  {
    name: "export",
    module: "local/copy/export",
    summary: "copy the keys of a pattern into a file",
  },
  {
    name: "import",
    module: "local/copy/import",
    summary: "write the records of a file into a pattern",
  },
  {
    name: "make-secret",
    module: "local/make-secret",
    summary: "make an API key or a secret for a deployment",
  },
];
