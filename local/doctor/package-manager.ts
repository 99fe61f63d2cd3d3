/**
 * @module
 * Determines how this system's package manager installs redis-server, and whether that is possible without sudo.
 */
import { spawn } from "node:child_process";
import { findProgram } from "./programs.ts";

export interface Installation {
  /** The command line, as a user would type it. */
  readonly text: string;
  /** The same commands as programs and arguments. Empty if the user has to run them manually. */
  readonly commands: readonly (readonly [string, ...string[]])[];
}

interface Manager {
  readonly program: string;
  readonly commands: readonly (readonly [string, ...string[]])[];
  /** The account under which the commands may run automatically: `root` only, or only a regular `user`. */
  readonly runs: "root" | "user" | "by hand";
}

const MANAGERS: readonly Manager[] = [
  {
    program: "apt-get",
    commands: [
      ["apt-get", "update"],
      ["apt-get", "install", "-y", "--reinstall", "--no-install-recommends", "redis-server"],
    ],
    runs: "root",
  },
  { program: "brew", commands: [["brew", "install", "redis"]], runs: "user" },
  { program: "dnf", commands: [["dnf", "install", "-y", "redis"]], runs: "by hand" },
  { program: "apk", commands: [["apk", "add", "redis"]], runs: "by hand" },
  { program: "pacman", commands: [["pacman", "-S", "--noconfirm", "redis"]], runs: "by hand" },
];

/** Returns `null` if this system has none of the package managers above. */
export function redisInstallation(isRoot: boolean): Installation | null {
  const manager = MANAGERS.find(({ program }) => findProgram(program) !== null);
  if (manager === undefined) return null;
  const needsSudo = manager.runs !== "user" && !isRoot;
  const text = manager.commands
    .map((command) => `${needsSudo ? "sudo " : ""}${command.join(" ")}`)
    .join(" && ");
  const mayRun = manager.runs === "root" ? isRoot : manager.runs === "user" && !isRoot;
  return { text, commands: mayRun ? manager.commands : [] };
}

/** Runs the install commands and shows their output. Returns whether all of them succeeded. */
export async function install({ commands }: Installation): Promise<boolean> {
  for (const [program, ...args] of commands) {
    const isDone = await new Promise<boolean>((resolve) => {
      const child = spawn(program, args, {
        // Send the installer's progress to stderr, so that it does not mix with this command's stdout.
        stdio: ["ignore", process.stderr, process.stderr],
        env: { ...process.env, DEBIAN_FRONTEND: "noninteractive" },
      });
      child.once("error", () => resolve(false));
      child.once("exit", (code) => resolve(code === 0));
    });
    if (!isDone) return false;
  }
  return commands.length > 0;
}
