import { spawnSync } from "node:child_process";
import { expect, it } from "vitest";
import { AS_WINDOWS } from "../testing/processes/as-windows.ts";
import { ROOT } from "./install-location.ts";
import { readManifest } from "./manifest.ts";

it("names WSL 2 on Windows before a script reaches `exec`, and is silent elsewhere", () => {
  const scripts = Object.values(readManifest(ROOT)?.scripts ?? {});
  const guards = new Set(scripts.flatMap((script) => /^(.*)\bexec /.exec(script)?.[1] ?? []));
  expect(guards.size).toBe(1);
  const command = `${[...guards][0]}echo reached`;
  const run = (env: NodeJS.ProcessEnv) =>
    spawnSync(command, {
      shell: true,
      cwd: ROOT,
      env: { ...process.env, ...env },
      encoding: "utf8",
    });
  expect(run(AS_WINDOWS)).toMatchObject({
    status: 1,
    stdout: "",
    stderr: expect.stringContaining("WSL 2"),
  });
  expect(run({})).toMatchObject({ status: 0, stdout: "reached\n" });
});
