import { describe, it } from "vitest";
import { detectUsage, mountPaths, neededStores } from "./app-needs.ts";
import { unconfiguredProject } from "./project.ts";

const configured = (config: object) => ({ ...unconfiguredProject(import.meta.dirname), config });
const declaring = (name: string) => configured({ exports: { [name]: { storage: "sqlite" } } });
const ALL_TEN = 'import { patterns } from "edge-kv-patterns";';
const from = (entry: string, names = "one") =>
  `import { ${names} } from "edge-kv-patterns/${entry}";`;

describe("the stores that an app needs", () => {
  it.for<[string[], string[]]>([
    [[from("rate-limiting"), from("distributed-lock"), from("bloom-sstable")], []],
    [[ALL_TEN, 'kv.lock("a", () => order.items.map(total))'], []],
    [[from("session-store", "secondaryStorage, type SecondaryStorage")], []],
    [['import type { A } from "edge-kv-patterns/leaderboard";'], []],
    [[from("client"), 'client.topic("orders")'], []],
    [[from("session-store", "type SessionVariables,\n session")], ["redis"]],
    [[from("consumers")], ["redis"]],
    [[from("upstash-ratelimit")], ["redis"]],
    [["await import('edge-kv-patterns/leaderboard')"], ["redis"]],
    [[ALL_TEN, 'patterns(c.env)\n  .topic<Order>("orders")'], ["redis"]],
    [[ALL_TEN, "kv.topics()"], ["redis"]],
    [[ALL_TEN, "patterns(env).leaderboards()"], ["redis"]],
    [[ALL_TEN, "forum.topics(); game.leaderboards()"], []],
    [[ALL_TEN, 'kv.request("GET /leaderboard/boards")'], ["redis"]],
    [[from("cache-aside"), 'kv.cached("a", () => order.items.length)'], ["redis"]],
    [
      [ALL_TEN, "const { items } = patterns(env);"],
      ["redis", "postgres"],
    ],
    [
      [ALL_TEN, "secondaryStorage(patterns(env).quorum)"],
      ["redis", "redis-nodes"],
    ],
    [["neon(env.DATABASE_URL)"], ["postgres"]],
    [['export * from "edge-kv-patterns/worker";'], ["redis", "redis-nodes", "postgres"]],
  ])("%j: %j", ([sources, stores], { expect }) => {
    expect(neededStores(sources, declaring("LimitCounter"))).toEqual(stores);
  });

  it.for([
    [from("rate-limiting")],
    [ALL_TEN, "kv.limiter(policy)"],
    [ALL_TEN, 'kv.rateLimit("api")'],
  ])("include Redis for a limiter without its Durable Object: %j", (sources, { expect }) => {
    expect(neededStores(sources, declaring("LockServer"))).toEqual(["redis"]);
    expect(
      neededStores(sources, configured({ migrations: [{ new_sqlite_classes: ["LimitCounter"] }] })),
    ).toEqual([]);
  });

  it("include Redis if the configuration selects it", ({ expect }) => {
    expect(neededStores([], configured({ vars: { RATE_LIMIT_STORE: "redis" } }))).toEqual([
      "redis",
    ]);
  });
});

describe("the path of the tooling mount", () => {
  it.for([
    'app.route("/admin/kv", tooling({ patterns }))',
    'withTooling({ fetch }, { patterns, path: "/admin/kv" })',
  ])("is found in %s", (line, { expect }) => {
    expect(mountPaths([`${from("tooling")}\n${line}`])).toEqual(["/admin/kv", "/_kv"]);
  });

  it("includes the paths of the apps around it", ({ expect }) => {
    const admin = `${from("tooling")}\nadmin.route("/kv", tooling({ patterns }));`;
    const main = 'new Hono().basePath("/api").route("/shop", shop).route("/admin", admin)';
    expect(mountPaths([main, admin])).toEqual([
      "/api/admin/kv",
      "/api/kv",
      "/admin/kv",
      "/kv",
      "/_kv",
    ]);
  });
});

describe("the classes that an app exports", () => {
  const renamed = from("durable-objects", "LockServer as Base, MetricsHub as Unused");
  const all = 'import * as objects from "edge-kv-patterns/durable-objects";';

  it.for([
    [
      `${renamed}\nexport const LockServer = wrap((env) => {\n  const { dsn } = env;\n  return { dsn };\n}, Base);`,
    ],
    [`${renamed}\nexport class LockServer extends Base<Env> {}`],
    [
      `${renamed}\nclass Own extends Base {}\nconst Traced = wrap(Own);\nexport { Traced as LockServer };`,
    ],
    [`${renamed}\nconst LockServer = wrap(Base)\nexport { app, LockServer }`],
    [
      'export { Traced as LockServer } from "./traced";',
      `${renamed}\nexport const Traced = wrap(Base);`,
    ],
    [`${all}\nexport const LockServer = wrap(objects.LockServer, options);`],
  ])("include a wrapped one: %s", (sources, { expect }) => {
    expect(detectUsage(sources).exportedObjects).toEqual(["LockServer"]);
  });

  it.for([
    `${renamed}\nconst LockServer = wrap(Base);\nexport { LockServer as Locks };`,
    `${renamed}\nexport const LockServer = wrap(OwnBase);\nexport const Locks = wrap(Base);`,
    `${renamed}\nexport class LockServer extends DurableObject {\n  locks?: Base;\n}`,
    `${all}\nexport const LockServer = wrap(objects.SstableStore);`,
  ])("include neither a renamed one nor the app's own: %s", (source, { expect }) => {
    expect(detectUsage([source]).exportedObjects).toEqual([]);
  });
});
