import { execFile, execFileSync, spawn } from "node:child_process";
import { createHash } from "node:crypto";
import { once } from "node:events";
import {
  chmodSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { describe, it } from "vitest";
import { AS_WINDOWS } from "../../testing/processes/as-windows.ts";
import { createTempDir } from "../../testing/temp-dir.ts";
import { findProgram, isAtLeast, parseVersion } from "./programs.ts";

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

/** Runs `ensureRedisServer` as `npm start` does, as root or as a regular user. Prints the chosen programs to stderr. */
function ensure(path: string, isRoot: boolean, env: NodeJS.ProcessEnv = {}): Promise<Told> {
  const module = new URL("./redis-server.ts", import.meta.url).href;
  const script = `
    process.getuid = () => ${isRoot ? 0 : 1000};
    const { ensureRedisServer, redisProgram, redisCliProgram } = await import(${JSON.stringify(module)});
    process.exitCode = (await ensureRedisServer(console.log)) ? 0 : 1;
    if (process.exitCode === 0) console.error(redisProgram(), redisCliProgram());`;
  return new Promise((resolve) => {
    execFile(
      process.execPath,
      ["--input-type=module", "-e", script],
      { env: { PATH: path, EDGE_KV_PATTERNS_CACHE: createTempDir(), ...env } },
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

  it("is replaced by valkey-server only if no redis-server is suitable", async ({ expect }) => {
    const valkey = 'echo "Valkey server v=9.0.0"';
    const old = pathWith({
      "redis-server": 'echo "Redis server v=6.2.7"',
      "valkey-server": valkey,
    });
    const recent = pathWith({ "redis-server": REDIS });
    expect((await ensure(old, false)).stderr).toBe(`${old}/valkey-server valkey-cli\n`);
    expect((await ensure(`${old}:${recent}`, false)).stderr).toBe(
      `${recent}/redis-server redis-cli\n`,
    );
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

  it("is left to the user when it needs a password and cannot be unpacked", async ({ expect }) => {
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
    expect(stderr).toContain("conda install -c conda-forge redis-server");
  });

  it("is reported with the command when the installation fails", async ({ expect }) => {
    const path = pathWith({ "apt-get": 'echo "no network" >&2; exit 100' });
    const { code, stdout, stderr } = await ensure(path, true);
    expect(code).toBe(1);
    expect(stdout).toContain("could not be installed");
    expect(stderr).toContain("no network");
    expect(stderr).toContain("apt-get install");
  });

  it("leads to WSL 2 on Windows", async ({ expect }) => {
    expect((await ensure(pathWith({}), false, AS_WINDOWS)).stderr).toMatch(
      /^This command .* WSL 2/,
    );
  });

  it("is not installed over an older version", async ({ expect }) => {
    const path = pathWith({ "redis-server": 'echo "Redis server v=6.2.7"', "apt-get": APT });
    const { code, stderr } = await ensure(path, true);
    expect(code).toBe(1);
    expect(stderr).toContain("is version 6.2.7, but 7.0 or newer is needed");
    expect(() => readFileSync(join(path, "calls"))).toThrow("ENOENT");
  });
});

/** A machine whose real apt has a single source: a folder with a tiny redis-tools and the library that it needs. */
function debian({ version = "7.0.15", isTrusted = true } = {}) {
  const dir = createTempDir();
  const write = (path: string, text: string) => {
    mkdirSync(join(dir, path, ".."), { recursive: true });
    writeFileSync(join(dir, path), text, { mode: 0o755 });
  };
  const pack = (name: string, fields = "") => {
    const control = `Package: ${name}\nVersion: 5:${version}-1\nArchitecture: all\n${fields}`;
    write(`${name}/DEBIAN/control`, control);
    execFileSync("dpkg-deb", ["--nocheck", "-Znone", "--build", name, `${name}.deb`], {
      cwd: dir,
      stdio: "pipe",
    });
    const file = readFileSync(join(dir, `${name}.deb`));
    const hash = createHash("sha256").update(file).digest("hex");
    return `${control}Filename: ./${name}.deb\nSize: ${file.length}\nSHA256: ${hash}\n\n`;
  };
  write("redis-tools/usr/bin/redis-check-rdb", '#!/bin/sh\n. "$LD_LIBRARY_PATH/liblzf.so.1"');
  write("liblzf1/usr/lib/any/liblzf.so.1", `echo "Redis server v=${version}"`);
  write("Packages", pack("redis-tools", "Depends: liblzf1\n") + pack("liblzf1"));
  // The second source is broken, as one often is on a laptop.
  write(
    "sources.list",
    `deb ${isTrusted ? "[trusted=yes]" : ""} copy:${dir} ./\ndeb copy:${dir}/gone ./\n`,
  );
  write("status", "");
  write(
    "apt.conf",
    `Dir::Etc "${dir}"; Dir::State "${dir}"; Dir::State::status "${dir}/status"; APT::Sandbox::User "root";`,
  );
  const path = pathWith({});
  for (const name of ["apt-get", "dpkg", "dpkg-deb", "tar"])
    symlinkSync(findProgram(name) ?? "", join(path, name));
  const env = { APT_CONFIG: join(dir, "apt.conf"), EDGE_KV_PATTERNS_CACHE: join(dir, "my cache") };
  return {
    dir,
    write,
    cache: join(dir, "my cache", "redis-server"),
    start: (isRoot = false) => ensure(path, isRoot, env),
  };
}

describe("without root, the distribution's Redis", { tags: "apt" }, () => {
  it("is unpacked by two first starts at once, and later starts need no source", async ({
    expect,
  }) => {
    const { dir, cache, start } = debian();
    expect(await Promise.all([start(), start()])).toMatchObject([{ code: 0 }, { code: 0 }]);
    rmSync(join(dir, "Packages"));
    const stderr = `${cache}/unpacked/redis-server ${cache}/unpacked/redis-cli\n`;
    expect(await start()).toEqual({ code: 0, stdout: "", stderr });
  });

  it("is also what root gets while another apt holds the lock", async ({ expect }) => {
    const { dir, cache, write, start } = debian();
    write("lists/partial/.keep", "");
    // This update keeps the lock until its input ends.
    const hook = "APT::Update::Pre-Invoke::=echo locked; cat";
    const env = { ...process.env, APT_CONFIG: join(dir, "apt.conf") };
    const other = spawn("apt-get", ["-qq", "-o", hook, "update"], { env });
    await once(other.stdout, "data");
    const { code, stderr } = await start(true);
    other.stdin.end();
    await once(other, "exit");
    expect(stderr).toContain("Could not get lock");
    expect(stderr).toContain(`${cache}/unpacked/redis-server`);
    expect(code).toBe(0);
  });

  it("replaces an interrupted download and a copy that no longer runs", async ({ expect }) => {
    const { write, cache, start } = debian();
    write("my cache/redis-server/downloads/apt-1/half.deb", "");
    write("my cache/redis-server/unpacked/redis-server", "#!/bin/sh\nexit 127");
    expect((await start()).stdout).toContain("is installed: 7.0.15");
    expect(readdirSync(cache)).toEqual(["unpacked"]);
  });

  it.for([
    ["is too old", { version: "6.0.16" }, "redis-tools.deb", "has only Redis 6.0.16"],
    ["is not signed", { isTrusted: false }, null, "does not have a Release file"],
    ["is out of reach", {}, "Packages", "Check your network connection"],
    ["arrives only in part", {}, "liblzf1.deb", "Check your network connection"],
  ] as const)("is not used if it %s", async ([, options, missing, message], { expect }) => {
    const { dir, cache, start } = debian(options);
    if (missing !== null) rmSync(join(dir, missing));
    const { code, stderr } = await start();
    expect(stderr).toContain(message);
    expect(stderr).toContain("conda install");
    expect([code, readdirSync(cache)]).toEqual([1, []]);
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
