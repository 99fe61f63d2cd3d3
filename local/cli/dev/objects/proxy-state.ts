/**
 * @module
 * A framework's dev server gets its bindings from Wrangler's platform proxy, which declares the Worker's Durable Objects
 * without their code. If it shared their storage, it would receive their alarms and fail with "no such actor class". So
 * it gets a state folder of its own, in which everything else, such as D1 and KV, links to the usual one.
 */
import { existsSync, mkdirSync, readdirSync, symlinkSync } from "node:fs";
import Module from "node:module";
import { join, resolve } from "node:path";
import { asRecord } from "../../../../shared/kernel/as-record.ts";

/** These are linked even if Wrangler has not created them yet. */
const SHARED_FOLDERS = ["cache", "d1", "kv", "r2", "secrets-store"];

/** Returns the path of the proxy's folder, or undefined if it cannot be created, as on a disk without symbolic links. */
export function createProxyState(projectDir: string): string | undefined {
  const shared = join(projectDir, ".wrangler", "state", "v3");
  const own = join(projectDir, ".wrangler", "state", "platform-proxy");
  try {
    mkdirSync(own, { recursive: true });
    const existing = readdirSync(own);
    for (const name of [...SHARED_FOLDERS, ...existing].filter(
      (one) => !existsSync(join(own, one)),
    ))
      mkdirSync(join(shared, name), { recursive: true });
    for (const name of readdirSync(shared).filter((one) => one !== "do" && !existing.includes(one)))
      symlinkSync(join("..", "v3", name), join(own, name));
    return own;
  } catch {
    return undefined;
  }
}

/**
 * Makes `getPlatformProxy` use this folder instead of the usual one. No variable or setting does that, and a framework
 * may have its own copy of Wrangler, so the function is wrapped when its module loads. This relies on internals of Node
 * and Wrangler. If they change, nothing is wrapped, and the proxy shares the Worker's storage.
 */
export function useProxyState(path: string): void {
  const load: unknown = Reflect.get(Module.prototype, "load");
  if (typeof load !== "function") return;
  const isUsual = (persist: unknown) =>
    persist === true || resolve(String(asRecord(persist)["path"])) === resolve(path, "..", "v3");
  Reflect.set(Module.prototype, "load", function (this: Module, ...args: unknown[]) {
    const result = load.apply(this, args);
    if (!this.filename?.endsWith(join("wrangler-dist", "cli.js"))) return result;
    const wrangler = this.exports;
    if (typeof wrangler?.getPlatformProxy !== "function") return result;
    const value = ({ persist = true, ...options }: { persist?: unknown } = {}) =>
      wrangler.getPlatformProxy({ ...options, persist: isUsual(persist) ? { path } : persist });
    this.exports = Object.create(Object.prototype, {
      ...Object.getOwnPropertyDescriptors(wrangler),
      getPlatformProxy: { value, enumerable: true },
    });
    return result;
  });
}
