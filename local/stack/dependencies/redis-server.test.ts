import { execFile } from "node:child_process";
import { chmodSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, it } from "vitest";
import { createTempDir } from "../../testing/temp-dir.ts";
import { isAtLeast, parseVersion } from "./programs.ts";

interface Told {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

/** Creates a private PATH with these programs as shell scripts. `$BIN` is their folder. */
function pathWith(programs: Readonly<Record<string, string>>): string {
  const dir = createTempDir();
  for (const [name, script] of Object.entries(programs)) {
    const path = join(dir, name);
    writeFileSync(path, `#!/bin/sh\nBIN="${dir}"\n${script}\n`);
    chmodSync(path, 0o755);
  }
  return dir;
}

/** Runs `ensureRedisServer` as `npm start` does, as root or as a regular user. */
function ensure(path: string, isRoot: boolean): Promise<Told> {
  const module = new URL("./redis-server.ts", import.meta.url).href;
  const script = `
    process.getuid = () => ${isRoot ? 0 : 1000};
    const { ensureRedisServer } = await import(${JSON.stringify(module)});
    process.exitCode = (await ensureRedisServer(console.log)) ? 0 : 1;`;
  return new Promise((resolve) => {
    execFile(
      process.execPath,
      ["--input-type=module", "-e", script],
      { env: { PATH: path } },
      (error, stdout, stderr) => resolve({ code: error === null ? 0 : 1, stdout, stderr }),
    );
  });
}

const REDIS = 'echo "Redis server v=7.0.15 sha=00000000:0"';
/** A fake package manager that installs a redis-server and records its arguments. */
const APT = `echo "$@" >> "$BIN/calls"
if [ "$1" = install ]; then
  printf '#!/bin/sh\\n${REDIS}\\n' > "$BIN/redis-server"; /bin/chmod 755 "$BIN/redis-server"
fi`;

describe("a missing redis-server", () => {
  it("is not missing when it is on PATH and new enough", async ({ expect }) => {
    expect(await ensure(pathWith({ "redis-server": REDIS }), true)).toMatchObject({
      code: 0,
      stdout: "",
    });
  });

  it("is installed by apt as root, after a message", async ({ expect }) => {
    const path = pathWith({ "apt-get": APT });
    const { code, stdout } = await ensure(path, true);
    expect(stdout).toContain("Installing it: apt-get update && apt-get install -y");
    expect(stdout).toContain("redis-server is installed: 7.0.15");
    expect(code).toBe(0);
    expect(readFileSync(join(path, "calls"), "utf8")).toBe(
      "update\ninstall -y --reinstall --no-install-recommends redis-server\n",
    );
  });

  it("is installed by brew, but never as root", async ({ expect }) => {
    expect((await ensure(pathWith({ brew: APT }), false)).code).toBe(0);
    const asRoot = await ensure(pathWith({ brew: APT }), true);
    expect(asRoot.code).toBe(1);
    expect(asRoot.stderr).toContain("brew install redis");
  });

  it("is left to the user when the package manager needs a password", async ({ expect }) => {
    const path = pathWith({ "apt-get": APT });
    const { code, stderr } = await ensure(path, false);
    expect(code).toBe(1);
    expect(stderr).toContain("sudo apt-get update && sudo apt-get install -y");
    expect(() => readFileSync(join(path, "calls"))).toThrow("ENOENT");
  });

  it("is reported with a link when there is no known package manager", async ({ expect }) => {
    const { code, stderr } = await ensure(pathWith({}), true);
    expect(code).toBe(1);
    expect(stderr).toContain("https://redis.io/");
  });

  it("is reported with the command when the installation fails", async ({ expect }) => {
    const path = pathWith({ "apt-get": 'echo "no network" >&2; exit 100' });
    const { code, stdout, stderr } = await ensure(path, true);
    expect(code).toBe(1);
    expect(stdout).toContain("could not be installed");
    expect(stderr).toContain("no network");
    expect(stderr).toContain("apt-get install");
  });

  it("is not installed over an older version", async ({ expect }) => {
    const path = pathWith({ "redis-server": 'echo "Redis server v=6.2.7"', "apt-get": APT });
    const { code, stderr } = await ensure(path, true);
    expect(code).toBe(1);
    expect(stderr).toContain("is version 6.2.7, but 7.0 or newer is needed");
    expect(() => readFileSync(join(path, "calls"))).toThrow("ENOENT");
  });
});

describe("versions", () => {
  it("are parsed from program output", ({ expect }) => {
    expect(parseVersion("Redis server v=7.0.15 sha=0")).toMatchObject({ major: 7, minor: 0 });
    expect(parseVersion("go version go1.26.8 linux/amd64")).toMatchObject({ major: 1, minor: 26 });
    expect(parseVersion("none")).toBeNull();
  });

  it("are compared numerically", ({ expect }) => {
    const version = { text: "22.9.0", major: 22, minor: 9 };
    expect(isAtLeast(version, 22, 12)).toBe(false);
    expect(isAtLeast(version, 9, 12)).toBe(true);
    expect(isAtLeast(version, 22, 9)).toBe(true);
  });
});
