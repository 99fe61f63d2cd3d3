import { existsSync } from "node:fs";
import { describe, it } from "vitest";
import { deploy, REQUIRED_SECRETS, secretListCommand, secretsFile } from "./test/fixture.ts";

/** Never contacted, because there is no network. */
const DATABASE_URL = "postgres://owner:hush@db.example.invalid/app";
const ALL_SET = secretListCommand(REQUIRED_SECRETS);

describe("npm run deploy", () => {
  it("uploads when every secret is set, and passes arguments on to wrangler", async ({
    expect,
  }) => {
    const { code, calls, output } = await deploy({
      secretList: ALL_SET,
      argv: ["--", "--minify"],
      hasOwnProcess: true,
    });
    expect(calls).toEqual(["secret list --format json", "deploy --minify"]);
    expect(output).toMatch(/npm run smoke -- --target URL.*\n$/);
    expect(code).toBe(0);
  });

  it("passes the region to wrangler in a copy of wrangler.toml, and removes the copy", async ({
    expect,
  }) => {
    const { calls } = await deploy({
      secretList: ALL_SET,
      argv: ["--region", "aws:eu-west-1"],
    });
    expect(calls.slice(2)).toEqual(["[placement]", 'region = "aws:eu-west-1"']);
    expect(existsSync(calls[1]?.replace("deploy --config ", "") ?? ".")).toBe(false);
  });

  it("uploads nothing while a secret is missing, and names each with its command", async ({
    expect,
  }) => {
    const { code, output, calls } = await deploy({
      secretList: secretListCommand(["REDIS_NODES", ...REQUIRED_SECRETS.slice(2)]),
    });
    expect(code).toBe(1);
    expect(calls).toEqual(["secret list --format json"]);
    expect(output).toContain("npx wrangler secret put UPSTASH_REDIS_REST_URL\n");
    expect(output).toContain("npx wrangler secret put UPSTASH_REDIS_REST_TOKEN\n");
    expect(output).toContain("Not deployed: 1 problem to fix.");
  });

  it("warns if Redis has eviction on, and still uploads", async ({ expect }) => {
    const file = "UPSTASH_REDIS_REST_URL=https://db.example.invalid\nUPSTASH_REDIS_REST_TOKEN=hush";
    const options = { secretList: ALL_SET, argv: ["--secrets-file", secretsFile(file)] };
    const evicting = await deploy({ ...options, network: "Redis evicts" });
    expect(evicting.output).toMatch(/^warning .* Eviction is on for UPSTASH_REDIS_REST_URL\./m);
    expect([evicting.code, evicting.calls.length]).toEqual([0, 2]);
    expect((await deploy({ ...options, network: "databases answer" })).output).not.toContain(
      "Eviction",
    );
  });

  it("uploads without Redis and Postgres, and lists what will not work", async ({ expect }) => {
    const { code, output, calls } = await deploy({
      secretList: secretListCommand(["API_KEYS"]),
      argv: [
        "--secrets-file",
        secretsFile("DATABASE_URL=\nLOCK_STORE=durable-objects\nRATE_LIMIT_STORE=durable-objects"),
      ],
    });
    expect(output).toContain("only distributed-lock, rate-limiting and bloom-sstable work");
    expect(output).toContain("DATABASE_URL is not set");
    expect(output).toContain("--pattern distributed-lock,rate-limiting,bloom-sstable\n");
    expect(output).not.toMatch(/share one Redis|does not read a secret|keep their old code/);
    expect([code, calls.length]).toEqual([0, 2]);
  });

  it.for([[["--temporary"]], [["--", "--temporary"]]] as const)(
    "deploys to a temporary account without signing in: %j",
    async ([argv], { expect }) => {
      const { code, calls, output } = await deploy({ secretList: "exit 1", argv });
      expect([code, calls]).toEqual([0, ["deploy --temporary"]]);
      expect(output).toMatch(/^warning .*lacks API_KEYS.*\n.*deploy with --secrets-file/m);
    },
  );

  it("checks the secrets file before it creates a temporary account", async ({ expect }) => {
    const argv = ["--temporary", "--secrets-file", secretsFile("CORS_ORIGINS=*")];
    const { code, calls, output } = await deploy({ secretList: "exit 1", argv });
    expect(output).toMatch(/^MISSING .*lacks API_KEYS.*\n.*deploy with --secrets-file/m);
    expect([code, calls]).toEqual([1, []]);
  });

  it("does not deploy when npm has consumed --dry-run", async ({ expect }) => {
    const environment = { npm_config_dry_run: "true" };
    const { code, calls, output } = await deploy({ secretList: ALL_SET, environment });
    expect(output).toContain("npm run deploy -- --dry-run");
    expect([code, calls]).toEqual([1, []]);
  });

  it("honors a --dry-run meant for wrangler, and warns about options that bypass the checks", async ({
    expect,
  }) => {
    const { calls, output } = await deploy({
      secretList: ALL_SET,
      argv: ["--apply-schema", "--", "--dry-run", "--env=other"],
      environment: { DATABASE_URL },
    });
    expect(output).toContain("--env after -- goes to wrangler only");
    expect(output).not.toContain("Applying");
    expect(calls).toEqual(["deploy --dry-run --env=other"]);
  });

  it("distinguishes a Worker that was never deployed from a failed login", async ({ expect }) => {
    const fresh = await deploy({
      secretList: 'echo "Worker \\"edge-kv-patterns\\" not found." >&2; exit 1',
    });
    expect(fresh.output).toContain("lacks API_KEYS");
    expect(fresh.output).toContain("Not deployed: 2 problems to fix.");
    const stranger = await deploy({ secretList: 'echo "You are not authenticated" >&2; exit 1' });
    expect(stranger.output).toContain("You are not authenticated");
    expect(stranger.output).toContain("npx wrangler login");
    for (const needed of [...REQUIRED_SECRETS, "Upstash", "Neon", "$0 a month", "$5 a month"])
      expect(stranger.output).toContain(needed);
    expect(stranger.calls.length).toBe(1);
  });

  it("checks the secrets of a file by the Worker's own rules, and never prints them", async ({
    expect,
  }) => {
    const secrets = secretsFile(
      "UPSTASH_REDIS_REST_URL=http://localhost:1\nUPSTASH_REDIS_REST_TOKEN=hush\nDATABASE_URL=postgres://hush\nAPI_KEYS=[{]\nSESSION_SECRETS={}\nSESSION_ORIGINS=*\nLOCATION_HINT=europe\nLOCK_STORE=objects\nRATE_LIMIT_STORE=objects\n",
    );
    const { code, output, calls } = await deploy({
      secretList: secretListCommand([]),
      argv: ["--secrets-file", secrets],
    });
    expect(code).toBe(1);
    expect(output).toContain("API_KEYS is not valid JSON");
    expect(output).toContain("SESSION_SECRETS is malformed: it must hold at least one secret");
    expect(output).toContain("SESSION_ORIGINS is malformed: each must be an origin");
    expect(output).toContain("RATE_LIMIT_STORE is malformed");
    expect(output).toContain("LOCK_STORE is malformed");
    expect(output).toContain("LOCATION_HINT is malformed");
    expect(output).toContain("DATABASE_URL");
    expect(output).toContain("points to this machine or its network (localhost)");
    expect(output).not.toContain("hush");
    expect(calls.length).toBe(1);
  });

  it("does not touch the shell's DATABASE_URL without --apply-schema", async ({ expect }) => {
    const { code, output, calls } = await deploy({
      secretList: ALL_SET,
      environment: { DATABASE_URL },
    });
    expect(output).toContain("note: the tables are not created");
    expect(calls).toContain("deploy");
    expect(code).toBe(0);
  });

  it.for([
    ["of the shell on request", () => ["--apply-schema"], { DATABASE_URL }],
    [
      "of the secrets file",
      () => ["--secrets-file", secretsFile(`DATABASE_URL=${DATABASE_URL}`)],
      {},
    ],
  ] as const)(
    "creates the tables in the database %s, and names the database first",
    async ([, argv, environment], { expect }) => {
      const { code, output, calls } = await deploy({
        secretList: ALL_SET,
        argv: argv(),
        environment,
      });
      expect(output).toMatch(/Applying functions\/\S+ to db\.example\.invalid\/app\n/);
      expect(output).not.toContain("hush");
      // There is no network.
      expect(calls).toEqual(["secret list --format json"]);
      expect(code).toBe(1);
    },
  );

  it("creates no tables without DATABASE_URL, and none with --dry-run", async ({ expect }) => {
    const nowhere = await deploy({ secretList: ALL_SET, argv: ["--apply-schema"] });
    expect(nowhere.output).toContain("--apply-schema needs DATABASE_URL");
    expect(nowhere.calls).toEqual(["secret list --format json"]);
    expect(nowhere.code).toBe(1);
    const dry = await deploy({
      secretList: "exit 1",
      argv: ["--dry-run", "--apply-schema"],
      environment: { DATABASE_URL },
    });
    expect(dry.output).not.toContain("Applying");
    expect(dry.calls).toEqual(["deploy --dry-run"]);
  });

  it("runs the offline checks with --dry-run, and lists what it could not check", async ({
    expect,
  }) => {
    const { code, calls, output } = await deploy({
      secretList: "exit 1",
      argv: ["--dry-run"],
      environment: { DATABASE_URL },
    });
    expect(output).toContain(`Not checked: ${REQUIRED_SECRETS.join(", ")}.`);
    expect(code).toBe(0);
    expect(calls).toEqual(["deploy --dry-run"]);
  });

  it("stops an environment without an INSTANCE, unless a secret sets it", async ({ expect }) => {
    const editConfig = (text: string) =>
      text.replace(/^# \[env\.staging\.vars\].*/ms, (example) =>
        example.replace(/^# INSTANCE.*/m, "").replace(/^# ?/gm, ""),
      );
    const staging = { editConfig, argv: ["--env", "staging"] };
    const stopped = await deploy({ ...staging, secretList: ALL_SET });
    expect(stopped.output).toContain("Set INSTANCE in env.staging.vars");
    expect([stopped.code, stopped.calls.length]).toEqual([1, 1]);
    const secretList = secretListCommand([...REQUIRED_SECRETS, "INSTANCE"]);
    const { calls, output } = await deploy({ ...staging, secretList });
    expect(calls.at(-1), output).toBe("deploy --env staging");
  });

  it("reports a missing environment or secrets file", async ({ expect }) => {
    const env = await deploy({ secretList: ALL_SET, argv: ["--env", "nowhere"] });
    expect(env.output).toContain("wrangler.toml has no [env.nowhere]");
    expect(env.calls).toEqual([]);
    const missing = await deploy({
      secretList: ALL_SET,
      argv: ["--secrets-file", "/no/such/file"],
    });
    expect(missing.output).toContain("does not exist");
    expect(missing.code).toBe(1);
  });

  it("deploys the environment that it checked, regardless of CLOUDFLARE_ENV", async ({
    expect,
  }) => {
    const environment = { CLOUDFLARE_ENV: "nowhere" };
    const ofShell = await deploy({ secretList: ALL_SET, environment });
    expect(ofShell.output).toContain("this shell's CLOUDFLARE_ENV selects [env.nowhere]");
    expect(ofShell.output).toContain("wrangler.toml has no [env.nowhere]");
    const topLevel = await deploy({ secretList: ALL_SET, argv: ["--env", ""], environment });
    expect(topLevel.calls).toEqual(["secret list --format json", "deploy --env"]);
  });
});
