/** @module The ports on which the app's dev servers listen. */
import { tmpdir } from "node:os";
import { join } from "node:path";
import { DEFAULT_BASES, isPortInUse } from "../../stack/supervisor/ports.ts";
import { tryLockFolder } from "../../stack/supervisor/processes/folder-lock.ts";
import { type Invocation, viteConfig } from "../project/invocation.ts";
import { type Project, setting } from "../project/project.ts";
import { getOption } from "../project/shell-commands.ts";
import { viteRoot } from "./vite.ts";

const WRANGLER_PORTS = [
  { name: "port", address: "ip", first: DEFAULT_BASES.port },
  { name: "inspector_port", address: "inspector_ip", first: 9229 },
];
const PORT_TRIES = 20;
const VITE_PORT = 5173;

const toOption = (name: string) => `--${name.replace("_", "-")}`;

/** Reads an option of `wrangler dev`, or else its counterpart in the configuration. */
export function devSetting(project: Project, args: readonly string[], name: string): unknown {
  return getOption(args, toOption(name)) ?? setting(project, "dev", name);
}

/**
 * Reserves the ports that the user has left to Wrangler, and returns them as its options. Wrangler chooses a port long
 * before it listens, so projects that start together would choose the same one.
 */
export async function reserveWranglerPorts(
  project: Project,
  args: readonly string[],
): Promise<string[]> {
  const options: string[] = [];
  for (const { name, address, first } of WRANGLER_PORTS) {
    if (devSetting(project, args, name) !== undefined) continue;
    const port = await reserveFrom(
      first,
      String(devSetting(project, args, address) ?? "localhost"),
    );
    if (port !== null) options.push(toOption(name), String(port));
  }
  return options;
}

/** The reservation lasts until this process exits. */
async function reserveFrom(first: number, host: string): Promise<number | null> {
  for (let port = first; port < first + PORT_TRIES; port += 1) {
    // The lock names the user, who could not remove one that another user has left behind.
    const lock = await tryLockFolder(join(tmpdir(), `port-${port}-${process.getuid?.()}`));
    if (lock === null) continue;
    if (!(await isPortInUse(port)) && !(await isPortInUse(port, host))) return port;
    await lock.release();
  }
  return null;
}

/** Lists the ports of the other dev servers, so that their URLs are not mistaken for that of the first. */
export function otherServerPorts([first, ...others]: readonly Invocation[]): number[] {
  const own = first && expectedPort(first);
  return others.map(expectedPort).filter((port) => port !== own);
}

function expectedPort({ project, host, args }: Invocation): number {
  if (host === "wrangler") return Number(devSetting(project, args, "port") ?? DEFAULT_BASES.port);
  const configured = /\bport:\s*(\d+)/.exec(viteConfig(viteRoot(project)))?.[1];
  return Number(getOption(args, "--port") ?? configured ?? VITE_PORT);
}
