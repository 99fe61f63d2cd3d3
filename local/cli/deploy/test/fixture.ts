/**
 * @module
 * Runs `npm run deploy` without a network. `wrangler` is a script that responds to `secret list` and records its
 * arguments, and `fetch` is replaced.
 */
import { type ChildProcess, execFile, fork } from "node:child_process";
import { once } from "node:events";
import {
  chmodSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { delimiter, join } from "node:path";
import { pathToFileURL } from "node:url";
import { ROOT } from "../../../command-support/install-location.ts";
import { createTempDir } from "../../../testing/temp-dir.ts";
import type { DeployOutput, DeployRun } from "./deploy-again.ts";

const DEPLOY_AGAIN = join(import.meta.dirname, "deploy-again.ts");

export const REQUIRED_SECRETS = [
  "UPSTASH_REDIS_REST_URL",
  "UPSTASH_REDIS_REST_TOKEN",
  "DATABASE_URL",
  "API_KEYS",
  "SESSION_SECRETS",
];

/** Builds a `secretList` that reports these secrets as set at Cloudflare. */
export const secretListCommand = (names: readonly string[]) =>
  `echo '${JSON.stringify(names.map((name) => ({ name, type: "secret_text" })))}'`;

/** The behavior of `fetch`. The databases accept every PING and every statement. */
const FETCH = {
  "no network": `throw new Error("no network");`,
  "databases answer": `return Response.json({ result: "PONG", fields: [], rows: [], command: "CREATE", rowCount: null });`,
  "Redis evicts": `return Response.json({ result: "maxmemory_policy:optimistic-volatile" });`,
};

export interface DeployOptions {
  /** The shell line that responds to `wrangler secret list`. */
  readonly secretList: string;
  readonly argv?: readonly string[];
  readonly environment?: Readonly<Record<string, string>>;
  readonly network?: keyof typeof FETCH;
  /** By default all runs share one process, because each new one would load wrangler again. */
  readonly hasOwnProcess?: boolean;
  /** Changes `wrangler.toml`, in a linked copy of the checkout. */
  readonly editConfig?: (text: string) => string;
}

export interface Deployed {
  readonly code: number;
  readonly output: string;
  /** The calls to wrangler, one per line, without the path of `wrangler.toml`. */
  readonly calls: readonly string[];
  /** Content of the file that wrangler got with `--secrets-file`. */
  readonly uploaded: string | null;
  /** Temporary files that were not removed. */
  readonly leftovers: readonly string[];
}

export async function deploy({
  secretList,
  argv = [],
  environment = {},
  network = "no network",
  hasOwnProcess = false,
  editConfig,
}: DeployOptions): Promise<Deployed> {
  const dir = createTempDir();
  const [calls, uploaded, temporary] = ["calls", "uploaded", "tmp"].map((name) => join(dir, name));
  const file = (path = "") => (existsSync(path) ? readFileSync(path, "utf8") : null);
  mkdirSync(temporary ?? "");
  const script = [
    "#!/bin/sh",
    `echo "$*" >> "${calls}"`,
    `if [ "$1" = secret ]; then ${secretList}; fi`,
    `if [ "$2" = --config ]; then tail -n 2 "$3" >> "${calls}"; fi`,
    `while [ $# -gt 0 ]; do if [ "$1" = --secrets-file ]; then cp "$2" "${uploaded}"; fi; shift; done`,
  ];
  writeFileSync(join(dir, "wrangler"), `${script.join("\n")}\n`);
  chmodSync(join(dir, "wrangler"), 0o755);
  const replaced = join(dir, "fetch.mjs");
  writeFileSync(replaced, `globalThis.fetch = async () => { ${FETCH[network]} };`);
  const { PATH = "", NODE_COMPILE_CACHE = join(dir, "compile-cache") } = process.env;
  const env = {
    ...environment,
    PATH: [dir, PATH].join(delimiter),
    HOME: dir,
    TMPDIR: temporary ?? "",
    NODE_COMPILE_CACHE,
  };
  const run = { argv, env, replaced: pathToFileURL(replaced).href };
  const root = editConfig === undefined ? ROOT : linkCheckout(editConfig);
  return {
    ...(await (hasOwnProcess || root !== ROOT ? runAlone(run, root) : runAgain(run))),
    calls:
      file(calls)
        ?.replace(/ --config \S*wrangler\.toml/g, "")
        .trim()
        .split("\n") ?? [],
    uploaded: file(uploaded),
    leftovers: readdirSync(temporary ?? ""),
  };
}

function linkCheckout(editConfig: (text: string) => string): string {
  const root = createTempDir();
  const config = "wrangler.toml";
  for (const name of readdirSync(ROOT))
    if (name !== config && !name.startsWith(".")) symlinkSync(join(ROOT, name), join(root, name));
  writeFileSync(join(root, config), editConfig(readFileSync(join(ROOT, config), "utf8")));
  return root;
}

/** Runs the command in its own process, as a user would. */
function runAlone({ argv, env, replaced }: DeployRun, root: string): Promise<DeployOutput> {
  const flags = root === ROOT ? [] : ["--preserve-symlinks", "--preserve-symlinks-main"];
  const args = [...flags, join(root, "local/cli/deploy/main.ts"), ...argv];
  const options = { env: { ...env, NODE_OPTIONS: `--import=${replaced}` } };
  return new Promise((resolve) => {
    execFile(process.execPath, args, options, (error, stdout, stderr) => {
      const code = error === null ? 0 : typeof error.code === "number" ? error.code : 1;
      resolve({ code, output: `${stdout}${stderr}` });
    });
  });
}

/** The child exits with this process. */
let again: { readonly child: ChildProcess; readonly ended: Promise<never> } | null = null;

async function runAgain(run: DeployRun): Promise<DeployOutput> {
  again ??= startAgain();
  const result = once(again.child, "message").then(([ran]) => ran as DeployOutput);
  again.child.send(run);
  return Promise.race([result, again.ended]);
}

function startAgain() {
  const child = fork(DEPLOY_AGAIN, { stdio: ["ignore", "ignore", "inherit", "ipc"] });
  child.unref();
  child.channel?.unref();
  const ended = once(child, "exit").then(([code]) => {
    throw new Error(`deploy.ts has ended its process (${code})`);
  });
  return { child, ended };
}

/** A file for `--secrets-file`. */
export function secretsFile(content: string | Uint8Array): string {
  const path = join(createTempDir(), "secrets");
  writeFileSync(path, content);
  return path;
}
