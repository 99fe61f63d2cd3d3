import { existsSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { parseEnv } from "node:util";
import { describe, it } from "vitest";
import { readConfig } from "../../../shared/config/config.ts";
import { appInstance } from "../../stack/supervisor/app-instance.ts";
import { callRedis } from "../../testing/processes/stack-calls.ts";
import { freeBases } from "../../testing/processes/started-stack.ts";
import type { Store } from "../project/app-needs.ts";
import { readInvocation } from "../project/invocation.ts";
import { readProject, stateFolder } from "../project/project.ts";
import { type Files, projectFolder } from "../project/test/project-folder.ts";
import { openEnvironment } from "./app-environment.ts";
import { otherWorkers } from "./app-run.ts";
import { undeclaredNotice, variablesFile } from "./app-variables.ts";
import { usesPackage } from "./app-workers.ts";

const OWN_KEYS = JSON.stringify([
  { id: "local", sha256: "a".repeat(64), tenant: "main", scopes: ["read"] },
]);

function projectWith(files: Files = {}, shell: NodeJS.ProcessEnv = {}) {
  const { dir, read } = projectFolder({ "data/.gitignore": "*", "wrangler.toml": "", ...files });
  const dataDir = join(dir, "data");
  const logged: string[] = [];
  const open = async (stores: readonly Store[] = [], args: readonly string[] = []) => {
    const words = args[0] === "node" ? args : ["wrangler", "dev", ...args];
    const invocation = readInvocation(words, { cwd: dir, env: shell });
    return openEnvironment({
      project: invocation.project,
      file: variablesFile(invocation),
      others: otherWorkers(invocation)
        .filter(({ project }) => usesPackage(project))
        .map((other) => ({
          project: other.project,
          file: variablesFile(other),
        })),
      dataDir,
      stateDir: join(dir, "state"),
      stores,
      requested: [],
      isSingleDatabase: false,
      redisPort: (await freeBases()).redisPort,
      typed: { usage: "dev", argv: [] },
      stopped: new AbortController().signal,
      log: (line) => logged.push(line),
    });
  };
  return { dir, dataDir, open, read, logged };
}

describe("the variables of dev", () => {
  const GUARD = readFileSync(
    join(import.meta.dirname, "../init/templates/example-only.ts"),
    "utf8",
  );

  it.for([
    [{ "guard.ts": GUARD }, "local"],
    [{ "wrangler.toml": 'vars.KV_EXAMPLES = "false"' }, "local"],
    [{ ".dev.vars": "KV_EXAMPLES=false\n" }, undefined],
    [{ "a.ts": "" }, undefined],
  ] as const)("with %j set KV_EXAMPLES to %s", async ([files, value], { expect }) => {
    const { open } = projectWith({ "a.ts": 'app.get("/", exampleOnly, hello);', ...files });
    const { variables, close } = await open();
    await close();
    expect(variables["KV_EXAMPLES"]).toBe(value);
  });

  it.for([
    ["CORS_ORIGINS", 'c.env.CORS_ORIGINS ?? "http://localhost:5173"'],
    ["CORS_ORIGINS", 'const { CORS_ORIGINS = "*", DB } = c.env;'],
    ["API_KEYS", 'env(c)["API_KEYS"]?.split(",")'],
  ] as const)("leave %s to an app that reads it: %s", async ([name, code], { expect }) => {
    const { open, logged } = projectWith({ "a.ts": code });
    const { variables, close } = await open();
    await close();
    expect(variables).not.toHaveProperty(name);
    expect(logged).toEqual([expect.stringContaining(`Your code reads ${name},`)]);
    expect(readConfig(variables)).toMatchObject({ corsOrigins: ["localhost"], apiKeys: [{}, {}] });
  });

  it("are not taken from a running stack that lacks the app's Postgres", async ({ expect }) => {
    const { open } = projectWith({
      "data/stack.json": JSON.stringify({ pid: process.pid, postgres: null }),
    });
    await expect(open(["postgres"])).rejects.toThrow("needs Postgres, but the running stack");
  });

  it("do not take a constant or a longer name for such a read", async ({ expect }) => {
    const { open, logged } = projectWith({ "a.ts": "const CORS_ORIGINS = env.MY_CORS_ORIGINS;" });
    const { variables, close } = await open();
    await close();
    expect([variables["CORS_ORIGINS"], logged]).toEqual(["localhost", []]);
  });

  it.for([
    ["http://localhost:8079", true],
    ["https://redis.example", false],
  ] as const)("override %s in vars (notice: %s)", async ([url, hasNotice], { expect }) => {
    const { open, logged } = projectWith({
      "wrangler.toml": `vars.UPSTASH_REDIS_REST_URL = "${url}"`,
    });
    const { variables, close } = await open();
    await close();
    expect(variables["UPSTASH_REDIS_REST_URL"]).toContain("127.0.0.1");
    const notice = /overrides UPSTASH_REDIS_REST_URL from .*wrangler\.toml.*\.dev\.vars/;
    expect(logged.some((line) => notice.test(line))).toBe(hasNotice);
  });

  it("override a local Postgres in vars with a notice, unless it is also in .dev.vars", async ({
    expect,
  }) => {
    const own = 'DATABASE_URL = "postgres://me@localhost/app"';
    const run = async (files: Files) => {
      const { open, logged } = projectWith({ "wrangler.toml": `vars.${own}`, ...files });
      const { variables, close } = await open(["postgres"]);
      await close();
      const hasNotice = logged.some((line) => /overrides DATABASE_URL .*\.dev\.vars/.test(line));
      return { isOverridden: "DATABASE_URL" in variables, hasNotice };
    };
    expect(await run({})).toEqual({ isOverridden: true, hasNotice: true });
    expect(await run({ ".dev.vars": own })).toEqual({ isOverridden: false, hasNotice: false });
  });

  it.for([
    [{}, "durable-objects"],
    [{ "a.ts": 'import { Redis } from "@upstash/redis";' }, "redis"],
    [{ ".dev.vars": "UPSTASH_REDIS_REST_URL=https://redis.example" }, "redis"],
    [{ "wrangler.toml": "" }, undefined],
  ] as const)(
    "leave the rate limits of another state folder where a Worker with %j had them",
    async ([files, store], { expect }) => {
      const { open, logged } = projectWith({
        "wrangler.toml": 'migrations = [{ tag = "1", new_sqlite_classes = ["LimitCounter"] }]',
        [`state/v3/do/app-LimitCounter/${"a".repeat(64)}.sqlite`]: "",
        ...files,
      });
      const { variables, close } = await open(["redis"]);
      await close();
      expect(variables["RATE_LIMIT_STORE"]).toBe(store);
      expect(logged.some((line) => line.startsWith("RATE_LIMIT_STORE is not set"))).toBe(!!store);
    },
  );

  it("extend the user's own variables, which keep working", async ({ expect }) => {
    const own = `API_KEYS='${OWN_KEYS}'\nUPSTASH_REDIS_REST_URL=https://redis.example\nDATABASE_URL=mine\n`;
    const { open, read, dataDir } = projectWith({
      ".dev.vars": own,
      "wrangler.toml": 'vars.SESSION_SECRETS = "mine"',
    });
    const { variables, close } = await open(["redis-nodes", "postgres"]);
    const { apiKeys } = readConfig(parseEnv(read(".dev.vars")));
    expect(apiKeys?.map(({ id }) => id)).toEqual(["local", "edge-kv-local", "edge-kv-page"]);
    expect(
      Object.keys(variables).filter((name) => /REDIS|DATABASE|SECRETS|INSTANCE/.test(name)),
    ).toEqual([]);
    expect(existsSync(join(dataDir, "redis"))).toBe(false);
    await close();
    expect(read(".dev.vars")).toBe(own);
  });

  it.for([
    [".env", [], ".env.local"],
    [".dev.vars.staging", ["--env", "staging"], ".dev.vars.staging"],
    ["mine.env", ["--env-file=mine.env"], "mine.env"],
    ["a.env", ["--env-file=a.env", "--env-file=b.env"], "a.env"],
    ["b.env", ["--env-file", "a.env", "b.env", "--local"], "a.env"],
  ] as const)("do not hide %s", async ([own, args, written], { expect }) => {
    const { open, read, dir } = projectWith({ [own]: "SESSION_SECRETS=mine\n" });
    const { variables, close } = await open([], args);
    expect(read(written)).toContain("API_KEYS=");
    expect(variables).not.toHaveProperty("SESSION_SECRETS");
    expect(existsSync(join(dir, ".dev.vars"))).toBe(false);
    await close();
  });
});

describe("a variable from the shell", () => {
  const shell = { DATABASE_URL: "postgres://mine" };

  it.for<[string, Files, NodeJS.ProcessEnv, string[]]>([
    ["a declared secret", { "wrangler.toml": 'secrets.required = ["DATABASE_URL"]' }, shell, []],
    ["the whole environment", {}, { ...shell, CLOUDFLARE_INCLUDE_PROCESS_ENV: "true" }, []],
    ["what another program reads", { ".env": "" }, shell, ["node", "server.js"]],
  ])("is neither hidden nor replaced: %s", async ([, files, env, args], { expect }) => {
    const { open, read, dir } = projectWith(files, env);
    const { variables, close } = await open(["postgres"], args);
    expect(variables).not.toHaveProperty("DATABASE_URL");
    expect(existsSync(join(dir, ".dev.vars"))).toBe(false);
    expect(read(".env.local")).toContain("API_KEYS=");
    await close();
  });
});

describe("a blank variable", () => {
  it.for([
    [".dev.vars", [], ".dev.vars"],
    [".env.qa", ["--env", "qa"], ".env.qa.local"],
    ["b.env", ["--env-file", "a.env", "b.env"], "b.env"],
  ] as const)("in %s counts as not set", async ([path, args, written], { expect }) => {
    const own = 'UPSTASH_REDIS_REST_URL=""\nAPI_KEYS=';
    const { open, read } = projectWith({ [path]: own });
    const { close } = await open(["redis"], args);
    const seen = parseEnv(read(written));
    await close();
    expect(seen["UPSTASH_REDIS_REST_URL"]).toMatch("http://127.0.0.1:");
    expect(seen["API_KEYS"]).toMatch("sha256");
    expect(read(path)).toBe(own);
  });
});

describe("a Redis that only the vars of the configuration name", () => {
  it("is replaced by a local one, because its token is missing here", async ({ expect }) => {
    const { open } = projectWith({
      "wrangler.toml": '[vars]\nUPSTASH_REDIS_REST_URL = "https://redis.example"',
    });
    const { variables, close } = await open();
    await close();
    expect(variables["UPSTASH_REDIS_REST_URL"]).toMatch("http://127.0.0.1:");
  });
});

describe("local data", () => {
  const counter = `.wrangler/state/v3/do/app-LimitCounter/${"0".repeat(64)}.sqlite`;

  it("stays visible when the user adds a Redis of their own", async ({ expect }) => {
    const { open } = projectWith({
      [counter]: "",
      ".dev.vars": "UPSTASH_REDIS_REST_URL=https://redis.example",
      "wrangler.toml": '[env.production.vars]\nRATE_LIMIT_STORE = "durable-objects"',
    });
    const { variables, close } = await open(["redis"]);
    await close();
    expect(variables["RATE_LIMIT_STORE"]).toBe("durable-objects");
  });

  it("stays visible when Redis is added, including data from an earlier version", async ({
    expect,
  }) => {
    const { open, dir, dataDir } = projectWith({ [counter]: "" });
    const { variables, close } = await open(["redis"]);
    const { UPSTASH_REDIS_REST_URL: url = "", UPSTASH_REDIS_REST_TOKEN: token = "" } = variables;
    // The data as a Worker stored it under `start --dev-vars`.
    await callRedis({ url, token }, "SET", "dev:leaderboard:-:main:wins", "1").finally(close);
    expect(readConfig(variables)).toMatchObject({
      instance: "main",
      limitStore: { kind: "objects" },
      databaseUrl: null,
    });
    expect(await appInstance({ dataDir, projectDir: dir })).toBe(null);
    rmSync(join(dataDir, "app-instance"));
    expect(await appInstance({ dataDir, projectDir: dir })).toBe("dev");
  });
});

it.for([
  ["cloudflare.config.ts", "", 'bindings.text(mode === "development"', ".cloudflare/state"],
  ["wrangler.toml", "[secrets]", "KV_EXAMPLES to vars", ".wrangler/state"],
] as const)(
  "names the examples' setting and the state folder for %s",
  ([name, text, advice, folder], { expect }) => {
    const project = readProject(join(projectFolder({ [name]: text }).dir, name));
    const notice = undeclaredNotice(project, { API_KEYS: "[]", KV_EXAMPLES: "local" });
    expect(notice).toMatch(/needs: API_KEYS$/m);
    expect(notice).toContain(advice);
    expect(stateFolder(project)).toBe(folder);
  },
);

describe("several Workers under dev", () => {
  const USES_PACKAGE = 'import { patterns } from "edge-kv-patterns";';
  const WORKERS = { "index.ts": USES_PACKAGE, "b/wrangler.toml": "", "b/index.ts": USES_PACKAGE };
  const BOTH = ["-c", "wrangler.toml", "-c", "b/wrangler.toml"];
  const LEGACY = { "data/app-instance": "dev\n" };

  it("each get the variables in the file that they read, unless they do not use the package", async ({
    expect,
  }) => {
    const { open, read, dir, logged } = projectWith({
      ...WORKERS,
      "b/.env": "A=1",
      "c/wrangler.toml": "",
      mine: "",
    });
    const { variables, close } = await open(
      [],
      [...BOTH, "-c", "c/wrangler.toml", "--env-file", "mine"],
    );
    expect(parseEnv(read("b/.env.local"))).toEqual(variables);
    expect(existsSync(join(dir, "c/.dev.vars"))).toBe(false);
    await close();
    expect(existsSync(join(dir, "b/.env.local"))).toBe(false);
    expect(logged).toEqual([]);
  });

  it.for([
    [LEGACY, "dev", false],
    [{ ".dev.vars": "INSTANCE=mine" }, "mine", false],
    [{ ...LEGACY, "b/.dev.vars": "INSTANCE=b" }, "b", true],
    [{ ...LEGACY, "b/wrangler.toml": 'vars.INSTANCE = "b"' }, undefined, true],
    [{ ...LEGACY, "b/.edge-kv-patterns/app-instance": "" }, undefined, true],
    [{ "b/.edge-kv-patterns/app-instance": "dev\n" }, "dev", true],
  ] as const)(
    "with %j give the second the instance %s",
    async ([files, instance, isSplit], { expect }) => {
      const { open, read, logged } = projectWith({ ...WORKERS, ...files });
      const { close } = await open([], BOTH);
      expect(parseEnv(read("b/.dev.vars"))["INSTANCE"]).toBe(instance);
      expect(logged.join().includes("different values of INSTANCE")).toBe(isSplit);
      await close();
    },
  );

  it("keep their own settings if they share a file", async ({ expect }) => {
    const { open, read, dir } = projectWith({
      ...WORKERS,
      "wrangler.toml": 'vars.SESSION_SECRETS = "mine"',
      "b.toml": "",
    });
    const { close } = await open([], ["-c", "wrangler.toml", "-c", "b.toml"]);
    expect(read(".dev.vars").match(/^(?:API_KEYS|SESSION_SECRETS)/gm)).toEqual(["API_KEYS"]);
    await close();
    expect(existsSync(join(dir, ".dev.vars"))).toBe(false);
  });

  it("leave no variables behind if one file cannot be used", async ({ expect }) => {
    const { open, dir } = projectWith({ ...WORKERS, "b/.dev.vars": "not a variable" });
    await expect(open([], BOTH)).rejects.toThrow("b/.dev.vars");
    expect(existsSync(join(dir, ".dev.vars"))).toBe(false);
  });

  it("cause one warning for the classes that both own", async ({ expect }) => {
    const owner =
      'migrations = [{ tag = "1", new_sqlite_classes = ["LockServer", "SstableStore", "LimitCounter"] }]\n';
    const binding =
      'durable_objects.bindings = [{ name = "LIMIT_COUNTER", class_name = "LimitCounter", script_name = "a" }]';
    const { open, logged } = projectWith({
      "wrangler.toml": owner,
      "b/wrangler.toml": owner + binding,
    });
    await (await open([], BOTH)).close();
    expect(logged).toEqual([expect.stringContaining("their own LockServer, SstableStore, so")]);
  });

  it("include Vite's auxiliary Workers", ({ expect }) => {
    const { dir } = projectWith({
      ...WORKERS,
      "vite.config.js": `import { cloudflare } from "@cloudflare/vite-plugin";
cloudflare({ auxiliaryWorkers: [{ configPath: "b/wrangler.toml" }] });`,
    });
    const others = otherWorkers(readInvocation(["vite"], { cwd: dir, env: {} }));
    expect(others.map(({ project }) => project.dir)).toEqual([join(dir, "b")]);
  });
});
