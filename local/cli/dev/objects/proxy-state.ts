/**
 * @module
 * A framework's dev server gets its bindings from Wrangler's platform proxy, which declares the Worker's Durable Objects
 * without their code. If it shared their storage, it would receive their alarms and fail with "no such actor class". So
 * it gets a state folder of its own, in which everything else, such as D1 and KV, links to the usual one.
 */
import { mkdirSync, readdirSync, symlinkSync } from "node:fs";
import Module from "node:module";
import { join } from "node:path";

/** These are linked even if Wrangler has not created them yet. */
const SHARED_FOLDERS = ["cache", "d1", "kv", "r2", "secrets-store"];

/** Returns the path of the proxy's folder. */
export function createProxyState(projectDir: string): string {
  const shared = join(projectDir, ".wrangler", "state", "v3");
  const own = join(projectDir, ".wrangler", "state", "platform-proxy");
  for (const name of SHARED_FOLDERS) mkdirSync(join(shared, name), { recursive: true });
  mkdirSync(own, { recursive: true });
  const existing = readdirSync(own);
  for (const name of readdirSync(shared).filter((one) => one !== "do" && !existing.includes(one)))
    symlinkSync(join("..", "v3", name), join(own, name));
  return own;
}

/**
 * Makes this folder the default for the `persist` option of `getPlatformProxy`. No variable or setting does that, and a
 * framework may have its own copy of Wrangler, so the function is wrapped when its module loads.
 */
export function useProxyState(path: string): void {
  const load = Reflect.get(Module.prototype, "load");
  Reflect.set(Module.prototype, "load", function (this: Module, ...args: unknown[]) {
    load.apply(this, args);
    if (!this.filename?.endsWith(join("wrangler-dist", "cli.js"))) return;
    const wrangler = this.exports;
    const getPlatformProxy = ({ persist = true, ...options }: { persist?: unknown } = {}) =>
      wrangler.getPlatformProxy({ ...options, persist: persist === true ? { path } : persist });
    this.exports = { ...wrangler, getPlatformProxy };
  });
}
