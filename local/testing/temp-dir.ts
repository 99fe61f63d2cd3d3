/** @module Temporary directories that are removed automatically. */
import { randomUUID } from "node:crypto";
import { mkdirSync, realpathSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { beforeAll, onTestFinished } from "vitest";

/**
 * Creates a directory for the current test, which must not be concurrent. It is removed after the `afterEach` hooks
 * and after any `onTestFinished` callback that is registered later, so both can stop a process that uses it.
 */
export function createTempDir(): string {
  const dir = uniquePath();
  onTestFinished(create(dir));
  return dir;
}

/**
 * Returns the path of a directory for this file or suite. Call it above the hooks that use the directory. It is
 * created in `beforeAll`, so a skipped suite leaves nothing behind, and removed after the `afterAll` hooks.
 */
export function useTempDir(): string {
  const dir = uniquePath();
  beforeAll(() => create(dir));
  return dir;
}

/** On macOS, the temporary directory is behind a symbolic link, which a child process would resolve. */
const uniquePath = () => join(realpathSync(tmpdir()), `kv-test-${randomUUID().slice(0, 8)}`);

/** Returns a function that removes the directory. */
function create(dir: string): () => void {
  mkdirSync(dir, { mode: 0o700 });
  return () => rmSync(dir, { recursive: true, force: true });
}
