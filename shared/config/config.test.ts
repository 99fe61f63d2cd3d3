import { describe, it } from "vitest";
import { readConfig } from "./config.ts";

const SHA256 = "0123456789abcdef".repeat(4);
const KEY = { id: "k", sha256: SHA256, tenant: "acme", scopes: ["read"] };
const DATABASE = { url: "https://eu1.upstash.io", token: "t0ken" };
const NODE = { id: "node-1", role: "voter", ...DATABASE };
const SHARD = { id: "shard-1", primary: DATABASE, replicas: [{ id: "r1", ...DATABASE }] };

const WHOLE = {
  INSTANCE: "prod",
  API_KEYS: JSON.stringify([KEY]),
  UPSTASH_REDIS_REST_URL: DATABASE.url,
  UPSTASH_REDIS_REST_TOKEN: DATABASE.token,
  REDIS_NODES: JSON.stringify([NODE]),
  REDIS_SHARDS: JSON.stringify([SHARD]),
  DATABASE_URL: "postgres://user:secret@host.neon.tech/db?sslmode=require",
  CORS_ORIGINS: "https://a.example, http://127.0.0.1:5173",
  SESSION_SECRETS: JSON.stringify({ k2: "b".repeat(32), k1: "a".repeat(32) }),
  SESSION_ORIGINS: "https://app.example",
};

const NO_FAULTS = {
  instance: null,
  apiKeys: null,
  redis: null,
  redisNodes: null,
  redisShards: null,
  postgres: null,
  corsOrigins: null,
  sessionSecrets: null,
  sessionOrigins: null,
  webhooks: null,
};

describe("the configuration", () => {
  it("reads every binding", ({ expect }) => {
    expect(readConfig(WHOLE)).toEqual({
      instance: "prod",
      apiKeys: [KEY],
      redis: DATABASE,
      redisNodes: [NODE],
      redisShards: [SHARD],
      databaseUrl: WHOLE.DATABASE_URL,
      corsOrigins: ["https://a.example", "http://127.0.0.1:5173"],
      sessionSecrets: [
        { kid: "k2", secret: "b".repeat(32) },
        { kid: "k1", secret: "a".repeat(32) },
      ],
      sessionOrigins: ["https://app.example"],
      allowsLanHttp: false,
      cookieDomain: { kind: "unset", name: "SESSION_COOKIE_DOMAIN" },
      subrequestLimit: { kind: "unset", name: "SUBREQUEST_LIMIT" },
      multiTenant: { kind: "unset", name: "MULTI_TENANT" },
      webhooks: [],
      durability: "replicated",
      isWithoutRedis: false,
      limitStore: { kind: "redis", isExplicit: false },
      faults: NO_FAULTS,
    });
  });

  it("names each required binding that is not set", ({ expect }) => {
    expect(readConfig({})).toEqual({
      instance: "main",
      apiKeys: null,
      redis: null,
      redisNodes: null,
      redisShards: null,
      databaseUrl: null,
      corsOrigins: [],
      sessionSecrets: null,
      sessionOrigins: [],
      allowsLanHttp: false,
      cookieDomain: { kind: "unset", name: "SESSION_COOKIE_DOMAIN" },
      subrequestLimit: { kind: "unset", name: "SUBREQUEST_LIMIT" },
      multiTenant: { kind: "unset", name: "MULTI_TENANT" },
      webhooks: [],
      durability: "single-database",
      isWithoutRedis: true,
      limitStore: { kind: "objects", isExplicit: false },
      faults: {
        ...NO_FAULTS,
        apiKeys: { kind: "unset", name: "API_KEYS", sentence: "API_KEYS is not set." },
        redis: {
          kind: "unset",
          name: "UPSTASH_REDIS_REST_URL",
          sentence: "UPSTASH_REDIS_REST_URL is not set.",
        },
        postgres: { kind: "unset", name: "DATABASE_URL", sentence: "DATABASE_URL is not set." },
        sessionSecrets: {
          kind: "unset",
          name: "SESSION_SECRETS",
          sentence: "SESSION_SECRETS is not set.",
        },
      },
    });
  });

  it("treats a binding with only spaces as not set", ({ expect }) => {
    const { faults } = readConfig({ ...WHOLE, UPSTASH_REDIS_REST_TOKEN: "  " });
    expect(faults.redis?.sentence).toBe("UPSTASH_REDIS_REST_TOKEN is not set.");
  });

  const malformed: readonly [name: string, value: unknown, message: string][] = [
    ["INSTANCE", "a b", "INSTANCE is malformed: it must be 1 to 128 characters of A-Z"],
    ["INSTANCE", "x".repeat(129), "INSTANCE is malformed"],
    ["SESSION_SECRETS", "{", "SESSION_SECRETS is not valid JSON at line 1, column 2: "],
    [
      "SESSION_SECRETS",
      "[]",
      "SESSION_SECRETS is malformed: it must be an object that maps key ids",
    ],
    ["SESSION_SECRETS", "{}", "SESSION_SECRETS is malformed: it must hold at least one secret"],
    ["SESSION_SECRETS", '{"k1":1}', "SESSION_SECRETS.k1 is malformed: it must be a string."],
    [
      "SESSION_SECRETS",
      JSON.stringify({ k1: "x".repeat(31) }),
      "SESSION_SECRETS.k1 is malformed: it must be 32 to 256 characters without spaces.",
    ],
    [
      "SESSION_SECRETS",
      JSON.stringify({ k1: "x".repeat(32), "2": "y".repeat(32) }),
      "SESSION_SECRETS is malformed: a key id must be a letter",
    ],
    [
      "SESSION_SECRETS",
      JSON.stringify(Object.fromEntries([..."abcdefghi"].map((kid) => [kid, "x".repeat(32)]))),
      "SESSION_SECRETS is malformed: it must hold at most 8 secrets.",
    ],
    ["SESSION_ORIGINS", "*", "SESSION_ORIGINS is malformed: each must be an origin"],
    ["SESSION_ORIGINS", "https://a.example/x", "SESSION_ORIGINS is malformed"],
    ["API_KEYS", "[{", "API_KEYS is not valid JSON at line 1, column "],
    ["API_KEYS", "{}", "API_KEYS is malformed: it must be a list."],
    ["API_KEYS", "[]", "API_KEYS is malformed: it must list at least one key."],
    ["API_KEYS", JSON.stringify([{ ...KEY, sha256: "ABC" }]), "API_KEYS.0.sha256 is malformed"],
    [
      "API_KEYS",
      JSON.stringify([{ ...KEY, scopes: ["root"] }]),
      "API_KEYS.0.scopes.0 is malformed",
    ],
    ["API_KEYS", JSON.stringify([{ ...KEY, scopes: [] }]), "API_KEYS.0.scopes is malformed"],
    ["API_KEYS", JSON.stringify([{ ...KEY, tenant: undefined }]), "API_KEYS.0.tenant is malformed"],
    ["API_KEYS", JSON.stringify([KEY, { ...KEY, id: "k2" }]), "each key must be unique"],
    [
      "API_KEYS",
      JSON.stringify([KEY, { ...KEY, sha256: "f".repeat(64) }]),
      "each key must have a unique id",
    ],
    ["UPSTASH_REDIS_REST_URL", "redis://x", "UPSTASH_REDIS_REST_URL is malformed"],
    ["UPSTASH_REDIS_REST_TOKEN", "a b", "UPSTASH_REDIS_REST_TOKEN is malformed"],
    ["REDIS_NODES", JSON.stringify([NODE, NODE]), "each node must have a unique id"],
    ["REDIS_NODES", JSON.stringify([{ ...NODE, role: "boss" }]), "REDIS_NODES.0.role is malformed"],
    ["REDIS_SHARDS", JSON.stringify([{ ...SHARD, replicas: 1 }]), "REDIS_SHARDS.0.replicas"],
    ["DATABASE_URL", "mysql://u:p@h/d", "DATABASE_URL is malformed: it must look like postgresql:"],
    ["DATABASE_URL", "postgres://h/d", "DATABASE_URL is malformed"],
    ["DATABASE_URL", "postgres://u:p@h/", "DATABASE_URL is malformed"],
    [
      "API_KEYS",
      `'${JSON.stringify([KEY])}'`,
      "API_KEYS is malformed: leave out the quotes around it",
    ],
    ["UPSTASH_REDIS_REST_TOKEN", '"AX1"', "TOKEN is malformed: leave out the quotes around it."],
    ["DATABASE_URL", "“postgres://u:p@h/d”", "DATABASE_URL is malformed: leave out the quotes"],
    ["DATABASE_URL", "postgres://u:p#w@h/d", "with # / ? in the password written as %23"],
    [
      "UPSTASH_REDIS_REST_TOKEN",
      "export UPSTASH_REDIS_REST_TOKEN=AX1",
      'it must be the value alone, without "export" and "UPSTASH_REDIS_REST_TOKEN=" in front.',
    ],
    ["SESSION_SECRETS", 'SESSION_SECRETS={"k1":"x"}', "it must be the value alone"],
    ["CORS_ORIGINS", "a.example", "CORS_ORIGINS is malformed: each must be * or an origin"],
    ["CORS_ORIGINS", "https://a.example/path", "CORS_ORIGINS is malformed"],
  ];
  for (const [name, value, message] of malformed) {
    it(`reports for ${name}=${String(value).slice(0, 60)}: ${message}`, ({ expect }) => {
      const { faults } = readConfig({ ...WHOLE, [name]: value });
      const [fault, ...more] = Object.values(faults).filter((fault) => fault !== null);
      expect(fault).toEqual({
        kind: "malformed",
        name,
        sentence: expect.stringContaining(message),
      });
      expect(fault?.sentence.startsWith(name)).toBe(true);
      expect(more).toEqual([]);
    });
  }

  it("accepts URLs as they are commonly pasted", ({ expect }) => {
    const config = readConfig({
      ...WHOLE,
      UPSTASH_REDIS_REST_URL: "HTTPS://eu1.upstash.io/",
      REDIS_NODES: JSON.stringify([{ ...NODE, url: "Https://eu1.upstash.io//" }]),
      CORS_ORIGINS: "HTTPS://A.example/ *",
      SESSION_ORIGINS: "https://app.example:443/",
    });
    expect(config.faults).toEqual(NO_FAULTS);
    expect(config.redis).toEqual(DATABASE);
    expect(config.redisNodes).toEqual([NODE]);
    expect(config.corsOrigins).toEqual(["https://a.example", "*"]);
    expect(config.sessionOrigins).toEqual(["https://app.example"]);
  });

  it("does not fall back to the main database when the list of nodes or shards is malformed", ({
    expect,
  }) => {
    const config = readConfig({ ...WHOLE, REDIS_NODES: "[" });
    expect([config.redisNodes, config.durability]).toEqual([null, "replicated"]);
    expect(readConfig({ ...WHOLE, REDIS_SHARDS: "[" }).durability).toBe("replicated");
    expect(readConfig({ ...WHOLE, REDIS_NODES: "" }).durability).toBe("single-database");
    expect(readConfig({ ...WHOLE, REDIS_SHARDS: "" }).durability).toBe("single-database");
  });

  it("never shows the value of a malformed binding", ({ expect }) => {
    const canary = "canary-5be1";
    const values = [
      canary,
      `[{"id":"${canary}"`,
      JSON.stringify([{ [canary]: canary, id: canary, sha256: canary, scopes: [canary] }]),
      JSON.stringify([{ id: canary, url: canary, token: ` ${canary} `, role: canary }]),
      `postgres:${canary}`,
      `redis://${canary}@h`,
    ];
    for (const name of Object.keys(WHOLE)) {
      if (name === "INSTANCE") continue;
      for (const value of values) {
        const { faults } = readConfig({ ...WHOLE, [name]: value });
        expect(JSON.stringify(faults)).not.toContain(canary);
      }
    }
  });

  it.for([
    [{ scopes: ["leaderbord:read"] }, "scopes.0 is malformed: it must be one of"],
    [{ scopes: ["leaderboard"] }, "scopes.0 is malformed: it must be one of"],
    [{ scopes: ["leaderboard:operator"] }, "scopes.0 is malformed: it must be one of"],
    [{ scopes: ["read", "leaderboard:read"] }, "scopes is malformed: either all scopes"],
    [{ scopes: ["read", "line-streams:write"] }, "scopes is malformed: either all scopes"],
    [{ patterns: ["leaderboard"] }, "patterns is malformed: to limit a key"],
    [{ patterns: [] }, "patterns is malformed: to limit a key"],
    [{ pattern: "leaderboard" }, "pattern is malformed: to limit a key"],
  ] as const)("rejects an API key that only looks limited: %j", ([fields, fault], { expect }) => {
    const API_KEYS = JSON.stringify([{ ...KEY, ...fields }]);
    const { faults, apiKeys } = readConfig({ ...WHOLE, API_KEYS });
    expect(apiKeys).toBeNull();
    expect(faults.apiKeys?.sentence).toContain(`API_KEYS.0.${fault}`);
  });

  it("ignores unknown fields, so that an older Worker runs with newer secrets", ({ expect }) => {
    const { faults, apiKeys } = readConfig({
      ...WHOLE,
      API_KEYS: JSON.stringify([{ ...KEY, note: "rotated in May" }]),
    });
    expect([faults, apiKeys]).toEqual([NO_FAULTS, [KEY]]);
  });

  it("accepts a JSON binding as a string or as a parsed value", ({ expect }) => {
    expect(readConfig({ ...WHOLE, REDIS_NODES: [NODE] }).redisNodes).toEqual([NODE]);
    expect(readConfig({ ...WHOLE, DATABASE_URL: { a: 1 } }).faults.postgres?.sentence).toContain(
      "DATABASE_URL is malformed",
    );
  });
});

describe("a list that is split across several variables", () => {
  const key = (id: string) => ({ ...KEY, id, sha256: id.repeat(64) });
  const listed = (...keys: readonly unknown[]) => JSON.stringify(keys);

  it("is read as one list, in the order of the variables", ({ expect }) => {
    const config = readConfig({
      ...WHOLE,
      API_KEYS: listed(key("a")),
      API_KEYS_2: listed(key("b"), key("c")),
      API_KEYS_4: listed(key("d")),
      REDIS_NODES_2: listed({ ...NODE, id: "node-2" }),
      REDIS_SHARDS_16: listed({ ...SHARD, id: "shard-2" }),
      CORS_ORIGINS_2: "https://b.example",
      SESSION_ORIGINS_2: "https://c.example",
    });
    expect(config.faults).toEqual(NO_FAULTS);
    expect(config.apiKeys?.map(({ id }) => id)).toEqual(["a", "b", "c", "d"]);
    expect(config.redisNodes?.map(({ id }) => id)).toEqual(["node-1", "node-2"]);
    expect(config.redisShards?.map(({ id }) => id)).toEqual(["shard-1", "shard-2"]);
    expect(config.corsOrigins.at(-1)).toBe("https://b.example");
    expect(config.sessionOrigins).toEqual(["https://app.example", "https://c.example"]);
  });

  it("deduplicates an entry that is in two variables, so that it can be moved", ({ expect }) => {
    const both = { ...WHOLE, API_KEYS: listed(key("a"), key("b")), API_KEYS_2: listed(key("b")) };
    expect(readConfig(both).apiKeys?.map(({ id }) => id)).toEqual(["a", "b"]);
    const twice = readConfig({
      ...WHOLE,
      API_KEYS: listed(key("a")),
      API_KEYS_2: listed(key("b"), key("b")),
    });
    expect(twice.faults.apiKeys?.sentence).toBe("API_KEYS is malformed: each key must be unique.");
  });

  it("is malformed if any variable is, and the error names that variable", ({ expect }) => {
    const readFault = (API_KEYS_2: string) => readConfig({ ...WHOLE, API_KEYS_2 });
    expect(readFault("[").apiKeys).toBeNull();
    expect(readFault("[").faults.apiKeys?.sentence).toContain(
      "API_KEYS_2 is not valid JSON at line 1",
    );
    expect(readFault("{}").faults.apiKeys?.sentence).toBe(
      "API_KEYS_2 is malformed: it must be a list.",
    );
    expect(readFault(listed(key("b"), { ...key("c"), sha256: "x" })).faults.apiKeys?.sentence).toBe(
      "API_KEYS_2.1.sha256 is malformed: it must be 64 lower-case hexadecimal digits.",
    );
  });
});
