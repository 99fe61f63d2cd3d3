/** @module Works out from the options and files of a `wrangler dev` whether it needs databases, and where it will listen. */
import { isIPv6 } from "node:net";
import { basename, join } from "node:path";
import { DEFAULT_BASES, isPortInUse } from "../../../stack/supervisor/ports.ts";
import { LOOPBACK } from "../../../stack/supervisor/worker/worker-bindings.ts";
import type { Invocation } from "../../project/invocation.ts";
import { STORE_VARIABLES } from "../../project/store-variables.ts";
import { devSetting } from "../app-ports.ts";
import { variablesFile } from "../app-variables.ts";

/** How many ports Wrangler tries after the default one, except in CI. Then it takes a random port. */
const FALLBACK_PORTS = 10;
const ANY_ADDRESS = ["*", "0.0.0.0", "::"];

/** Lists the database settings that the user gives the Worker. */
export function ownDatabaseSettings(invocation: Invocation): string[] {
  const { own } = variablesFile(invocation);
  return Object.values(STORE_VARIABLES)
    .flat()
    .filter((name) => name in own);
}

/** The `.dev.vars` that Wrangler will read, which may belong to an environment. */
export function devVarsPath(invocation: Invocation): string {
  const { path } = variablesFile(invocation);
  return basename(path).startsWith(".dev.vars") ? path : join(invocation.project.dir, ".dev.vars");
}

/** Predicts the URL, because Wrangler chooses its port after the build. Returns null if the port will be random. */
export async function wranglerUrl({ project, args, env }: Invocation): Promise<string | null> {
  const read = (name: string) => devSetting(project, args, name);
  const ip = String(read("ip") ?? "localhost");
  const host = ANY_ADDRESS.includes(ip) ? LOOPBACK : ip;
  const isCi = Boolean(env["CI"]) && env["CI"] !== "false";
  const port = Number(read("port") ?? (await firstFreePort(host, isCi ? 0 : FALLBACK_PORTS)));
  if (!port) return null;
  return `${read("local_protocol") ?? "http"}://${isIPv6(host) ? `[${host}]` : host}:${port}`;
}

async function firstFreePort(host: string, fallbacks: number): Promise<number | null> {
  for (let port = DEFAULT_BASES.port; port <= DEFAULT_BASES.port + fallbacks; port += 1)
    if (!(await isPortInUse(port, host))) return port;
  return null;
}
