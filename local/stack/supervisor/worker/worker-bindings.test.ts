import { createHash } from "node:crypto";
import { statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, it } from "vitest";
import { allowsLanHttp } from "../../../../shared/config/origins.ts";
import { readRepositoryFile } from "../../../testing/rules/repository-files.ts";
import { createTempDir } from "../../../testing/temp-dir.ts";
import { loadSecrets } from "../secrets.ts";
import { allRedis, topology } from "../topology.ts";
import { workerBindings } from "./worker-bindings.ts";

function stackConfig(isSingleDatabase: boolean) {
  const shape = topology(7400, isSingleDatabase);
  const ids = allRedis(shape).map(({ id }) => id);
  const secrets = loadSecrets(createTempDir(), ids);
  const bases = { port: 8787, redisPort: 7400 };
  return { topology: shape, secrets, tenant: "main", bases, isolates: [], origins: ["localhost"] };
}

describe("the Worker's bindings", () => {
  it("have the name of the isolate in the Redis URLs, so that faults can select it", ({
    expect,
  }) => {
    const plain = workerBindings(stackConfig(false), "local");
    const named = workerBindings(stackConfig(false), "local", "isolate-2");
    expect(plain["UPSTASH_REDIS_REST_URL"]).toBe("http://127.0.0.1:7413");
    expect(named["UPSTASH_REDIS_REST_URL"]).toBe("http://127.0.0.1:7413/~isolate-2");
    expect(named["REDIS_NODES"]).toContain('"http://127.0.0.1:7414/~isolate-2"');
  });

  it("let a phone in the same network sign in", ({ expect }) => {
    expect(allowsLanHttp(workerBindings(stackConfig(true), "local"))).toBe(true);
  });

  it("name three voters, a spare and four pairs, each with its own token", ({ expect }) => {
    const { REDIS_NODES, REDIS_SHARDS } = workerBindings(stackConfig(false), "local");
    const nodes = JSON.parse(REDIS_NODES ?? "") as { id: string; token: string; role: string }[];
    expect(nodes.map(({ id, role }) => `${id} ${role}`)).toEqual([
      "node-1 voter",
      "node-2 voter",
      "node-3 voter",
      "node-4 spare",
    ]);
    expect(new Set(nodes.map(({ token }) => token)).size).toBe(4);
    const shards = JSON.parse(REDIS_SHARDS ?? "") as {
      primary: { url: string };
      replicas: { id: string; url: string }[];
    }[];
    expect(shards.map(({ replicas }) => replicas.map(({ id }) => id))).toEqual([
      ["shard-1-replica-1"],
      ["shard-2-replica-1"],
      ["shard-3-replica-1"],
      ["shard-4-replica-1"],
    ]);
    expect(shards[0]?.primary.url).toBe("http://127.0.0.1:7418");
    expect(shards[3]?.replicas[0]?.url).toBe("http://127.0.0.1:7425");
  });

  it("leave nodes and shards unset in single-database mode", ({ expect }) => {
    const bindings = workerBindings(stackConfig(true), "local");
    expect(Object.keys(bindings)).not.toContain("REDIS_NODES");
    expect(Object.keys(bindings)).not.toContain("REDIS_SHARDS");
    expect(bindings).toMatchObject({ UPSTASH_REDIS_REST_URL: "http://127.0.0.1:7413" });
  });

  it("contain only the hash of the API key", ({ expect }) => {
    const stack = stackConfig(false);
    const { API_KEYS } = workerBindings(stack, "dev");
    expect(API_KEYS).not.toContain(stack.secrets.key);
    const sha256 = createHash("sha256").update(stack.secrets.key).digest("hex");
    expect(JSON.parse(API_KEYS ?? "")).toEqual([
      {
        id: "local",
        sha256,
        tenant: "main",
        scopes: ["read", "write", "admin", "operator", "line-streams:write"],
      },
      {
        id: "page",
        sha256: expect.not.stringMatching(sha256),
        tenant: "main",
        scopes: ["leaderboard:read"],
      },
    ]);
  });
});

describe("the secret that signs session cookies", () => {
  it("is the data folder's, the same for the Worker and for wrangler dev", ({ expect }) => {
    const stack = stackConfig(false);
    for (const instance of ["local", "dev"] as const) {
      const { SESSION_SECRETS } = workerBindings(stack, instance);
      expect(JSON.parse(SESSION_SECRETS ?? "")).toEqual({ local: stack.secrets.sessionSecret });
    }
    expect(stack.secrets.sessionSecret).toMatch(/^[0-9a-f]{48}$/);
  });
});

describe("secrets", () => {
  it("stay the same when new nodes are added", ({ expect }) => {
    const dir = createTempDir();
    const first = loadSecrets(dir, ["main"]);
    const second = loadSecrets(dir, ["main", "node-1"]);
    expect(second).toMatchObject(first);
    expect(second.tokens["node-1"]).toMatch(/^[0-9a-f]{48}$/);
    expect(loadSecrets(dir, ["main"])).toEqual(second);
    expect(statSync(join(dir, "secrets.json")).mode & 0o777).toBe(0o600);
  });

  it("are not replaced without notice when their file is damaged", ({ expect }) => {
    const dir = createTempDir();
    writeFileSync(join(dir, "secrets.json"), "{");
    expect(() => loadSecrets(dir, [])).toThrow(
      /secrets.json is not valid JSON at line 1.* new secrets on the next start/,
    );
  });
});

describe(".dev.vars", () => {
  it("is never committed", ({ expect }) => {
    const ignored = readRepositoryFile(".gitignore").split("\n");
    expect(ignored).toEqual(expect.arrayContaining([".dev.vars", ".local/"]));
  });
});
