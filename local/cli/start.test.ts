import { execFile, spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import { join } from "node:path";
import { describe, it } from "vitest";

interface RunResult {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

function run(script: string, ...argv: readonly string[]): Promise<RunResult> {
  return new Promise((resolve) => {
    execFile(
      process.execPath,
      [join(import.meta.dirname, script), ...argv],
      (error, stdout, stderr) => {
        const code = error === null ? 0 : typeof error.code === "number" ? error.code : 1;
        resolve({ code, stdout, stderr });
      },
    );
  });
}

const SCRIPTS = [
  "start.ts",
  "exec/main.ts",
  "../testing/test.ts",
  "../testing/check.ts",
  "doctor/main.ts",
  "deploy/main.ts",
  "../make-secret.ts",
];

describe("every command", () => {
  it.for(SCRIPTS)(
    "%s prints its usage for --help, and exits with code 2 for an unknown option",
    async (script, { expect }) => {
      const [help, wrong] = await Promise.all([run(script, "--help"), run(script, "--hepl")]);
      expect(help).toMatchObject({ code: 0, stderr: "" });
      expect(help.stdout).toMatch(/Usage: (npm|node) /);
      expect(wrong).toMatchObject({ code: 2, stdout: "" });
      expect(wrong.stderr).toContain("Unknown option --hepl.");
    },
  );
});

describe("node local/make-secret.ts", () => {
  it("rejects an unknown scope, and prints no value", async ({ expect }) => {
    const { code, stdout, stderr } = await run("../make-secret.ts", "API_KEYS", "--scopes", "raed");
    expect([code, stdout]).toEqual([2, ""]);
    expect(stderr).toContain('There is no scope "raed"');
  });

  it("warns that an option does not apply to SESSION_SECRETS", async ({ expect }) => {
    const { code, stderr } = await run("../make-secret.ts", "SESSION_SECRETS", "--tenant", "acme");
    expect(code).toBe(0);
    expect(stderr).toContain("--tenant only applies to API_KEYS.\n");
  });

  it.for([true, false])(
    "shows a piped signing secret only on a terminal (%s)",
    (isTTY, { expect }) => {
      const preload = `--import=data:text/javascript,process.stderr.isTTY=${isTTY}`;
      const args = [preload, join(import.meta.dirname, "../make-secret.ts"), "SESSION_SECRETS"];
      const { stdout, stderr } = spawnSync(process.execPath, args, { encoding: "utf8" });
      const secrets = Object.values<string>(JSON.parse(stdout));
      expect(secrets.map((secret) => stderr.includes(secret))).toEqual([isTTY]);
    },
  );

  it("shows a piped API_KEYS too", async ({ expect }) => {
    const { stdout, stderr } = await run("../make-secret.ts", "API_KEYS");
    expect(JSON.parse(stdout)).toBeTypeOf("object");
    expect(stderr).toContain(`Cloudflare never shows it again:\n${stdout}`);
  });

  it("limits a key to patterns", async ({ expect }) => {
    const limit = ["--scopes", "read", "--patterns", "leaderboard,cache-aside"];
    const { stdout } = await run("../make-secret.ts", "API_KEYS", ...limit);
    expect(JSON.parse(stdout)[0].scopes).toEqual(["leaderboard:read", "cache-aside:read"]);
  });

  it.for([
    ["--patterns=leaderbord", "must be one or more of"],
    ["SESSION_SECRETS", "Specify one secret"],
    ["--patterns=", "--patterns"],
    ["--patterns=leaderboard --scopes=read,operator", "choose the scopes from read, write, admin"],
    ["--scopes=read,leaderboard:read", "Either all of a key's scopes name a pattern"],
  ] as const)("generates no key with %s", async ([options, message], { expect }) => {
    const { code, stdout, stderr } = await run(
      "../make-secret.ts",
      "API_KEYS",
      ...options.split(" "),
    );
    expect([code, stdout]).toEqual([2, ""]);
    expect(stderr).toContain(message);
  });
});

describe("npm start -- --only", () => {
  it.for(["redis-http", "neon-http"])("%s prints its own help", async (part, { expect }) => {
    for (const argv of [
      ["--only", part, "--help"],
      [`--only=${part}`, "--help"],
    ]) {
      const { code, stdout } = await run("start.ts", ...argv);
      expect(code).toBe(0);
      expect(stdout).toContain(`--only ${part}`);
    }
  });

  it("lists the valid parts, and suggests the closest one", async ({ expect }) => {
    const { code, stderr } = await run("start.ts", "--only", "redis-htp");
    expect(code).toBe(2);
    expect(stderr).toContain('redis-http or neon-http, not "redis-htp". Did you mean redis-http?');
  });
});

describe("make-secret", () => {
  it("generates an API key, with its hash on stdout and the key itself on stderr", async ({
    expect,
  }) => {
    const { stdout, stderr } = await run("../make-secret.ts", "API_KEYS", "--tenant", "acme");
    const [, key = ""] = /: (ekv_\S+)/.exec(stderr) ?? [];
    expect(stdout).not.toContain(key);
    expect(JSON.parse(stdout)).toEqual([
      {
        id: "first",
        sha256: createHash("sha256").update(key).digest("hex"),
        tenant: "acme",
        scopes: ["read", "write"],
      },
    ]);
  });
});
