/** @module The operator's terminal: bash, with the `kv` function of `docs/on-call.md` and the checkout's commands. */
import { execFile } from "node:child_process";
import { join } from "node:path";
import { COMMANDS } from "../../cli/commands.ts";
import { ROOT } from "../../command-support/install-location.ts";
import { Procedure } from "./procedures.ts";

export interface Output {
  readonly exitCode: number;
  /** Both output streams. */
  readonly text: string;
}

export interface Terminal {
  readonly cwd: string;
  /** The values of `URL` and `KV_KEY`. */
  readonly url: string;
  readonly key: string;
  /** The URL that stands for each `https://NAME.example.com`. */
  readonly hosts: Readonly<Record<string, string>>;
}

const PRELUDE = `${Procedure.of("on-call.md", "Respond to an alert").command("kv() {")}
npx() {
  case "$1 $2" in
${COMMANDS.map(({ name, module }) => `    "edge-kv-patterns ${name}") "$NODE" "$CHECKOUT/${module}.ts" "\${@:3}" ;;`).join("\n")}
    *) echo "A rehearsal cannot run npx $*" >&2; return 127 ;;
  esac
}`;

/** A line that starts with an HTTP method is passed to `kv`. */
export function runInShell(line: string, { cwd, url, key, hosts }: Terminal): Promise<Output> {
  const local = line.replace(/https:\/\/([\w.-]+)/g, (address, host: string) => {
    const standIn = hosts[host.replace(/\.example\.com$/, "")];
    if (standIn === undefined) throw new Error(`No Worker of this rehearsal is at ${address}.`);
    return standIn;
  });
  const script = `${PRELUDE}\n${/^[A-Z]+ \//.test(local) ? "kv " : ""}${local}`;
  const env = {
    PATH: process.env["PATH"],
    NO_COLOR: "1",
    NODE: process.execPath,
    NODE_COMPILE_CACHE: join(ROOT, ".local/compile-cache"),
    CHECKOUT: ROOT,
    URL: url,
    KV_KEY: key,
  };
  return new Promise((resolve) => {
    // Bash would read the user's startup files, because it takes Node's pipes for a remote login.
    const shell = execFile("bash", ["--norc", "-c", script], { cwd, env }, (_, stdout, stderr) =>
      resolve({ exitCode: shell.exitCode ?? 1, text: stdout + stderr }),
    );
    shell.stdin?.end();
  });
}
