/**
 * @module
 * Wraps wrangler for a deploy: reads the configuration, lists the secrets and uploads the Worker.
 */
import { spawn } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { delimiter, join, resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { asRecord } from "../../../shared/kernel/as-record.ts";
import { IS_PACKAGE } from "../../command-support/install-location.ts";
import { isWindows, windowsAdvice } from "../../command-support/native-windows.ts";
import { STOP_SIGNALS } from "../../command-support/stop-signals.ts";
import { parseConfig, valueAt } from "../project/config-file.ts";

export interface WorkerConfig {
  readonly name: string;
  /** `[vars]`, as text. */
  readonly vars: Readonly<Record<string, string>>;
  /** Names of all bindings except variables and secrets. */
  readonly bindings: readonly string[];
  /** Whether a deploy leaves busy Durable Objects on their old code and secrets for a while, as it does by default. */
  readonly defersObjectUpdates: boolean;
  /** Names of the declared `[env.<name>]` sections. */
  readonly environments: readonly string[];
}

export type SecretList =
  | { readonly kind: "listed"; readonly names: readonly string[] }
  /** The Worker has never been deployed. */
  | { readonly kind: "new" }
  | { readonly kind: "failed"; readonly diagnostics: string };

/** Identifies a Worker in the account. */
export interface Target {
  /** `[env.<name>]`, or `null` for the top level. */
  readonly env: string | null;
  /** Overrides the name in `wrangler.toml`. */
  readonly name?: string | null;
  /** Path to the configuration of a user's own Worker. */
  readonly config?: string | null;
}

/** Without `node@26`, npm on Node 20 installs an old wrangler, or one that does not start. */
const INSTALL_COMMAND = "npm install -D node@26 wrangler@latest";

/** The installed package uses the wrangler of the project in which the command was run. */
async function loadWrangler(): Promise<typeof import("wrangler")> {
  if (!IS_PACKAGE) return import("wrangler");
  let path: string;
  try {
    path = createRequire(resolve("package.json")).resolve("wrangler");
  } catch {
    throw new Error(`Wrangler is not installed in this folder. Install it: ${INSTALL_COMMAND}`);
  }
  return import(pathToFileURL(path).href);
}

export async function readWorkerConfig(root: string, env: string | null): Promise<WorkerConfig> {
  const { unstable_readConfig } = await loadWrangler();
  const config = unstable_readConfig(
    // An empty string selects the top level, regardless of CLOUDFLARE_ENV.
    { config: join(root, "wrangler.toml"), env: env ?? "" },
    { hideWarnings: true },
  );
  if (!("exports" in config))
    throw new Error(
      `This version of wrangler is too old for the package's Durable Objects. Update it: ${INSTALL_COMMAND}`,
    );
  const bindingLists: readonly (readonly { readonly binding: string }[])[] = [
    config.r2_buckets,
    config.kv_namespaces,
    config.d1_databases,
    config.analytics_engine_datasets ?? [],
    config.services ?? [],
  ];
  return {
    name: config.name ?? "",
    defersObjectUpdates: config.durable_objects.code_update_strategy?.mode !== "immediate",
    environments: config.definedEnvironments ?? [],
    vars: Object.fromEntries(
      Object.entries(config.vars).map(([name, value]) => [
        name,
        typeof value === "string" ? value : JSON.stringify(value),
      ]),
    ),
    bindings: [
      ...config.durable_objects.bindings.map(({ name }: { readonly name: string }) => name),
      ...bindingLists.flat().map(({ binding }) => binding),
    ],
  };
}

export async function listSecrets(root: string, target: Target): Promise<SecretList> {
  const { code, stdout, stderr } = await wrangler(
    root,
    ["secret", "list", "--format", "json", ...targetArgs(target)],
    "captured",
  );
  if (code === 0) {
    try {
      const secrets = JSON.parse(stdout) as readonly { readonly name: string }[];
      return { kind: "listed", names: secrets.map(({ name }) => name) };
    } catch {
      return { kind: "failed", diagnostics: stdout };
    }
  }
  const diagnostics = `${stdout}${stderr}`.trim();
  return /Worker ".*" .*not found|Worker ".*" not found/.test(diagnostics)
    ? { kind: "new" }
    : { kind: "failed", diagnostics };
}

/** Parses text with wrangler's own `.dev.vars` reader, so that the two cannot disagree. */
export async function parseDevVars(text: string): Promise<Readonly<Record<string, string>>> {
  const { unstable_getVarsForDev } = await loadWrangler();
  return inPrivateFolder((folder) => {
    writeFileSync(join(folder, ".dev.vars"), text, { mode: 0o600 });
    const isSilent = true;
    const configPath = join(folder, "wrangler.toml");
    const vars = unstable_getVarsForDev(configPath, undefined, {}, undefined, isSilent);
    return Object.fromEntries(
      Object.entries(vars).map(([name, { value }]) => [name, String(value)]),
    );
  });
}

export interface Upload extends Target {
  /** The region to set in `[placement]`. */
  readonly region?: string | null;
  readonly secrets: Readonly<Record<string, string>> | null;
  readonly args: readonly string[];
}

/**
 * Runs `wrangler deploy` and returns its exit code. Secrets are passed as JSON, because in the dotenv format wrangler
 * would expand `$NAME` and let shell variables override them.
 */
export async function upload(root: string, options: Upload): Promise<number> {
  const { secrets, args, region = null } = options;
  if (region !== null) return uploadWithPlacement(root, region, options);
  const deploy = async (secretsArgs: readonly string[]) =>
    (await wrangler(root, ["deploy", ...targetArgs(options), ...secretsArgs, ...args], "shown"))
      .code;
  if (secrets === null) return deploy([]);
  return inPrivateFolder((folder) => {
    const path = join(folder, "secrets.json");
    writeFileSync(path, JSON.stringify(secrets), { mode: 0o600 });
    return deploy(["--secrets-file", path]);
  });
}

/**
 * Wrangler has no flag for placement, so this deploys from an amended copy of `wrangler.toml`. The copy is in the same
 * folder, so that relative paths still resolve.
 */
async function uploadWithPlacement(root: string, region: string, options: Upload): Promise<number> {
  const config = readFileSync(join(root, "wrangler.toml"), "utf8");
  const parsed = parseConfig({ path: "wrangler.toml", text: config });
  const environments = [parsed, ...Object.values(asRecord(valueAt(parsed, "env")))];
  if (environments.some((one) => valueAt(one, "placement") !== undefined))
    throw new Error(
      "wrangler.toml already has a [placement] section. Change the region there, and remove --region.",
    );
  const path = join(root, `wrangler.${process.pid}.toml`);
  writeFileSync(path, `${config}\n[placement]\nregion = "${region}"\n`);
  try {
    return await upload(root, {
      ...options,
      region: null,
      args: ["--config", path, ...options.args],
    });
  } finally {
    rmSync(path, { force: true });
  }
}

/** Runs `use` in a temporary folder that only the current user can read, and removes the folder afterwards. */
async function inPrivateFolder<Result>(
  use: (folder: string) => Promise<Result> | Result,
): Promise<Result> {
  const folder = mkdtempSync(join(tmpdir(), "deploy-"));
  try {
    return await use(folder);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

function targetArgs({ env, name = null, config = null }: Target): readonly string[] {
  return Object.entries({ env, name, config }).flatMap(([option, value]) =>
    value === null ? [] : [`--${option}`, value],
  );
}

interface WranglerResult {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

function wrangler(
  root: string,
  args: readonly string[],
  output: "captured" | "shown",
): Promise<WranglerResult> {
  // Drop CLOUDFLARE_ENV, so that only `--env` selects the environment.
  const { PATH = "", CLOUDFLARE_ENV: _, ...environment } = process.env;
  const child = spawn("wrangler", args, {
    cwd: root,
    stdio: output === "shown" ? "inherit" : ["inherit", "pipe", "pipe"],
    env: {
      ...environment,
      PATH: [PATH, join(IS_PACKAGE ? resolve() : root, "node_modules", ".bin")].join(delimiter),
      WRANGLER_SEND_METRICS: "false",
      WRANGLER_HIDE_BANNER: "true",
    },
  });
  // Forward the signal and wait for wrangler to exit, because this process still has files to remove.
  const stop = () => void child.kill("SIGTERM");
  for (const name of STOP_SIGNALS) process.on(name, stop);
  let stdout = "";
  let stderr = "";
  child.stdout?.on("data", (chunk: Buffer) => {
    stdout += chunk.toString();
  });
  child.stderr?.on("data", (chunk: Buffer) => {
    stderr += chunk.toString();
  });
  const ended = new Promise<WranglerResult>((resolve) => {
    child.once("error", (error) => {
      if (isWindows()) process.stderr.write(`${windowsAdvice()}\n`);
      resolve({ code: 1, stdout, stderr: error.message });
    });
    child.once("close", (code) => resolve({ code: code ?? 1, stdout, stderr }));
  });
  return ended.finally(() => {
    for (const name of STOP_SIGNALS) process.off(name, stop);
  });
}
