import { execFile } from "node:child_process";
import { once } from "node:events";
import { existsSync, lstatSync } from "node:fs";
import { mkdir, mkdtemp, readdir, readFile, rm, symlink, writeFile } from "node:fs/promises";
import { request } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { promisify } from "node:util";
import { afterAll, beforeAll, describe, expect, inject, it, onTestFinished } from "vitest";
import { createClient } from "../../../shared/client/index.ts";
import { PATTERNS } from "../../../shared/patterns.ts";
import { readApp } from "../../cli/dev/app-file.ts";
import { RELAY_VARIABLE } from "../../cli/dev/objects/wire.ts";
import { createTestApp } from "../../cli/harness/index.ts";
import { TSCONFIG } from "../../cli/init/project-files.ts";
import { readProject, setting } from "../../cli/project/project.ts";
import { ROOT } from "../../command-support/install-location.ts";
import { QUIET_WRANGLER_ENV } from "../../command-support/shell-environment.ts";
import { appInstance } from "../../stack/supervisor/app-instance.ts";
import { parseAppFiles } from "../../testing/pages/page-examples.ts";
import { moduleWorker, startMiniflare } from "../../testing/processes/miniflare.ts";
import { freeBases } from "../../testing/processes/started-stack.ts";
import { type InstalledPackage, installPackage } from "./installed-package.ts";
import { runDev } from "./run-dev.ts";

const WITHIN = { timeout: 60_000, interval: 100 };
const run = promisify(execFile);
const tool = (name: string) => join(ROOT, "node_modules", ".bin", name);
const init = (...args: readonly string[]) =>
  run(process.execPath, [join(ROOT, "local/cli/init/main.ts"), ...args], {
    cwd: installed.folder,
  });

let installed: InstalledPackage;

beforeAll(async () => {
  const empty = await mkdtemp(join(tmpdir(), "empty-"));
  installed = await installPackage(empty);
  await rm(empty, { recursive: true });
  for (const name of ["wrangler", "vitest"])
    await symlink(join(ROOT, "node_modules", name), join(installed.folder, "node_modules", name));
});

afterAll(() => installed?.remove());

/** Runs a command of the package in a project, as its user would. */
const command = (project: string, module: string, ...args: readonly string[]) =>
  run(process.execPath, [join(ROOT, "local/cli", module), ...args], {
    cwd: join(installed.folder, project),
  });

const dev = (project: string, passedOn = ["--inspector-port", "0"]) =>
  runDev(join(installed.folder, project), ["--", ...passedOn]);

describe("the project that init writes", () => {
  it("limits, locks and stores without any database, and passes its own test", async () => {
    await init("small");
    const projectDir = join(installed.folder, "small");
    // Follow the instructions that earlier versions of `start` printed.
    const own = "INSTANCE='dev'\n";
    await writeFile(join(projectDir, ".dev.vars"), own);
    const { call, output, running, stop } = await dev("small");
    const fence = async () => JSON.parse((await call("POST", "/invoices")).body).fence;
    expect(await fence()).toBeLessThan(await fence());
    expect((await call("POST", "/store/visits/home")).body).toBe('{"visits":1}');
    // On a busy machine, some requests may pass uncounted, and the limit refills in the meantime.
    await expect.poll(async () => (await call("GET", "/")).status, WITHIN).toBe(429);
    expect([...running("redis"), ...running("postgres")]).toEqual([]);
    expect(output()).toMatch(/Console +http:\/\/\S+\n {2}API +\S+\/_kv /);
    const { stdout: report } = await command(
      "small",
      "smoke/main.ts",
      "--pattern",
      "distributed-lock",
    );
    expect(report).toMatch(/^health +warning: .*status 404/m);
    await expect(command("small", "dev/main.ts")).rejects.toThrow("dev is already running");

    expect(await stop("SIGHUP")).toEqual([0, null]);
    expect(running("workerd")).toEqual([]);
    expect(await readFile(join(projectDir, ".dev.vars"), "utf8")).toBe(own);
    // Only the Durable Objects show which instance the project has used.
    expect(await appInstance({ dataDir: projectDir, projectDir })).toBe("dev");
    await rm(join(projectDir, ".dev.vars"));
    const { PATH, NODE_COMPILE_CACHE } = process.env;
    const env = { PATH, NODE_COMPILE_CACHE, ...QUIET_WRANGLER_ENV, NO_COLOR: "1" };
    const { stdout } = await run(tool("vitest"), ["run"], { cwd: projectDir, env });
    expect(stdout).toMatch(/Tests +1 passed/);
  });

  it("with every pattern has the right types, serves each request, and can be backed up", async () => {
    const [first, ...others] = PATTERNS.map(({ id }) => id);
    const { stdout } = await init("all", "--with", `${first}`, "--with", others.join(","));
    const asInTheManual = `import { env } from "cloudflare:workers";
export const scheduled = (_: ScheduledController, own: Env = env) => own;`;
    await writeFile(join(installed.folder, "all/src/cron.ts"), asInTheManual);
    const ownTest = `import type { TestApp } from "edge-kv-patterns/testing";
const init = { method: "POST", headers: new Headers(), body: new URLSearchParams() };
export const send = (app: TestApp) => [app.fetch("/", init), app.visitor().fetch("/", init)];
export const mistake = (app: TestApp) => app.signIn({ userId: 1 });`;
    await writeFile(join(installed.folder, "all/test/own.ts"), ownTest);
    const checked = await run(tool("tsc"), ["-p", join(installed.folder, "all")]).catch(Object);
    expect(checked.stdout).toMatch(/^\S*test\/own\.ts\(4,\d+\): error TS2322.*\n$/);
    const { call, output, dataDir, redisPort, running, ended } = await dev("all");
    const requests = [...stdout.matchAll(/curl (?:-X (\w+) )?http:\/\/localhost:\d+(\S+)/g)];
    expect(requests).toHaveLength(PATTERNS.length);
    for (const [, method = "GET", path = ""] of requests)
      expect({ path, ...(await call(method, path)) }, output()).toMatchObject({
        path,
        status: 200,
      });
    await expect.poll(output, WITHIN).toMatch(/Mailing.*mug/s);
    expect(running("postgres")).toEqual([]);
    const { port } = new URL(readApp(dataDir)?.url ?? "");
    for (const host of ["app.example.com", "localhost.example.com"])
      for (const [, method = "GET", path = ""] of requests) {
        const sent = request({ host: "localhost", port, method, path, headers: { host } }).end();
        const [response] = await once(sent, "response");
        expect(await text(response), host + path).toMatch(/^Not found\. Examples/);
      }

    const [redis] = running(`redis-server 127.0.0.1:${redisPort}`);
    process.kill(redis?.pid ?? expect.unreachable(), "SIGKILL");
    await expect.poll(output, WITHIN).toMatch(/Redis main stopped.*Redis main is running again/s);
    expect((await call("POST", "/wins/ada")).body).toContain('"score":2');

    await command("all/src", "backup/export.ts", "--all", "../backup");
    const app = readApp(dataDir) ?? expect.unreachable();
    const kv = createClient(app);
    await Promise.all([kv.store("visits").delete("home"), kv.ring.delete("visits")]);
    const target = ["--target", new URL(app.url).origin];
    await command("all", "backup/import.ts", "--all", "backup", "--merge", ...target);
    expect([await kv.store("visits").get("home"), await kv.ring.get("visits")]).toEqual([1, 1]);

    for (const { pid } of running("wrangler.js")) process.kill(pid, "SIGKILL");
    expect(await ended).toEqual([137, null]);
    expect([...running("workerd"), ...running("redis")]).toEqual([]);
    expect(existsSync(join(installed.folder, "all", ".dev.vars"))).toBe(false);
  });
});

describe("an existing Worker after init --apply", () => {
  it("keeps its routes, passes its type check, hides its examples, and shares no data with its Preview", async () => {
    const projectDir = join(installed.folder, "own");
    await mkdir(projectDir);
    const config = 'name = "own"\nmain = "index.ts"\ncompatibility_date = "2026-10-23"\n';
    await writeFile(join(projectDir, "wrangler.toml"), config);
    const entry =
      'import { Hono } from "hono";\nexport default new Hono().post("/", (c) => c.text("own"));';
    await writeFile(join(projectDir, "index.ts"), entry);
    await writeFile(join(projectDir, "tsconfig.json"), TSCONFIG.replace('"src"', '"."'));
    await init("own", "--apply", "--with", "leaderboard");
    await run(tool("tsc"), ["-p", projectDir]).catch(({ stdout }) => expect.unreachable(stdout));

    const project = readProject(join(projectDir, "wrangler.toml"));
    const { code } = await installed.bundle("own/index.ts");
    const { INSTANCE: _, ...secrets } = inject("workerBindings");
    const [deployed, preview] = [setting(project, "vars"), setting(project, "previews", "vars")];
    const turnedOn = [deployed, preview].map((vars) => ({ ...Object(vars), KV_EXAMPLES: "true" }));
    const workers = [...turnedOn, deployed].map((vars, at) => ({
      ...moduleWorker(code),
      name: `worker-${at}`,
      bindings: { ...secrets, ...Object(vars) },
    }));
    const runtime = startMiniflare(workers);
    onTestFinished(() => runtime.dispose());
    const post = async (name: string, path: string) =>
      (
        await (await runtime.getWorker(name)).fetch(`http://localhost${path}`, { method: "POST" })
      ).text();
    expect(await post("worker-0", "/")).toBe("own");
    const win = `/_kv-examples/wins/${crypto.randomUUID()}`;
    expect(await post("worker-2", win)).toMatch(/^Not found/);
    const scores = [];
    for (const name of ["worker-0", "worker-0", "worker-1"])
      scores.push(JSON.parse(await post(name, win)).score);
    expect(scores).toEqual([1, 2, 1]);
  });

  it.for([
    [
      "a single-page app",
      { assets: { directory: "public", not_found_handling: "single-page-application" } },
      /^(?!.*withPatterns)/,
    ],
    ["a class that init cannot see", { main: "index.js" }, /cannot wrap a class.*kvRoutes\.fetch/],
  ] as const)("still serves the pages of %s", async ([name, settings, logged]) => {
    const root = join(installed.folder, name);
    await mkdir(join(root, "public"), { recursive: true });
    const files = {
      "wrangler.json": JSON.stringify({
        name: "app",
        compatibility_date: "2026-10-23",
        ...settings,
      }),
      "public/index.html": "page",
      "index.js": `import { WorkerEntrypoint } from "cloudflare:workers";
        const create = () => class extends WorkerEntrypoint { fetch() { return new Response("page"); } };
        export default create();`,
    };
    for (const [path, content] of Object.entries(files)) await writeFile(join(root, path), content);
    await init(name, "--apply", "--with", "bloom-sstable");
    const app = createTestApp({ root });
    onTestFinished(() => app.close());
    await app.listen();
    expect(await (await app.fetch("/deep/link")).text()).toBe("page");
    await expect.poll(() => JSON.stringify(app.getLogs())).toMatch(logged);
  });

  it("serves its health check, which smoke tells from a page with status 200", async () => {
    const projectDir = join(installed.folder, "watched");
    await mkdir(projectDir);
    const config = {
      name: "app",
      main: "index.ts",
      compatibility_date: "2026-10-23",
      routes: ["app.example.com/*"],
    };
    await writeFile(join(projectDir, "wrangler.json"), JSON.stringify(config));
    await writeFile(
      join(projectDir, "index.ts"),
      'export default { fetch: () => new Response("home") };',
    );
    await init("watched", "--apply", "--with", "monitoring,bloom-sstable");
    const { call } = await dev("watched");
    await expect
      .poll(async () => (await call("GET", "/health/ready")).body, WITHIN)
      .toContain('"status":"ready"');
    expect((await call("POST", "/_kv-examples/store/visits/home")).status).toBe(200);
    expect((await call("GET", "/metrics/sales")).body).toBe("home");
    const smoke = async (...args: string[]) =>
      (await command("watched", "smoke/main.ts", ...args)).stdout;
    expect(await smoke()).toMatch(/^health +(not_)?ready, /m);
    expect(await smoke("--health", "/up")).toMatch(/^health +warning: \/up .*status 200/m);
  });
});

describe("llms.txt", () => {
  const typeFaults = (...args: readonly string[]) =>
    run(tool("tsc"), args, { cwd: installed.folder }).then(
      () => "",
      ({ stdout }) => stdout,
    );

  it("has a Worker that compiles, and passes its test", async () => {
    await init("chat", "--with", "session-store,line-streams");
    const files = {
      ...parseAppFiles(await readFile(join(ROOT, "local/build/llms-app.txt"), "utf8"), "llms"),
      "src/own.ts": `export const verifyPassword = async (form: Record<string, unknown>) =>
          form["password"] === "right" && { id: String(form["email"]) };
        export async function* askModel(_: { signal: AbortSignal }) { yield "Hello"; }
        export const entries = (kv: import("edge-kv-patterns").Kv) => Array.fromAsync(kv.store("a").list());`,
    };
    expect(Object.keys(files)).toEqual([
      "wrangler.jsonc",
      "src/index.ts",
      "src/register.ts",
      "test/worker.test.ts",
      "src/own.ts",
    ]);
    for (const [path, code] of Object.entries(files))
      await writeFile(join(installed.folder, "chat", path), code);
    expect(await typeFaults("-p", "chat")).toBe("");
    const args = ["--stores-only", "--", tool("vitest"), "run", "--no-color"];
    expect((await command("chat", "exec/main.ts", ...args)).stdout).toMatch(/Tests +1 passed/);
  });

  it("declares every type that it names, and simplifies none into something that the library rejects", async () => {
    const page = await readFile(join(ROOT, "llms.txt"), "utf8");
    const blocks = page.matchAll(/^```ts\n((?:interface|\/\/|import type) .*?)^```$/gms);
    const checks = `
      export const policies = (given: InlinePolicies) => real.rateLimit({ policies: given });
      export const rotate = (of: sessions.CurrentSession, why: Parameters<CurrentSession["rotateOrThrow"]>[0]) => of.rotateOrThrow(why);
      export const test = (options: TestAppOptions, user: TestSignIn) => testing.createTestApp(options).signIn(user);
      export const problem = (error: library.KvError): Problem => error.problem;
      export const kv = (given: Kv) => [given.lock, given.limiter, session, consumers, tooling, rateLimit, createTestApp];`;
    const imports = Object.entries({
      library: "",
      real: "/rate-limiting",
      sessions: "/session-store",
      testing: "/testing",
    }).map(([name, path]) => `import * as ${name} from "edge-kv-patterns${path}";`);
    await writeFile(
      join(installed.folder, "llms.ts"),
      [...imports, ...Array.from(blocks, ([, code]) => code), checks].join("\n"),
    );
    // Without the Workers types, whose globals such as `Message` would hide a missing declaration.
    const options =
      "--ignoreConfig --noEmit --strict --skipLibCheck --module preserve --lib es2024,webworker";
    expect(await typeFaults(...options.split(" "), "llms.ts")).toBe("");
  });
});

describe("exec --stores-only", () => {
  it("runs the tests that init writes for sessions and topics", async () => {
    await init("queued", "--with", "session-store,line-streams");
    const args = ["--stores-only", "--", tool("vitest"), "run", "--no-color"];
    const { stdout } = await command("queued", "exec/main.ts", ...args);
    expect(stdout).toMatch(/Tests +3 passed/);
  });

  it("starts Redis, but no Postgres, for an app with a leaderboard", async () => {
    await init("tested", "--with", "leaderboard");
    const script = `const { UPSTASH_REDIS_REST_URL: url, UPSTASH_REDIS_REST_TOKEN: token, DATABASE_URL } = process.env;
      fetch(url + "/ping", { headers: { Authorization: "Bearer " + token } })
        .then(async (reply) => console.log(JSON.stringify([await reply.json(), DATABASE_URL])));`;
    const args = ["--stores-only", "--", process.execPath, "--eval", script];
    const { stdout } = await command("tested", "exec/main.ts", ...args);
    expect(JSON.parse(stdout)).toEqual([{ result: "PONG" }, ""]);
  });
});

describe("dev", () => {
  it("lets a dev server in Node call the Worker's Durable Objects, without a build", async () => {
    const projectDir = join(installed.folder, "framework");
    await mkdir(projectDir);
    const config = { name: "app", main: ".open-next/worker.js", compatibility_date: "2026-10-23" };
    await writeFile(
      join(projectDir, "wrangler.json"),
      JSON.stringify({
        ...config,
        kv_namespaces: [{ binding: "KV", id: "a" }],
        dev: { port: (await freeBases()).port },
      }),
    );
    await init("framework", "--apply", "--with", "bloom-sstable,distributed-lock,line-streams");
    // As in Wrangler's platform proxy, a binding to the Worker's own class leads nowhere.
    const server = `import { createServer } from "node:http";
      import { patterns } from "edge-kv-patterns";
      import "edge-kv-patterns/monitoring";
      import "edge-kv-patterns/tooling";
      import { getPlatformProxy } from "wrangler";
      console.log("Relay:", process.env.${RELAY_VARIABLE});
      const proxy = await getPlatformProxy();
      await proxy.env.KV.put("a", "b");
      await proxy.dispose();
      const kv = patterns({ ...process.env, LOCK_SERVER: {}, LOCK_STORE: "durable-objects" }, { deadlineMs: 20_000 });
      const visit = () => kv.lock("visits", () => kv.store("visits").increment("home"));
      const order = () => kv.topic("orders").send("mug");
      createServer(async ({ url }, reply) => reply.end(String(await (url === "/order" ? order : visit)().catch(String)))).listen(process.env.PORT);`;
    await writeFile(join(projectDir, "server.mjs"), server);
    const { call, dataDir, running, output, stop } = await dev("framework", [
      process.execPath,
      "server.mjs",
      "next",
    ]);

    const body = async () => (await call("GET", "/")).body;
    await expect.poll(body, WITHIN).toBe("1");
    expect((await Promise.all([body(), body()])).sort()).toEqual(["2", "3"]);
    const mounted = createClient(readApp(dataDir) ?? expect.unreachable());
    expect(await mounted.store("visits").get("home")).toBe(3);
    await call("POST", "/order");
    await expect.poll(output, WITHIN).toContain("Mailing mug");
    // The platform proxy shares KV with the Worker, but not the storage of its Durable Objects.
    const state = join(projectDir, ".wrangler", "state");
    expect(existsSync(join(state, "v3", "kv", "a"))).toBe(true);
    expect(lstatSync(join(state, "platform-proxy", "do")).isDirectory()).toBe(true);
    // A dev server may serve any file in the project.
    const secret = /Relay: .*"secret":"([^"]+)/.exec(output())?.[1] ?? expect.unreachable();
    const entries = await readdir(projectDir, { recursive: true, withFileTypes: true });
    for (const { parentPath, name } of entries.filter((entry) => entry.isFile())) {
      const path = join(parentPath, name);
      expect((await readFile(path).catch(() => "")).includes(secret), path).toBe(false);
    }
    expect(running("workerd")).not.toEqual([]);
    await stop("SIGINT");
    expect(running("workerd")).toEqual([]);
  });

  it("is recommended when a call reaches a binding of Wrangler's platform proxy", async () => {
    const cwd = join(installed.folder, "proxied");
    await mkdir(cwd);
    const config = { name: "app", main: "dist/worker.js", compatibility_date: "2025-10-08" };
    await writeFile(join(cwd, "wrangler.json"), JSON.stringify(config));
    await init("proxied", "--apply", "--with", "bloom-sstable");
    const script = `import { patterns } from "edge-kv-patterns";
      import { getPlatformProxy } from "wrangler";
      const { env, dispose } = await getPlatformProxy();
      await patterns(env).store("a").get("b").catch(({ code, message }) => console.log(code, message));
      await dispose();`;
    await writeFile(join(cwd, "call.mjs"), script);
    const env = { ...process.env, ...QUIET_WRANGLER_ENV };
    const { stdout } = await run(process.execPath, ["call.mjs"], { cwd, env });
    expect(stdout).toMatch(/^not_configured .*runs in Node.*edge-kv-patterns dev/m);
  });

  it("gives another command the user's variables, and explains a missing mount", async () => {
    await mkdir(join(installed.folder, "other"));
    await writeFile(join(installed.folder, "other", ".dev.vars"), "GREETING=hello\n");
    const server = `const { GREETING, API_KEYS, PORT } = process.env;
      require("node:http").createServer((_, reply) => reply.end(GREETING + API_KEYS)).listen(PORT);`;
    const { call, output } = await dev("other", [process.execPath, "--eval", server]);
    expect((await call("GET", "/")).body).toMatch(/^hello\[\{"id":"local"/);
    expect(output()).toMatch(/has no tooling mount.*pass it with --mount/s);
  });
});

describe("init", () => {
  it.for([
    [["--with", "streams"], 2, '--with has no pattern "streams". Did you mean line-streams?'],
    [["--with", "store"], 2, "Did you mean bloom-sstable?"],
    [["--with", "leaderboard", "cache-aside"], 2, "Write --with leaderboard,cache-aside"],
    [["package.json"], 1, "package.json is a file. Pass a folder."],
  ] as const)("rejects %j", async ([args, code, output]) => {
    const stderr = expect.stringContaining(output);
    await expect(init(...args)).rejects.toMatchObject({ code, stderr });
  });

  it("exits with 3 if lines must be added by hand", async () => {
    await init("again");
    await expect(init("again", "--with", "leaderboard")).rejects.toMatchObject({ code: 3 });
  });
});
