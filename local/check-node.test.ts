import { spawnSync } from "node:child_process";
import { expect, it } from "vitest";
import { ROOT } from "./command-support/install-location.ts";
import { readManifest } from "./command-support/manifest.ts";

/** These scripts have no program of ours, or run another script first. */
const UNCHECKED_SCRIPTS = ["dev", "prepack", "types", "postpack", "from-git", "prepare"];

/** Runs a shell command in which Node reports these versions. */
function runWith(versions: object, command: string) {
  const code = `Object.defineProperty(process, "versions", { value: { ...process.versions, ...${JSON.stringify(versions)} } })`;
  const NODE_OPTIONS = `--import=data:text/javascript,${encodeURIComponent(code)}`;
  const env = { ...process.env, NODE_OPTIONS };
  return spawnSync(command, { shell: true, cwd: ROOT, env, encoding: "utf8" });
}

const { scripts = {} } = readManifest(ROOT) ?? {};

it.for([
  [{ node: "25.9.0" }, "node local/cli/main.ts init", "Node.js 25.9.0"],
  [{ node: "8.17.0" }, `${scripts["start"]} --help`, "Node.js 8.17.0"],
  [{ bun: "1.3.0" }, `${scripts["doctor"]} --help`, "Bun"],
] as const)(
  "with %j, `%s` prints one line that says what to install",
  ([versions, command, found]) => {
    expect(runWith(versions, command)).toMatchObject({
      status: 1,
      stdout: "",
      stderr: `edge-kv-patterns does not run on ${found}. Install Node.js 26 or later: https://nodejs.org/en/download\n`,
    });
  },
);

it("accepts any later version", () => {
  expect(runWith({ node: "100.0.0" }, "node local/cli/main.ts --version").status).toBe(0);
});

it("runs first in every script", () => {
  const unchecked = Object.entries(scripts)
    .filter(([, script]) => !/^node (--import \.\/)?local\/check-node\.mjs /.test(script))
    .map(([name]) => name);
  expect(unchecked.filter((name) => !UNCHECKED_SCRIPTS.includes(name))).toEqual([]);
});
