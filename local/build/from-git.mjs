/**
 * @module
 * Builds `dist/` when a package manager installs this project from git, and does nothing in a checkout. It is plain
 * JavaScript because it must also run on a Node that cannot run TypeScript.
 *
 * Yarn 1 builds only packages with a `prepare` script, but npm warns about such a script in a tarball. `prepack`
 * therefore removes it, and `postpack` restores it as the last script.
 */
import { execSync } from "node:child_process";
import { existsSync, writeFileSync } from "node:fs";

// npm sets this variable, and Yarn 1 uses this folder suffix. pnpm and later versions of Yarn run `prepack` instead.
const isFromGit = process.env._PACOTE_NO_PREPARE_ || process.cwd().endsWith(".prepare");

if (isFromGit && !existsSync("dist")) {
  try {
    // Write directly to the terminal, because package managers hide a script's output.
    writeFileSync("/dev/tty", "\nedge-kv-patterns: building from git, about a minute …\n", {
      flag: "r+",
    });
  } catch {
    // There is no terminal, so the message is not needed.
  }
  execSync("npm run build", { stdio: "inherit" });
}
