/** @module Builds the Worker of a commit or of the working tree, and runs it with the stores of a stack. */
import { execFileSync } from "node:child_process";
import { createHash, randomBytes } from "node:crypto";
import { mkdirSync, rmSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "../../local/command-support/install-location.ts";
import {
  type HostedWorker,
  hostWorker,
} from "../../local/stack/supervisor/worker/hosted-worker.ts";
import { bundleWorker } from "../../local/stack/supervisor/worker/worker-bundle.ts";
import { OptionError } from "../plan/options.ts";

/** The parts of a stack that the bench uses. */
export interface Stores {
  readonly key: string;
  readonly redis: { readonly main: { readonly url: string; readonly token: string } };
  readonly postgres: { readonly url: string } | null;
}

export interface Version {
  /** `null` for the working tree. */
  readonly commit: string | null;
  readonly title: string;
}

/**
 * Resolves the two versions to compare. By default, the new version is the working tree and the old version is the last
 * commit that differs from it. Throws `OptionError` for an unknown revision.
 */
export function resolveVersions(
  { commit, against }: { readonly commit: string | null; readonly against: string | null },
  root = ROOT,
): { readonly old: Version; readonly new: Version } {
  const git = (...args: string[]) =>
    execFileSync("git", args, { cwd: root, encoding: "utf8", stdio: "pipe" }).trim();
  const find = (name: string): Version => {
    try {
      const hash = git("rev-parse", "--verify", "--end-of-options", `${name}^{commit}`);
      return { commit: hash, title: git("log", "-1", "--format=%h %s", hash) };
    } catch {
      throw new OptionError(
        `git cannot find the commit "${name}". Pass an existing one with --against.`,
      );
    }
  };
  const last = find(commit ?? "HEAD");
  const isChanged = commit === null && git("status", "--porcelain") !== "";
  return {
    old: find(against ?? (isChanged ? "HEAD" : `${commit ?? "HEAD"}~`)),
    new: isChanged ? { commit: null, title: "the working tree" } : last,
  };
}

/** Bundles a version in `dir`, using the currently installed dependencies. Returns the bundle's folder. */
export async function bundleVersion({ commit }: Version, dir: string): Promise<string> {
  if (commit === null) return (await bundleWorker(ROOT, dir)).dir;
  const [sources, archive] = [join(dir, "sources"), join(dir, "sources.tar")];
  mkdirSync(sources, { recursive: true });
  execFileSync("git", ["archive", "--output", archive, commit], { cwd: ROOT });
  execFileSync("tar", ["-xf", archive, "-C", sources]);
  symlinkSync(join(ROOT, "node_modules"), join(sources, "node_modules"));
  return (await bundleWorker(sources, dir)).dir;
}

/** Starts a bundle under a unique instance name, so that two coordinators never compete for the same data. */
export async function startWorker(
  bundleDir: string,
  stack: Stores,
): Promise<HostedWorker & { readonly instance: string }> {
  const instance = `bench-${randomBytes(4).toString("hex")}`;
  const sha256 = createHash("sha256").update(stack.key).digest("hex");
  const scopes = ["read", "write", "admin", "operator"];
  const bindings = {
    INSTANCE: instance,
    UPSTASH_REDIS_REST_URL: stack.redis.main.url,
    UPSTASH_REDIS_REST_TOKEN: stack.redis.main.token,
    DATABASE_URL: stack.postgres?.url ?? "",
    API_KEYS: JSON.stringify([{ id: "bench", sha256, tenant: "bench", scopes }]),
    SESSION_SECRETS: JSON.stringify({ bench: randomBytes(32).toString("hex") }),
  };
  const persistDir = `${bundleDir}-${instance}`;
  const worker = await hostWorker({ bundleDir, persistDir, bindings });
  const stop = async () => {
    await worker.stop();
    rmSync(persistDir, { recursive: true, force: true });
  };
  return { ...worker, stop, instance };
}
