/** The app, the test and the erasure of `docs/guides/tenants.md`, and two tenants at every door of the installed package. */
import { execFile } from "node:child_process";
import { mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, expect, inject, it, vi } from "vitest";
import { createClient } from "../../../shared/client/index.ts";
import { createTestApp, type TestApp } from "../../cli/harness/index.ts";
import { RUN_STORES_VARIABLE } from "../../cli/project/store-variables.ts";
import { MODULES_DIR } from "../../command-support/install-location.ts";
import { QUIET_WRANGLER_ENV } from "../../command-support/shell-environment.ts";
import { keyHash } from "../../stack/supervisor/secrets.ts";
import { parseAppFiles, parseExamples } from "../../testing/pages/page-examples.ts";
import { readRepositoryFile } from "../../testing/rules/repository-files.ts";
import { type InstalledPackage, installPackage } from "./installed-package.ts";

const GUIDE = readRepositoryFile("docs/guides/tenants.md");
const STORES = JSON.stringify(inject("workerBindings"));
const CLASSES = [
  "LockServer",
  "QuorumKeeper",
  "RingCoordinator",
  "ShardDirectory",
  "SstableStore",
  "StreamMonitor",
];
const API_KEYS = JSON.stringify([
  {
    id: "operator",
    sha256: keyHash("operator"),
    tenant: "main",
    scopes: ["read", "write", "admin", "operator"],
  },
  { id: "plain", sha256: keyHash("plain"), tenant: "org:1", scopes: ["read", "write", "admin"] },
]);

let installed: InstalledPackage;
let app: TestApp;
let url: string;
const inApp = (...path: string[]) => join(installed.folder, ...path);
const run = async (...args: string[]) => {
  const env = {
    PATH: process.env["PATH"],
    ...QUIET_WRANGLER_ENV,
    NO_COLOR: "1",
    [RUN_STORES_VARIABLE]: STORES,
  };
  return (await promisify(execFile)(process.execPath, args, { cwd: inApp(), env })).stdout;
};

beforeAll(async () => {
  installed = await installPackage(join(import.meta.dirname, "tenants-app"));
  const examples = parseExamples(GUIDE).map(({ code }) => code);
  const shown = parseAppFiles(GUIDE, "tenants");
  const files = {
    ...shown,
    // What `init` writes, with the guide's own setting.
    "wrangler.jsonc": JSON.stringify({
      name: "my-app",
      main: "src/index.ts",
      compatibility_date: "2026-12-01",
      exports: {
        SstableStore: { type: "durable-object", storage: "sqlite" },
        StreamMonitor: { type: "durable-object", storage: "sqlite" },
      },
      ...JSON.parse(shown["wrangler.jsonc"] ?? ""),
    }),
    "src/index.ts": examples[0],
    "erase.mts": examples.find((code) => code.includes("function eraseCustomer")),
    "doors.json": JSON.stringify({
      name: "doors",
      main: "doors.ts",
      compatibility_date: "2025-11-17",
      vars: { MULTI_TENANT: "true" },
      exports: Object.fromEntries(
        CLASSES.map((name) => [name, { type: "durable-object", storage: "sqlite" }]),
      ),
    }),
  };
  for (const [path, text = ""] of Object.entries(files)) {
    mkdirSync(dirname(inApp(path)), { recursive: true });
    writeFileSync(inApp(path), text);
  }
  for (const name of ["wrangler", "vitest"])
    symlinkSync(join(MODULES_DIR, name), inApp("node_modules", name));
  vi.stubEnv(RUN_STORES_VARIABLE, STORES);
  app = createTestApp({ root: inApp(), configPath: "doors.json", secrets: { API_KEYS } });
  url = new URL("/_kv", (await app.listen()).url).href;
});

afterAll(async () => {
  await app?.close();
  vi.unstubAllEnvs();
  await installed?.remove();
});

async function newCustomer(id: string = crypto.randomUUID().slice(0, 8)) {
  const tenant = app.tenant(`org:${id}`);
  return {
    ...tenant,
    id,
    origin: `http://org-${id}.localhost`,
    user: await tenant.signIn({ userId: "ann" }),
  };
}
type Customer = Awaited<ReturnType<typeof newCustomer>>;

interface Door {
  readonly name: string;
  /** Adds one use, and returns the number of uses that the customer sees. */
  readonly use: (customer: Customer) => Promise<unknown>;
  /** For a door that can only tell its first use from a later one. */
  readonly usesMax?: number;
  /** What it returns for another tenant's cookie. */
  readonly forStranger?: unknown;
}

const post = ({ user, origin }: Customer, path: string, body = {}) =>
  user.fetch(`${origin}/${path}`, {
    method: "POST",
    headers: {
      "Content-Type": "application/json",
      "Kv-Deadline-Ms": "10000",
      "Sec-Fetch-Site": "same-origin",
    },
    body: JSON.stringify(body),
  });
const route = (name: string): Door => ({
  name,
  async use(customer) {
    const response = await post(customer, name);
    return response.status === 401 ? 401 : await response.json();
  },
});

const ERASABLE = ["store", "items", "ring", "quorum", "shards", "leaderboard", "topic", "sessions"];
const DOORS: Door[] = [
  ...["patterns", "client"].flatMap((kv) => [
    ...[...ERASABLE, "limiter", "policy", "kv-namespace", "unstorage"].map((name) =>
      route(`${kv}/${name}`),
    ),
    ...["blocked", "cached", "local-copy", "lock"].map((name) => ({
      ...route(`${kv}/${name}`),
      usesMax: 2,
    })),
  ]),
  ...["session", "with-session", "with-visitor"].map((name) => ({
    ...route(name),
    forStranger: 401,
  })),
  // A stranger starts with an empty session.
  { ...route("adopt"), forStranger: 1 },
  {
    name: "sign-in",
    use: (customer) => route("sign-in").use({ ...customer, user: app.visitor() }),
  },
  ...["rate-limit", "upstash"].map((name) => ({
    name,
    use: async (customer: Customer) =>
      10 - Number((await post(customer, name)).headers.get("RateLimit")?.match(/;r=(\d+)/)?.[1]),
  })),
  {
    name: "mounted cookie routes",
    forStranger: 401,
    async use(customer) {
      const response = await post(customer, "session-store/session/cart/pen/add", { quantity: 1 });
      return response.ok ? Object(await response.json()).cart.pen : response.status;
    },
  },
  {
    name: "consumers and the harness",
    async use({ kv, drain }) {
      await kv.topic("jobs").send("count");
      await drain("jobs", { timeoutMs: 60_000 });
      return await kv.store("jobs").get("uses");
    },
  },
  {
    name: "tickets",
    async use({ kv }) {
      const uses = await kv.store("tickets").increment("uses");
      const path = { topic: `live-${uses}`, group: "tabs" };
      const payload = crypto.randomUUID();
      await kv.topic(path.topic).send(payload);
      await kv.topic(path.topic).group(path.group, { from: "earliest" }).deadLetters();
      const { data } = await kv.request(
        "POST /line-streams/topics/{topic}/groups/{group}/tickets",
        { path, body: { consumer: "ann" } },
      );
      const address = `/line-streams/topics/${path.topic}/groups/tabs/subscribe?ticket=${data?.ticket}`;
      let events = "";
      for await (const chunk of (await app.fetch(address)).body ?? []) {
        events += Buffer.from(chunk);
        if (/payload[^\n]{1,500}\n/.test(events)) break;
      }
      return events.includes(payload) ? uses : events;
    },
  },
];

it.for(DOORS)("two tenants stay apart at $name", async ({ use, usesMax = 9, forStranger }) => {
  const [north, south, late] = await Promise.all([newCustomer(), newCustomer(), newCustomer()]);
  const together = () => Promise.all([use(north), use(south)]);
  expect(await together()).toEqual([1, 1]);
  expect(await use(north)).toBe(2);
  expect(await together()).toEqual([Math.min(3, usesMax), 2]);
  expect(await use(late)).toBe(1);
  if (forStranger === undefined) return;
  expect(await use({ ...south, user: north.user })).toBe(forStranger);
  expect(await use(south)).toBe(3);
});

it("a key without the scope operator names only its own tenant", async () => {
  const read = (tenant: string) =>
    createClient({ url, key: "plain", tenant, deadlineMs: 50_000 }).store("s").get("k");
  expect(await read("org:1")).toBeNull();
  await expect(read("org:2")).rejects.toMatchObject({ status: 403 });
});

it("app.tenant rejects a missing name", () => {
  expect(() => app.tenant(undefined as never)).toThrow("The tenant must be");
});

it("the guide erases one customer, and can be repeated", async () => {
  const [north, south] = [await newCustomer(), await newCustomer()];
  const useAll = async (customer: Customer) => {
    const uses = [];
    for (const name of [...ERASABLE, "cached", "policy"])
      uses.push(await route(`patterns/${name}`).use(customer));
    return new Set(uses);
  };
  for (const customer of [north, south]) expect(await useAll(customer)).toEqual(new Set([1]));
  const script = `import { eraseCustomer } from "./erase.mts";
    const service = { url: "${url}", key: "operator", deadlineMs: 50000 };
    const steps = "sessions topics boards policies cache items ring quorum shards stores".split(" ");
    for (const id of ["${north.id}", "${north.id}"]) await eraseCustomer(service, id, steps);`;
  const withoutTenant = `fetch: (url, init) => fetch(url, { ...init, headers: { Authorization: "Bearer operator" } }), key:`;
  await expect(
    run("--input-type=module", "--eval", script.replace("key:", withoutTenant)),
  ).rejects.toThrow("acts in main");
  await run("--input-type=module", "--eval", script);
  expect((await north.kv.request("GET /rate-limiting/policies")).data?.policies).toEqual([]);
  expect((await north.kv.stores()).stores).toEqual([]);
  // A destroyed store rejects writes for a while.
  for (const name of [...ERASABLE.slice(1), "cached"])
    expect(await route(`patterns/${name}`).use(north), name).toBe(1);
  expect(await useAll(south)).toEqual(new Set([2]));
});

it("the guide's app passes the guide's test", async () => {
  expect(await run(join(MODULES_DIR, "vitest/vitest.mjs"), "run")).toMatch(/Tests +1 passed/);
});
