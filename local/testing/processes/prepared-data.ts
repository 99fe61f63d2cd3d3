/**
 * @module
 * Prepares the slow parts of a stack's first start once for all tests: the Worker's bundle and an empty database.
 */
import { existsSync } from "node:fs";
import { cp, mkdir } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { ROOT } from "../../command-support/install-location.ts";
import { copyPostgresTemplate } from "../../stack/neon-http/test/temporary-postgres.ts";
import { resolveTenant } from "../../stack/supervisor/data-folder.ts";
import { lockFolder } from "../../stack/supervisor/processes/folder-lock.ts";
import { bundleWorker } from "../../stack/supervisor/worker/worker-bundle.ts";

const SHARED = join(ROOT, ".local", "test-bundle");
const BUNDLE_TIMEOUT_MS = 120_000;

/**
 * Copies a bundle of the current sources into the cache of `bundleWorker`, and returns its folder. `entry` is passed to
 * `bundleWorker`.
 */
export async function copyBundle(dataDir: string, entry?: string): Promise<string> {
  const shared = entry === undefined ? SHARED : `${SHARED}-${basename(dirname(entry))}`;
  await mkdir(shared, { recursive: true });
  await using _lock = await lockFolder(shared, BUNDLE_TIMEOUT_MS);
  const { dir } = await bundleWorker(ROOT, shared, { entry });
  const copy = join(dataDir, basename(dirname(dir)), basename(dir));
  await cp(dir, copy, { recursive: true });
  return copy;
}

/** Pre-populates a new data folder, so that its first start is as fast as a restart. */
export async function prepareDataDir(dataDir: string, entry?: string): Promise<void> {
  if (existsSync(join(dataDir, "postgres"))) return;
  await mkdir(dataDir, { recursive: true });
  resolveTenant(dataDir);
  await Promise.all([copyBundle(dataDir, entry), copyPostgresTemplate(join(dataDir, "postgres"))]);
}
