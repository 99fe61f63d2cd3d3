/** Adds guides and recipes to a project from `init`, as `docs/getting-started.md` describes. */
import { execFile } from "node:child_process";
import { hash } from "node:crypto";
import { cpSync, globSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { ROOT } from "../../command-support/install-location.ts";
import {
  buildModules,
  type Example,
  parseAppFiles,
  parseExamples,
} from "../../testing/pages/page-examples.ts";
import { type InstalledPackage, installPackage } from "./installed-package.ts";
import { runDev } from "./run-dev.ts";

const WITHIN = { timeout: 60_000, interval: 100 };
const run = promisify(execFile);
const readPage = (path: string) => readFileSync(join(ROOT, "docs", path), "utf8");
const SETUP = readPage("getting-started.md");
const DIFFS = parseAppFiles(SETUP, "recipes");

let installed: InstalledPackage;

beforeAll(async () => {
  installed = await installPackage(join(import.meta.dirname, "manual"));
  for (const name of ["wrangler", "vitest", "croner", "standardwebhooks", "unstorage"])
    symlinkSync(join(ROOT, "node_modules", name), join(installed.folder, "node_modules", name));
});
afterAll(() => installed?.remove());

function project(name: string) {
  const dir = join(installed.folder, name);
  const read = (path: string) => readFileSync(join(dir, path), "utf8");
  const write = (path: string, text: string) => writeFileSync(join(dir, path), text);
  return {
    dir,
    write,
    edit: (path: string, change: (text: string) => string) => write(path, change(read(path))),
    init: (...args: readonly string[]) =>
      run(process.execPath, [join(ROOT, "local/cli/init/main.ts"), dir, ...args], {
        cwd: installed.folder,
      }),
    typeFaults: () =>
      run(join(ROOT, "node_modules/.bin/tsc"), [], { cwd: dir }).then(
        () => "",
        (error) => String(error.stdout || error),
      ),
  };
}

/** Applies a diff of the manual, which has no line numbers and skips lines with "…". */
function applyDiff(text: string, diff = ""): string {
  const lines = text.split("\n");
  let at = 0;
  for (const line of diff.trimEnd().split("\n")) {
    const [mark, content] = [line[0], line.slice(1)];
    if (content === "…") continue;
    if (mark === "+") lines.splice(at, 0, content);
    else at = lines.indexOf(content, at);
    expect(at, `The file has no line "${content}"`).not.toBe(-1);
    if (mark === "-") lines.splice(at, 1);
    else at += 1;
  }
  return lines.join("\n");
}

describe("two recipes that each have a topic", () => {
  it.for([
    ["with", ["--with", "line-streams"]],
    ["without", []],
  ] as const)("compile and run in a project that was created %s queues", async ([kind, args]) => {
    const { dir, init, write, edit, typeFaults } = project(`recipes-${kind}`);
    await init(...args);
    const [, command = ""] = /^npx edge-kv-patterns init (.*)$/m.exec(SETUP) ?? [];
    await init(...command.split(" "));

    const worker = (recipe: string, topic: string) =>
      parseExamples(readPage(`recipes/${recipe}.md`)).find(({ code }) => code.includes(topic))
        ?.code;
    const imports = 'import { authenticate, runExport, sendReminder } from "./own";\n';
    const withHandlers = (recipe: string, topic: string) =>
      applyDiff(imports + worker(recipe, topic), DIFFS["src/job-status.ts"]);
    write(
      "src/own.ts",
      `export const authenticate = async (_: Request) => ({ id: "ann" });
      export const runExport = async (..._: unknown[]) => ({ state: "done" as const, result: "ann.csv" });
      export const sendReminder = async (reminder: { userId: string }, _: object) => console.log("Reminding " + reminder.userId);`,
    );
    const check = '.use("/orders/guarded", async (c) => c.text("Sign in first", 401))';
    write("src/job-status.ts", withHandlers("job-status", "requested-exports"));
    const reminders = withHandlers("delayed-jobs", "due-reminders");
    write("src/reminders.ts", reminders.replace(/^export default .*/m, `$&${check}`));
    const follow = (path: string) => edit(path, (text) => applyDiff(text, DIFFS[path]));
    follow("src/index.ts");
    follow("src/line-streams.ts");
    if (kind === "with") {
      expect(await typeFaults()).toContain("requested-exports");
      follow("src/register.ts");
    }
    // The edited entry must still accept more patterns.
    await init("--apply", "--with", "leaderboard");
    expect(await typeFaults()).toBe("");

    const { call, output } = await runDev(dir, ["--", "--inspector-port", "0"]);
    const { id } = JSON.parse((await call("POST", "/exports")).body);
    await expect
      .poll(async () => (await call("GET", `/exports/${id}`)).body, WITHIN)
      .toBe('{"state":"done","result":"ann.csv"}');
    expect((await call("PUT", "/reminders/dentist?at=2026-01-01")).status).toBe(202);
    await expect.poll(output, WITHIN).toContain("Reminding ann");
    // The project's own route is behind the page's middleware.
    expect((await call("POST", "/orders/guarded")).status).toBe(401);
    expect((await call("POST", "/orders/mug")).status).toBe(200);
    await expect.poll(output, WITHIN).toMatch(/Mailing.*mug/s);
    expect((await call("POST", "/wins/ada")).status).toBe(200);
    expect(output()).not.toMatch(/compatibility flag|ERROR/i);
  });
});

it("sells credits to the holders of API keys", async () => {
  const { dir, init, write, edit, typeFaults } = project("metered");
  await init();
  await init("--apply", "--with", "bloom-sstable,line-streams,rate-limiting");
  const worker = (recipe: string) => parseExamples(readPage(`recipes/${recipe}.md`))[0]?.code;
  write(
    "src/own.ts",
    `export const signedInCustomer = async (c: import("hono").Context) => c.req.header("User");
    export const verifyPayment = async (_: Request) => ({ id: "pay-1", customerId: "acme", credits: 150 });
    export async function* askModel(..._: unknown[]) { yield { text: "Hello", costSoFar: 30 }; }
    export const emailLowBalance = async (warning: { customerId: string }) => console.log("Warning " + warning.customerId);`,
  );
  write("src/api-keys.ts", `import { signedInCustomer } from "./own";\n${worker("api-keys")}`);
  const imports = `import { authenticate } from "./api-keys";
    import { askModel, emailLowBalance, verifyPayment } from "./own";\n`;
  const credits = imports + worker("prepaid-credits");
  write("src/credits.ts", applyDiff(credits, DIFFS["src/job-status.ts"]));
  edit("src/index.ts", (text) => {
    const routes = '$&\napp.route("/", apiKeys);\napp.route("/", credits);';
    const mounted = text.replace('app.route("/", tooling);', routes);
    return `import apiKeys from "./api-keys";\nimport credits from "./credits";\n${mounted}`;
  });
  edit("src/line-streams.ts", (text) => {
    const combined = text.replace("= consumers({", "= consumers<Env>(handlers, {");
    return `import { handlers } from "./credits";\n${combined}`;
  });
  expect(await typeFaults()).toBe("");

  const { call, output } = await runDev(dir, ["--", "--inspector-port", "0"]);
  const [acme, eve] = [{ User: "acme" }, { User: "eve" }];
  const issue = (query = "", customer = acme) => call("POST", `/api-keys${query}`, customer);
  const list = async (customer: typeof acme) =>
    JSON.parse((await call("GET", "/api-keys", customer)).body);
  const use = async (route: string, { secret }: { secret: string }) => {
    const [method = "", path = ""] = route.split(" ");
    return (await call(method, path, { Authorization: `Bearer ${secret}` })).status;
  };
  const main = JSON.parse((await issue("?name=main")).body);
  const slow = JSON.parse((await issue("?name=slow&perMinute=1")).body);
  const { secret, ...listed } = main;
  expect(listed.id).toBe(hash("sha256", secret));
  expect(await list(acme)).toEqual(expect.arrayContaining([listed]));
  expect(await list({ User: "acm" })).toEqual([]);

  expect(await use("POST /answers", main)).toBe(402);
  for (const _ of [1, 2]) expect((await call("POST", "/payments")).status).toBe(204);
  const statuses = [];
  for (const key of [slow, slow, main, main, { secret: `sk_${main.id}` }])
    statuses.push(await use("POST /answers", key));
  expect(statuses).toEqual([200, 429, 200, 402, 401]);
  await expect.poll(output, WITHIN).toContain("Warning acme");

  const revoke = async ({ id }: { id: string }, customer: typeof acme) =>
    (await call("DELETE", `/api-keys/${id}`, customer)).status;
  expect([await revoke(main, eve), await use("GET /whoami", main)]).toEqual([404, 200]);
  expect([await use("POST /api-keys", main), (await issue("?perMinute=601")).status]).toEqual([
    401, 400,
  ]);
  const burst = await Promise.all(Array.from({ length: 20 }, () => issue()));
  expect(burst.filter(({ status }) => status === 409)).toHaveLength(2);
  expect([await revoke(main, acme), await use("GET /whoami", main)]).toEqual([204, 401]);
  expect([await revoke(main, acme), (await issue()).status]).toEqual([404, 201]);
  expect(await list(acme)).toHaveLength(20);
  expect(output().match(/Warning acme|compatibility flag|ERROR/gi)).toEqual(["Warning acme"]);
});

const DUE_TIMER = 'import("edge-kv-patterns").DueTimer';
/** What a reader adds to `topics` for each page. A page that has its own `Register` is not listed. */
const TOPICS: Readonly<Record<string, string>> = {
  "manage-queues": `invitations: { id: string }; texts: unknown; newsletters: unknown;
    "follow-ups": { id: string; userId: string }; shipments: { orderId: string };
    alerts: { devices: string[] }; appointments: string; videos: { id: string; name: string };`,
  queues: `checkouts: { id: string; item: string }; registrations: { userId: string }; tracking: string;
    photos: { file: string }; "page-views": { id: string; path: string }; clicks: { page: string };
    "album-photos": { batchId: string; index: number; total: number }; "finished-albums": string;`,
  store: 'signups: { userId: string }; "due-seats": import("edge-kv-patterns").DueTimer;',
  tenants: "confirmations: { tenant: string; key: string }; referrals: { id: string };",
  "customer-webhooks":
    '"customer-webhooks": { id: string; customerId: string; endpointId: string; body: string };',
  // biome-ignore lint/suspicious/noTemplateCurlyInString: This is the source of a template literal type.
  "delete-account": "[name: `inbox:${string}`]: { text: string };",
  "delayed-jobs": `"expired-seats": ${DUE_TIMER}; "due-reminders": ${DUE_TIMER}; "due-digests": ${DUE_TIMER};`,
  "job-status": `"requested-exports": { userId: string; id: string }; "overdue-exports": ${DUE_TIMER};`,
  "limited-stock": "tickets: { id: string; userId: string };",
  "prepaid-credits": `"expired-holds": ${DUE_TIMER};
    "low-balances": { customerId: string; idempotencyKey: string };`,
  "weekly-prizes": `"ended-weeks": ${DUE_TIMER};`,
};
const NAMES_TOPIC_OR_BOARD = /\.(?:topic|leaderboard)\b|\btopic: |\bconsumers(?:<Env>)?\(/;
const OWN_TOPICS = /(?<=interface Register \{\s+)topics: \{(.*?)\};(?=\n {2}\})/s;
const CONSUMERS_CALL = /^export const StreamMonitor = consumers(?:<Env>)?\((\{\}|\{\n.*?^\})\);/ms;

/** The examples of a page. Of the guide with two Workers, only the file with the handlers can move to another project. */
function examplesOf(path: string): Example[] {
  const page = readPage(path);
  const files = Object.values(parseAppFiles(page, "several-workers"));
  const handlers = files.filter((code) => CONSUMERS_CALL.test(code));
  const plain = { given: [], visits: [], isRun: true, source: null };
  return [...parseExamples(page), ...handlers.map((code) => ({ ...plain, code }))];
}

/** The line of `src/index.ts` that serves a module's routes. */
function mountLine(alias: string, code: string): string {
  if (/^export default (?:app|new Hono)/m.test(code)) return `app.route("/", ${alias}.default);`;
  if (/^const app = /m.test(code)) return `app.route("/", ${alias}.app);`;
  if (!/^export default/m.test(code)) return "";
  return `import { mount as ${alias}Mount } from "hono/mount";
    app.all("/path/*", ${alias}Mount(${alias}.default.fetch));`;
}

describe("a page that names a topic or a board", () => {
  const pages = globSync("{guides,recipes}/*.md", { cwd: join(ROOT, "docs") })
    .map((path) => ({ path, examples: examplesOf(path) }))
    .filter(({ examples }) => examples.some(({ code }) => NAMES_TOPIC_OR_BOARD.test(code)));

  beforeAll(() => project("base").init("--with", "bloom-sstable,line-streams,leaderboard"));

  it.for(pages)("compiles in such a project: $path", async ({ path, examples }) => {
    const name = basename(path, ".md");
    const { dir, write, edit, typeFaults } = project(name);
    cpSync(project("base").dir, dir, { recursive: true });
    for (const file of ["worker.ts", "globals.d.ts"])
      cpSync(join(installed.folder, file), join(dir, "src", file));
    const addTopics = (topics = "") =>
      edit("src/register.ts", (text) => text.replace("topics: {", (start) => start + topics));
    addTopics(TOPICS[name]);

    for (const [file, code] of buildModules(`page-${name}`, examples)) {
      const type = code.includes("handleAll") ? "MixedHandlers" : "Handlers";
      const handlers = `export const handlers: import("edge-kv-patterns/consumers").${type}<Env> = $1;`;
      addTopics(OWN_TOPICS.exec(code)?.[1]?.replace("DueTimer", DUE_TIMER));
      const adapted = code
        .replace(OWN_TOPICS, "")
        .replace("leaderboards: {", "$& wins: unknown;")
        .replace(CONSUMERS_CALL, handlers)
        .replaceAll('.ts";', '";');
      // The last module holds the snippets, which are not a Worker.
      const isWorker = file !== `page-${name}.ts`;
      write(`src/${file}`, isWorker ? adapted.replace(/^const app = /m, "export $&") : adapted);
      if (!isWorker) continue;
      const alias = file.replace(/\W/g, "");
      const line = `import * as ${alias} from "./${basename(file, ".ts")}";\n`;
      edit("src/index.ts", (text) => line + text + mountLine(alias, code));
      if (CONSUMERS_CALL.test(code))
        edit(
          "src/line-streams.ts",
          (text) =>
            line + text.replace(/consumers(?:<Env>)?\(/, `consumers<Env>(${alias}.handlers, `),
        );
    }
    expect(await typeFaults()).toBe("");
  });
});
