/** @module Detects the user's own Node version and package manager. This module has no third-party imports. */
import { existsSync } from "node:fs";
import { dirname, join } from "node:path";
import { readManifest } from "./manifest.ts";

/** Tells a command that runs on a downloaded Node which version the user started it with. */
export const USER_NODE_VARIABLE = "EDGE_KV_PATTERNS_USER_NODE";

const MANAGER_FILES = Object.entries({
  pnpm: ["pnpm-lock.yaml", "pnpm-workspace.yaml"],
  yarn: ["yarn.lock"],
  bun: ["bun.lock", "bun.lockb"],
  npm: ["package-lock.json"],
});

/** This process may have a newer Node than the user's shell, because npx prefers one in `node_modules`. */
export function userNodeVersion(env: NodeJS.ProcessEnv = process.env): string {
  const own = env[USER_NODE_VARIABLE] ?? process.versions.node;
  const managers = /\bnode\/v([\d.]+)/.exec(env["npm_config_user_agent"] ?? "")?.[1] ?? own;
  return managers.localeCompare(own, "en", { numeric: true }) < 0 ? managers : own;
}

/** The package manager of a project or of the workspace around it. All of them understand `install` and `add -D`. */
export function packageManager(projectDir: string): string {
  for (let dir = projectDir; dir !== dirname(dir); dir = dirname(dir)) {
    const has = (name: string) => existsSync(join(dir, name));
    const manifest = readManifest(dir);
    if (dir !== projectDir && !manifest?.workspaces && !has("pnpm-workspace.yaml")) continue;
    const declared = manifest?.packageManager?.split("@")[0];
    const found = declared ?? MANAGER_FILES.find(([, names]) => names.some(has))?.[0];
    if (found) return found;
  }
  return "npm";
}
