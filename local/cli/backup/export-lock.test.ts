import { spawn } from "node:child_process";
import { once } from "node:events";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { createTempDir } from "../../testing/temp-dir.ts";
import { withExportLock } from "./export-lock.ts";

it("rejects a second export until the first is killed, even with another temporary directory", async () => {
  const folder = createTempDir();
  const path = join(folder, "backup");
  const program = `import { withExportLock } from "./export-lock.ts";
    process.stdin.resume();
    await withExportLock(process.argv[1], () => new Promise(() => console.log("locked")));`;
  const first = spawn(process.execPath, ["--input-type=module", "-e", program, path], {
    cwd: import.meta.dirname,
    env: { ...process.env, TMPDIR: createTempDir() },
  });
  onTestFinished(() => void first.kill());
  await once(first.stdout, "data");
  const second = () => withExportLock(path, async () => "exported");
  await expect(second()).rejects.toThrow("Another export is already writing");
  first.kill("SIGKILL");
  await once(first, "exit");
  expect(await second()).toBe("exported");
  expect(readdirSync(folder)).toEqual([]);
});
