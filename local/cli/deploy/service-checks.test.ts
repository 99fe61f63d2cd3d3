import { join } from "node:path";
import { describe, it } from "vitest";
import { VARIABLE_MAX_BYTES } from "../../../shared/config/split-variables.ts";
import { ROOT } from "../../command-support/install-location.ts";
import { type Deployment, MAIN_SECRETS, type Source } from "../preflight/deployment.ts";
import { withEdit } from "../project/config-edit.ts";
import { readProject } from "../project/project.ts";
import { checkService, serviceNotes } from "./service-checks.ts";

const SERVICE = readProject(join(ROOT, "wrangler.toml"));

const known = (values: Readonly<Record<string, string>>, source: Source = "secrets file") => ({
  known: Object.fromEntries(
    Object.entries(values).map(([name, value]) => [name, { value, source }]),
  ),
});

/** Cloudflare has every secret. The dry run keeps the checks from calling a database. */
const deployment = (change: Partial<Deployment>): Deployment => ({
  project: SERVICE,
  args: ["--dry-run"],
  known: {},
  secrets: MAIN_SECRETS,
  listingError: null,
  ...change,
});

/** Lists what stops the deploy. */
const problems = async (change: Partial<Deployment>) =>
  (await checkService(deployment(change), {}))
    .filter(({ grade }) => grade === "missing")
    .map(({ detail, fix }) => `${detail} => ${fix}`);

const keys = (...scopes: string[]) =>
  JSON.stringify([{ id: scopes.join("-"), sha256: "a".repeat(64), tenant: "main", scopes }]);

const nodes = (...roles: readonly string[]) =>
  JSON.stringify(
    roles.map((role, n) => ({ id: `n${n}`, url: `https://n${n}.upstash.io`, token: "t", role })),
  );

const withSetting = (path: string, value: unknown, environment?: string) => ({
  project: {
    ...SERVICE,
    environment,
    config: withEdit(SERVICE.config, { path: path.split("."), value }),
  },
});

describe("the checks of the service", () => {
  it("find nothing when everything is set", async ({ expect }) => {
    expect(await checkService(deployment({}), {})).toEqual([]);
  });

  it("want a store for rate limits that is named, and exists", async ({ expect }) => {
    const unnamed = withSetting("vars.RATE_LIMIT_STORE", "");
    expect(await problems(unnamed)).toEqual([expect.stringMatching(/"redis" .*"durable-objects"/)]);
    expect(await problems({ ...unnamed, secrets: ["API_KEYS"] })).toEqual([]);
    const inRedis = known({ RATE_LIMIT_STORE: "redis" }, "configuration");
    expect(await problems({ ...inRedis, secrets: ["API_KEYS"] })).toEqual([
      expect.stringContaining("Redis is not configured"),
    ]);
  });

  it.for(MAIN_SECRETS.filter((name) => name !== "DATABASE_URL"))(
    "report %s when it is not set, with the command that sets it",
    async (name, { expect }) => {
      expect(await problems({ secrets: MAIN_SECRETS.filter((one) => one !== name) })).toEqual([
        expect.stringMatching(
          new RegExp(`lacks ${name}\\..*npx wrangler secret put ${name}$`, "s"),
        ),
      ]);
    },
  );

  it("name the environment and the Worker in a command that generates the value", async ({
    expect,
  }) => {
    const staging = { ...withSetting("env.staging", {}, "staging"), args: ["--name", "kv"] };
    expect((await problems({ ...staging, secrets: MAIN_SECRETS.slice(0, -1) })).join()).toMatch(
      /make-secret\S* SESSION_SECRETS \| npx wrangler secret put SESSION_SECRETS --env staging --name kv/,
    );
  });

  it("report no missing secrets when the existing ones are unknown", async ({ expect }) => {
    expect(await problems({ secrets: null })).toEqual([]);
  });

  it.for([
    ["secrets file", "correct it in the secrets file"],
    ["configuration", "correct it in the configuration"],
    ["shell", "npx wrangler secret put API_KEYS. Otherwise: unset API_KEYS"],
  ] as const)("say where to correct a malformed value: %s", async ([source, fix], { expect }) => {
    expect(await problems(known({ API_KEYS: keys("raed") }, source))).toEqual([
      expect.stringMatching(`^API_KEYS.* is malformed.*${fix}$`),
    ]);
  });

  it("report an empty value that would replace an existing secret", async ({ expect }) => {
    expect(await problems(known({ API_KEYS: "" }))).toEqual([
      expect.stringMatching(/^API_KEYS is empty/),
    ]);
    expect(await problems(known({ API_KEYS: "", API_KEYS_2: keys("read") }))).toEqual([]);
  });

  it("accept an omitted store, unless an empty value would disconnect it", async ({ expect }) => {
    const blank = known({ DATABASE_URL: "" });
    expect(await problems({ ...blank, secrets: ["API_KEYS"] })).toEqual([]);
    expect(await problems(blank)).toEqual([
      expect.stringMatching(/is empty.*delete DATABASE_URL$/),
    ]);
  });

  it("report the bindings that an environment does not redeclare", async ({ expect }) => {
    const { project } = withSetting("r2_buckets", [{ binding: "SSTABLES" }], "staging");
    const config = withEdit(project.config, { path: ["env", "staging"], value: {} });
    const found = (await problems({ project: { ...project, config } })).join();
    expect(found).toContain("MetricsHub always needs a binding");
    expect(found).toContain("[env.staging] in wrangler.toml has no binding SSTABLES");
  });

  it.for([
    ["UPSTASH_REDIS_REST_URL", "http://localhost:8079", true],
    ["UPSTASH_REDIS_REST_URL", "HTTP://127.0.0.1:8079", true],
    ["UPSTASH_REDIS_REST_URL", "http://[::1]:8079", true],
    ["UPSTASH_REDIS_REST_URL", "http://192.168.1.7", true],
    ["UPSTASH_REDIS_REST_URL", "http://172.31.0.1", true],
    ["DATABASE_URL", "postgres://u:p@localhost/db", true],
    ["DATABASE_URL", "postgres://u:p@db.localtest.me:5432/db", true],
    [
      "REDIS_SHARDS",
      '[{"id":"s","primary":{"url":"http://127.0.0.1:1","token":"t"},"replicas":[]}]',
      true,
    ],
    ["UPSTASH_REDIS_REST_URL", "https://eu1-localhost-1.upstash.io", false],
    ["UPSTASH_REDIS_REST_URL", "https://172.32.0.1", false],
    ["DATABASE_URL", "postgres://u:localhost@ep-x.eu-central-1.aws.neon.tech/db", false],
  ] as const)("take %s=%s for a local address: %s", async ([name, value, isLocal], { expect }) => {
    expect(await problems(known({ [name]: value }))).toEqual(
      isLocal ? [expect.stringMatching(`^${name} points to this machine`)] : [],
    );
  });

  it("report too few voters, but let a node be added or moved out of a shared database", async ({
    expect,
  }) => {
    const withNodes = (REDIS_NODES: string) => problems(known({ REDIS_NODES }));
    expect(await withNodes(nodes("voter", "voter", "voter", "spare"))).toEqual([]);
    expect(await withNodes(nodes("voter", "voter", "voter", "voter"))).toEqual([]);
    expect(await withNodes(nodes("voter", "voter", "spare"))).toEqual([
      expect.stringContaining('at least 3 nodes with the role "voter", not 2'),
    ]);
    const same = nodes("voter", "voter", "voter").replaceAll("n2.upstash", "n1.upstash");
    expect(await withNodes(same)).toEqual([]);
    expect(serviceNotes(deployment(known({ REDIS_NODES: same }))).join()).toContain(
      "the same database twice (n1.upstash.io)",
    );
  });

  it("reject the session secret of local development, unless it stays in the shell", async ({
    expect,
  }) => {
    const values = { SESSION_SECRETS: JSON.stringify({ local: "0a".repeat(24) }) };
    expect(await problems(known(values))).toEqual([expect.stringContaining("local development")]);
    expect(await problems(known(values, "shell"))).toEqual([]);
  });
});

describe("a value over Cloudflare's size limit", () => {
  const LONG = "x".repeat(VARIABLE_MAX_BYTES + 1);

  it("is rejected with its size in bytes", async ({ expect }) => {
    expect(await problems(known({ OTHER: LONG.slice(1) }))).toEqual([]);
    expect(await problems(known({ OTHER: "é".repeat(2_561) }))).toEqual([
      "OTHER is 5122 bytes long, but Cloudflare allows at most 5120 per variable. => make it shorter",
    ]);
  });

  it.for(["API_KEYS", "REDIS_NODES", "REDIS_SHARDS", "CORS_ORIGINS", "SESSION_ORIGINS"])(
    "can continue in the next free variable: %s",
    async (list, { expect }) => {
      expect((await problems(known({ [list]: LONG }))).join()).toContain(`to ${list}_2`);
      const second = known({ [list]: "[]", [`${list}_2`]: LONG });
      expect((await problems(second)).join()).toContain(`to ${list}_3`);
    },
  );
});

describe("a continuation variable of a list", () => {
  const forgotten = (secrets: readonly string[], names: readonly string[]) =>
    problems({ secrets, ...known(Object.fromEntries(names.map((name) => [name, keys("read")]))) });

  it("is reported if it would remain at Cloudflare when the file replaces the list", async ({
    expect,
  }) => {
    expect(await forgotten(["API_KEYS", "API_KEYS_2"], ["API_KEYS"])).toEqual([
      expect.stringMatching(/^API_KEYS_2 is still set .*npx wrangler secret delete API_KEYS_2$/),
    ]);
  });

  it("can be the only part in the file, to extend a list that cannot be read back", async ({
    expect,
  }) => {
    expect(await forgotten(["API_KEYS"], ["API_KEYS_2"])).toEqual([]);
    expect(await forgotten(["API_KEYS", "API_KEYS_2"], ["API_KEYS", "API_KEYS_2"])).toEqual([]);
    expect(await forgotten(["API_KEYS_2"], [])).toEqual([]);
  });
});

describe("the notes on the service", () => {
  it("say when all patterns share one database", ({ expect }) => {
    expect(serviceNotes(deployment({}))[0]).toContain("REDIS_NODES and REDIS_SHARDS not set");
    const secrets = [...MAIN_SECRETS, "REDIS_NODES", "REDIS_SHARDS"];
    expect(serviceNotes(deployment({ secrets }))).toEqual([]);
  });

  it("say when there is an admin key but no operator key", ({ expect }) => {
    const notes = (values: Record<string, string>) =>
      serviceNotes(deployment({ secrets: null, ...known(values) }));
    expect(notes({ API_KEYS: keys("read", "write") })).toEqual([]);
    expect(notes({ API_KEYS: keys("admin"), API_KEYS_2: keys("operator") })).toEqual([]);
    expect(notes({ API_KEYS: keys("admin") })).toEqual([
      expect.stringContaining("the admin scope, but none with operator"),
    ]);
  });
});
