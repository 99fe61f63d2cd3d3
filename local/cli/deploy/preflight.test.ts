import { describe, it } from "vitest";
import { type SettingError, unsetSettingError } from "../../../shared/config/read-binding.ts";
import type { KnownValues, Source } from "./binding-values.ts";
import { type Deployment, deploymentNotes, deploymentProblems } from "./preflight.ts";

const SECRETS = [
  "UPSTASH_REDIS_REST_URL",
  "UPSTASH_REDIS_REST_TOKEN",
  "DATABASE_URL",
  "API_KEYS",
  "SESSION_SECRETS",
];
const COMPLETE: Deployment = {
  env: null,
  secrets: SECRETS,
  known: { INSTANCE: { value: "main", source: "wrangler.toml" } },
  bindings: { topLevel: ["METRICS_HUB"], own: ["METRICS_HUB"] },
};
const known = (
  values: Readonly<Record<string, string>>,
  source: Source = "secrets file",
): KnownValues =>
  Object.fromEntries(Object.entries(values).map(([name, value]) => [name, { value, source }]));

const LIMIT_STORE = known({ RATE_LIMIT_STORE: "durable-objects" }, "wrangler.toml");

const malformedKeys = (sentence: string): SettingError => ({
  kind: "malformed",
  name: "API_KEYS",
  sentence,
});
const problems = (change: Partial<Deployment>, faults: readonly SettingError[] = []) =>
  deploymentProblems(
    { ...COMPLETE, ...change, known: { ...LIMIT_STORE, ...(change.known ?? COMPLETE.known) } },
    () => faults,
  );

const nodes = (...roles: readonly string[]) =>
  JSON.stringify(
    roles.map((role, n) => ({ id: `n${n}`, url: `https://n${n}.upstash.io`, token: "t", role })),
  );

describe("the preflight checks", () => {
  it("want a store for rate limits that is named, and exists", ({ expect }) => {
    const withStore = (RATE_LIMIT_STORE: string, secrets: string[]) =>
      problems({ secrets, known: known({ RATE_LIMIT_STORE }, "wrangler.toml") }).map(
        ({ fix }) => fix,
      );
    expect(withStore("", SECRETS)).toEqual([expect.stringMatching(/"redis" .*"durable-objects"/)]);
    expect(withStore("redis", ["API_KEYS"])).toEqual([
      expect.stringContaining('= "durable-objects"'),
    ]);
    expect(withStore("durable-objects", SECRETS)).toEqual([]);
    expect(withStore("", ["API_KEYS"])).toEqual([]);
  });

  it("find nothing when everything is set", ({ expect }) => {
    expect(problems({})).toEqual([]);
    expect(
      problems({
        secrets: [],
        known: known(Object.fromEntries(SECRETS.map((name) => [name, "x"]))),
      }),
    ).toEqual([]);
  });

  it.for(SECRETS.filter((name) => name !== "DATABASE_URL"))(
    "report %s when it is not set, with the command that sets it",
    (name, { expect }) => {
      const [problem, ...others] = problems({ secrets: SECRETS.filter((one) => one !== name) });
      expect(others).toEqual([]);
      expect(problem?.what).toBe(`${name} is not set`);
      expect(problem?.fix).toContain(`npx wrangler secret put ${name}`);
    },
  );

  it.for([
    ["secrets file", "correct it in the secrets file"],
    ["wrangler.toml", "correct it in wrangler.toml"],
    [
      "shell",
      "this API_KEYS comes from your shell. If it is meant for the Worker, correct it and upload the whole value: npx wrangler secret put API_KEYS. Otherwise: unset API_KEYS",
    ],
  ] as const)(
    "report a malformed value, wherever the error is, and where to correct it: %s",
    ([source, fix], { expect }) => {
      const fault = "API_KEYS.0.scopes.0 is malformed: it must be one of read, write, admin.";
      const values = known({ API_KEYS: "[…]" }, source);
      expect(problems({ known: values }, [malformedKeys(fault)])).toEqual([{ what: fault, fix }]);
    },
  );

  it("report an empty value that would replace an existing secret", ({ expect }) => {
    expect(problems({ known: known({ API_KEYS: "" }) })).toMatchObject([
      { what: "API_KEYS is empty" },
    ]);
    expect(problems({ known: known({ API_KEYS: "", API_KEYS_2: "[…]" }) })).toEqual([]);
  });

  it("accept an omitted store, unless an empty value would disconnect it", ({ expect }) => {
    const blank = known({ DATABASE_URL: "" });
    expect(problems({ secrets: ["API_KEYS"], known: blank })).toEqual([]);
    expect(problems({ known: blank })).toMatchObject([{ what: "DATABASE_URL is empty" }]);
  });

  it("report a missing secret with the command that generates its value", ({ expect }) => {
    expect(problems({ secrets: SECRETS.slice(0, -1) })).toEqual([
      {
        what: "SESSION_SECRETS is not set",
        fix: "node local/make-secret.ts SESSION_SECRETS | npx wrangler secret put SESSION_SECRETS",
      },
    ]);
  });

  it("report no missing secrets when the existing ones are unknown", ({ expect }) => {
    expect(problems({ secrets: null })).toEqual([]);
  });

  it("suggest a command for the environment that is being deployed", ({ expect }) => {
    const [problem] = problems({ env: "staging", secrets: SECRETS.slice(1) });
    expect(problem?.fix).toBe("npx wrangler secret put UPSTASH_REDIS_REST_URL --env staging");
  });

  it("report a binding that an environment does not redeclare", ({ expect }) => {
    const bindings = { topLevel: ["METRICS_HUB", "SSTABLES"], own: ["METRICS_HUB"] };
    expect(problems({ env: "staging", bindings })).toEqual([
      {
        what: "[env.staging] in wrangler.toml has no binding SSTABLES",
        fix: "add the binding to [env.staging], too: an environment does not inherit top-level bindings",
      },
    ]);
  });

  it("report the Worker's own validation errors for the known values", ({ expect }) => {
    const faults = [
      malformedKeys("API_KEYS is not valid JSON."),
      unsetSettingError("DATABASE_URL"),
    ];
    expect(problems({ known: known({ API_KEYS: "{" }) }, faults)).toMatchObject([
      { what: "API_KEYS is not valid JSON." },
    ]);
  });

  it.for([
    ["UPSTASH_REDIS_REST_URL", "http://localhost:8079"],
    ["UPSTASH_REDIS_REST_URL", "HTTP://127.0.0.1:8079"],
    ["UPSTASH_REDIS_REST_URL", "http://[::1]:8079"],
    ["UPSTASH_REDIS_REST_URL", "http://192.168.1.7"],
    ["UPSTASH_REDIS_REST_URL", "http://172.31.0.1"],
    ["DATABASE_URL", "postgres://u:p@localhost/db"],
    ["DATABASE_URL", "postgres://u:p@db.localtest.me:5432/db"],
    [
      "REDIS_SHARDS",
      '[{"id":"s","primary":{"url":"http://127.0.0.1:1","token":"t"},"replicas":[]}]',
    ],
  ] as const)("report %s=%s as a local address", ([name, value], { expect }) => {
    expect(problems({ known: known({ [name]: value }) })).toMatchObject([
      { what: expect.stringMatching(`^${name} points to this machine`) },
    ]);
  });

  it.for([
    ["UPSTASH_REDIS_REST_URL", "https://eu1-localhost-1.upstash.io"],
    ["UPSTASH_REDIS_REST_URL", "https://172.32.0.1"],
    ["DATABASE_URL", "postgres://u:localhost@ep-x.eu-central-1.aws.neon.tech/db"],
  ] as const)("accept %s=%s", ([name, value], { expect }) => {
    expect(problems({ known: known({ [name]: value }) })).toEqual([]);
  });

  it("report too few voters, but let a node be added or moved out of a shared database", ({
    expect,
  }) => {
    const withNodes = (REDIS_NODES: string) => problems({ known: known({ REDIS_NODES }) });
    expect(withNodes(nodes("voter", "voter", "voter", "spare"))).toEqual([]);
    expect(withNodes(nodes("voter", "voter", "spare"))).toMatchObject([
      { what: 'REDIS_NODES must have at least 3 nodes with the role "voter", not 2' },
    ]);
    const same = nodes("voter", "voter", "voter").replaceAll("n2.upstash", "n1.upstash");
    expect([withNodes(same), withNodes(nodes("voter", "voter", "voter", "voter"))]).toEqual([
      [],
      [],
    ]);
    expect(deploymentNotes({ ...COMPLETE, known: known({ REDIS_NODES: same }) }).join()).toContain(
      "the same database twice (n1.upstash.io)",
    );
  });
});

describe("the deployment notes", () => {
  it("warn when all patterns share one database", ({ expect }) => {
    expect(deploymentNotes(COMPLETE)[0]).toContain("REDIS_NODES and REDIS_SHARDS not set");
    const spread = { ...COMPLETE, secrets: [...SECRETS, "REDIS_NODES", "REDIS_SHARDS"] };
    expect(deploymentNotes(spread)).toEqual([]);
  });

  it("warn when there are several tenants but no operator key", ({ expect }) => {
    const noteOf = (...keys: readonly (readonly [tenant: string, ...scopes: string[]])[]) => {
      const lists = keys.map(([tenant, ...scopes], index) => [
        index === 0 ? "API_KEYS" : `API_KEYS_${index + 1}`,
        JSON.stringify([{ id: tenant, sha256: "…", tenant, scopes }]),
      ]);
      return deploymentNotes({
        ...COMPLETE,
        secrets: null,
        known: known(Object.fromEntries(lists)),
      });
    };
    expect(noteOf(["main", "read", "write"])).toEqual([]);
    expect(noteOf(["main", "admin"], ["shop", "read", "operator"])).toEqual([]);
    expect(noteOf(["main", "admin"])).toEqual([
      expect.stringContaining("the admin scope, but none with operator"),
    ]);
  });
});

it("rejects the session secret of local development", ({ expect }) => {
  const values = { SESSION_SECRETS: JSON.stringify({ local: "0a".repeat(24) }) };
  expect(problems({ known: known(values) })).toMatchObject([
    { what: expect.stringContaining("local development") },
  ]);
  expect(problems({ known: known(values, "shell") })).toEqual([]);
});
