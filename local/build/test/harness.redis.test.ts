/** `edge-kv-patterns/testing`, on an app that has the installed package. `init.redis.test.ts` runs its built form. */
import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, inject, it, onTestFinished, vi } from "vitest";
import { createTestApp, type TestApp, type TestAppOptions } from "../../cli/harness/index.ts";
import { assertNoRemoteStorage } from "../../cli/harness/isolation.ts";
import { pickStoreVariables, RUN_STORES_VARIABLE } from "../../cli/project/store-variables.ts";
import { projectFolder } from "../../cli/project/test/project-folder.ts";
import { DATA_DIR_NAME } from "../../command-support/install-location.ts";
import { loadSecrets } from "../../stack/supervisor/secrets.ts";
import { type InstalledPackage, installPackage } from "./installed-package.ts";

const ONE_PER_HOUR = { name: "api", algorithm: "gcra", limit: 1, windowMs: 3_600_000 } as const;
/** Nothing listens on this address. */
const CLOSED_URL = "http://127.0.0.1:1";

let installed: InstalledPackage;
let app: TestApp;
let devToken: string;

/** Provides `stores` to the harness, as `exec` does. */
function newApp(options: TestAppOptions = {}, stores = inject("workerBindings")): TestApp {
  vi.stubEnv(RUN_STORES_VARIABLE, JSON.stringify(pickStoreVariables(stores)));
  return createTestApp({ root: installed.folder, mount: "/admin/kv", ...options });
}

function appForThisTest(...args: Parameters<typeof newApp>): TestApp {
  const created = newApp(...args);
  onTestFinished(() => created.close());
  return created;
}

beforeAll(async () => {
  installed = await installPackage(join(import.meta.dirname, "harness-app"));
  const dataDir = join(installed.folder, DATA_DIR_NAME);
  await mkdir(dataDir);
  devToken = loadSecrets(dataDir, ["main"]).tokens["main"] ?? expect.unreachable();
  const devVars = [
    "INSTANCE=dev",
    `UPSTASH_REDIS_REST_URL=${CLOSED_URL}`,
    `UPSTASH_REDIS_REST_TOKEN=${devToken}`,
    "REDIS_NODES_2=[]",
    "GREETING=hello",
  ];
  await writeFile(join(installed.folder, ".dev.vars"), devVars.join("\n"));
  app = newApp();
  await app.listen();
});

afterAll(async () => {
  vi.unstubAllEnvs();
  await app?.close();
  await installed?.remove();
});

describe("a test app", () => {
  it("retains the app's own variables, but not its stores or INSTANCE", async () => {
    expect(await app.getWorker().getEnv()).toMatchObject({
      GREETING: "hello",
      INSTANCE: expect.stringMatching(/^test-/),
      UPSTASH_REDIS_REST_URL: inject("workerBindings")["UPSTASH_REDIS_REST_URL"],
      REDIS_NODES_2: "",
    });
  });

  it("shares no data with another app, or with itself before a reset", async () => {
    const write = async ({ kv, signIn }: TestApp) => {
      await signIn({ userId: "eve" });
      await kv.topic("log", { partitions: 3 }).send(1);
      const { length, partitions } = await kv.topic("log").stats();
      return {
        sessions: (await kv.sessions("eve").list()).length,
        topic: [length, partitions.length],
        allowed: (await kv.limiter(ONE_PER_HOUR).check("eve")).allowed,
      };
    };
    const first = { sessions: 1, topic: [1, 3], allowed: true };
    const other = appForThisTest();
    await other.listen();
    expect(await write(app)).toEqual(first);
    expect(await write(other)).toEqual(first);
    expect(await write(other)).toEqual({ sessions: 2, topic: [2, 3], allowed: false });

    const earlier = await other.signIn({ userId: "ada" });
    await other.reset();
    expect(await write(other)).toEqual(first);
    expect((await earlier.fetch("/my/role")).status).toBe(401);
  });

  it("sends from a batch, although the mount lists only the stores", async () => {
    const sender = appForThisTest({ configPath: "stores-only.toml" });
    await sender.listen();
    const send = [{ topic: "orders", payload: "order:1" }];
    await sender.kv.store("shop").batch([{ put: { key: "order:1", value: 5 } }], { send });
    await expect.poll(() => sender.kv.store("mails").get("order:1")).toBe("sent");
  });

  it("works without stores, and explains a missing mount", async () => {
    const alone = appForThisTest({ mount: "/_kv" }, {});
    await alone.listen();
    expect(await alone.getWorker().getEnv()).toMatchObject({ UPSTASH_REDIS_REST_URL: "" });
    expect((await alone.fetch("/")).status).toBe(404);
    await expect(alone.signIn({ userId: "ada" })).rejects.toThrow("need a tooling mount");
  });

  it("does not start if a custom variable points at another store", async () => {
    // Reserved domain names, which never resolve.
    const vars = {
      MY_URL: "https://a.upstash.io.invalid",
      MY_DB: "postgres://a.neon.tech.invalid",
    };
    const unsafe = appForThisTest({ vars, secrets: { MY_TOKEN: devToken } });
    await expect(unsafe.listen()).rejects.toThrow("given one in MY_URL, MY_DB, MY_TOKEN.");
    await expect(unsafe.getWorker().fetch("/")).rejects.toThrow("has not been started");
  });

  it("reports why the Worker did not start, at every later call too", async () => {
    const config = 'name = "broken"\nmain = "broken.js"\ncompatibility_date = "2026-10-23"\n';
    await writeFile(join(installed.folder, "broken.toml"), config);
    await writeFile(join(installed.folder, "broken.js"), "throw Error('Oops'); export default {};");
    const broken = appForThisTest({ configPath: "broken.toml" });
    await expect(broken.kv.sessions("ada").list()).rejects.toThrow("Call listen() first");
    const reason = /The Worker did not start.*Oops/s;
    await expect(broken.listen()).rejects.toThrow(reason);
    await expect(broken.fetch("/")).rejects.toThrow(reason);
  });
});

describe("a visitor", () => {
  it.for(["", "https://shop.example"])("signs up like a browser at '%s/'", async (origin) => {
    const [visitor, stranger] = [app.visitor(), app.visitor()];
    const body = new FormData();
    body.set("name", "bob");
    const signUp = [`${origin}/sign-up`, { method: "POST", body }] as const;
    expect(await (await app.fetch(...signUp)).json()).toMatchObject({ code: "bad_origin" });
    expect((await visitor.fetch(...signUp)).status).toBe(302);
    expect(await (await visitor.fetch(`${origin}/my/role`)).text()).toBe("bob: new");
    expect((await stranger.fetch(`${origin}/my/role`)).status).toBe(401);
  });
});

describe("signIn", () => {
  it.for(["", "https://shop.example"])("acts like a browser at '%s/'", async (origin) => {
    const ada = await app.signIn({ userId: "ada", data: { role: "admin" } });
    const headers = { Cookie: ada.cookie };
    const rotate = `${origin}/my/rotate`;
    const foreign = { method: "POST", headers: { Origin: "https://other.example" } };
    expect((await ada.fetch(rotate, foreign)).status).toBe(403);
    expect((await ada.fetch(rotate, { method: "POST" })).status).toBe(302);
    expect(await (await ada.fetch(`${origin}/my/role`)).text()).toBe("ada: admin");
    expect((await ada.fetch(`${origin}/my/role`, { headers })).status).toBe(401);
  });

  it("rejects an invalid user", async () => {
    await expect(app.signIn({ userId: "" })).rejects.toMatchObject({ status: 400 });
  });
});

describe("drain", () => {
  it("waits for retries and delays, and returns the dead letters", async () => {
    const messages = [{ payload: "fine" }, { payload: "flaky" }];
    await app.kv.topic("jobs").sendAll([...messages, { payload: "invalid", delayMs: 1_000 }]);
    const letters = await app.drain("jobs");
    expect(letters.toSorted((a, b) => a.deliveries - b.deliveries)).toMatchObject([
      { group: "picky", payload: "invalid", deliveries: 1, permanent: true },
      { group: "picky", payload: "flaky", deliveries: 2 },
    ]);
  });

  it("lists the remaining work when it times out", async () => {
    const drain = (options = {}) => app.drain("later", { timeoutMs: 1, ...options });
    await expect(drain()).rejects.toMatchObject({ code: "no_such_topic" });
    const topic = app.kv.topic("later");
    await topic.send("now");
    await expect(drain()).rejects.toThrow("It has no consumer group.");
    await topic.group("behind", {}).deadLetters();
    await topic.group("idle", { from: "latest" }).deadLetters();
    await expect(drain()).rejects.toThrow('"behind" has 1 undelivered and 0 unacknowledged');
    await topic.send("tomorrow", { delayMs: 86_400_000 });
    await expect(drain({ group: "idle" })).rejects.toThrow("It has 1 delayed messages");
    expect(await drain({ group: "idle", skipDelayed: true })).toEqual([]);
  });
});

describe("a test app with a second Worker", () => {
  async function withSecondWorker(name: string, settings: object) {
    const configPath = join(installed.folder, `${name}.json`);
    const config = { name, main: `${name}.js`, compatibility_date: "2026-10-23", ...settings };
    await writeFile(configPath, JSON.stringify(config));
    await writeFile(
      join(installed.folder, config.main),
      "export default { fetch: () => new Response() };",
    );
    return appForThisTest({ workers: [{ configPath }] });
  }

  it("does not start if that Worker is given the data of dev", async () => {
    const created = await withSecondWorker("second", { vars: { OWN_TOKEN: devToken } });
    await expect(created.listen()).rejects.toThrow("is given one in OWN_TOKEN");
  });
});

it("says that it cannot read a cloudflare.config.ts", async () => {
  const created = appForThisTest({ root: projectFolder({ "cloudflare.config.ts": "" }).dir });
  await expect(created.listen()).rejects.toThrow("needs a Wrangler configuration file");
});

it("rejects remote storage bindings", () => {
  const local = {
    kv_namespaces: [{ binding: "LOCAL" }],
    d1_databases: [],
    r2_buckets: [],
    queues: {},
  };
  expect(() => assertNoRemoteStorage(local)).not.toThrow();
  const remote = { ...local, d1_databases: [{ binding: "DB", remote: true }] };
  expect(() => assertNoRemoteStorage(remote)).toThrow("these bindings are remote: DB.");
});
