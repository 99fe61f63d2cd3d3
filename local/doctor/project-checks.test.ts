import { execFile } from "node:child_process";
import { chmodSync } from "node:fs";
import { delimiter, join } from "node:path";
import { describe, it } from "vitest";
import { ROOT } from "../command/install-location.ts";
import { listing } from "../deploy/test/fixture.ts";
import { writeProject } from "../package/init/write-project.ts";
import { readProject } from "../project/project.ts";
import { type Files, projectFolder } from "../project/test/project-folder.ts";
import { checkProject } from "./project-checks.ts";

const REDIS = ["UPSTASH_REDIS_REST_URL", "UPSTASH_REDIS_REST_TOKEN"];
const APP = `import { patterns } from "edge-kv-patterns";
import { withTooling } from "edge-kv-patterns/tooling";
export { LockServer } from "edge-kv-patterns/durable-objects";
kv.lock("a"); kv.topic("b"); kv.store("c");`;

async function findings(files: Files, environment?: string) {
  const { dir } = projectFolder(files);
  const all = await checkProject(readProject(join(dir, "wrangler.toml"), environment), [
    "--dry-run",
  ]);
  const open = all.filter(({ grade, subject }) => grade !== "fine" && subject !== "secrets");
  return Object.fromEntries(open.map(({ subject, grade, fix }) => [subject, `${grade}: ${fix}`]));
}

describe("doctor in a user's project", () => {
  it("finds what production needs, each with its fix", async ({ expect }) => {
    const config = `compatibility_date = "2023-01-01"
assets.run_worker_first = ["/api/*"]
[previews]
# [exports.LockServer]`;
    expect(await findings({ "wrangler.toml": config, "src/index.ts": APP })).toEqual({
      "compatibility date": expect.stringMatching(/^missing: .*2024-04-03/),
      "Durable Objects": expect.stringMatching(/^missing: .*\+\[exports\.LockServer\]/s),
      bindings: expect.stringMatching(/^missing: .*\+name = "LOCK_SERVER"/s),
      "update strategy": expect.stringMatching(
        /^warning: .*\+bindings = \[\].*\+mode = "immediate"/s,
      ),
      "store variables": expect.stringMatching(/^warning: Set LOCK_STORE/),
      Previews: expect.stringMatching(/^missing: .*\+INSTANCE = "preview"/s),
      "mount routing": expect.stringMatching(/^warning: .*\["\/api\/\*", "\/_kv\/\*"\]/s),
      logs: expect.stringMatching(/^warning: .*\+enabled = true/s),
      "exported classes": expect.stringMatching(/^missing: .*export \{ SstableStore \}/s),
    });
  });

  function scaffolded(secrets: readonly string[]) {
    const { dir, write, read } = projectFolder({ "bin/calls": "" });
    const init = { folder: dir, packageDir: ROOT, nodeVersion: "24.0.0", appliesEdits: false };
    writeProject({ ...init, patterns: ["leaderboard"] });
    const script = `#!/bin/sh\nif [ "$1" = secret ]; then ${listing(secrets)}; else echo "$*" >> bin/calls; fi\n`;
    write("bin/wrangler", script);
    chmodSync(join(dir, "bin/wrangler"), 0o755);
    const deploy = (...more: readonly string[]) => {
      const [, , ...args] = JSON.parse(read("package.json")).scripts.deploy.split(" ");
      const env = { PATH: [join(dir, "bin"), process.env["PATH"]].join(delimiter) };
      const argv = [join(ROOT, "local/doctor.ts"), ...args, ...more];
      return new Promise<string>((resolve) =>
        execFile(process.execPath, argv, { cwd: dir, env }, (error, stdout) =>
          resolve(`${error?.code ?? 0}: ${stdout}${read("bin/calls")}`),
        ),
      );
    };
    return { read, deploy };
  }

  it("finds nothing in a new project, but checks each environment separately", async ({
    expect,
  }) => {
    const { read } = scaffolded([]);
    const sources = ["rate-limiting", "distributed-lock", "tooling"].map(
      (name) => `src/${name}.ts`,
    );
    const files = {
      ...Object.fromEntries(sources.map((path) => [path, read(path)])),
      "wrangler.toml": `${read("wrangler.toml")}[env.staging]`,
    };
    expect(await findings(files)).toEqual({});
    expect(Object.keys(await findings(files, "staging"))).toEqual([
      "update strategy",
      "store variables",
    ]);
  });

  it("lets the deploy script run only if the Worker has its secrets", async ({ expect }) => {
    const stopped = await scaffolded(REDIS.slice(0, 1)).deploy();
    expect(stopped).toMatch(
      /^1: MISSING .*lacks UPSTASH_REDIS_REST_TOKEN.*secret put UPSTASH_REDIS_REST_TOKEN/s,
    );
    expect(stopped).not.toMatch(/^deploy/m);
    expect(await scaffolded(REDIS).deploy("--minify")).toMatch(/^0: .*^deploy --minify$/ms);
  });
});
