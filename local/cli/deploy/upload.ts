/** @module Runs `wrangler deploy` for the service. */
import {
  cpSync,
  existsSync,
  mkdtempDisposableSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { asRecord } from "../../../shared/kernel/as-record.ts";
import { runWrangler } from "../preflight/wrangler.ts";
import { parseConfig, valueAt } from "../project/config-file.ts";

interface Upload {
  /** The region to set in `[placement]`. */
  readonly region: string | null;
  readonly secrets: Readonly<Record<string, string>> | null;
  readonly args: readonly string[];
}

/**
 * Returns Wrangler's exit code. Secrets are passed as JSON, because in the dotenv format Wrangler would expand `$NAME`
 * and let shell variables override them.
 */
export async function upload(root: string, { region, secrets, args }: Upload): Promise<number> {
  using files = new DisposableStack();
  const options: string[] = [];
  const createFolder = () => files.use(mkdtempDisposableSync(join(tmpdir(), "deploy-"))).path;
  if (region !== null) {
    // Wrangler has no flag for placement. The copy must be beside the files that it names.
    const text = configWithPlacement(root, region);
    const isBuilt = existsSync(join(root, "worker", "index.js"));
    const folder = isBuilt ? copyBuiltService(root, createFolder()) : root;
    const path = join(folder, `wrangler.${process.pid}.toml`);
    writeFileSync(path, text);
    files.defer(() => rmSync(path, { force: true }));
    options.push("--config", path);
  }
  if (secrets !== null) {
    const path = join(createFolder(), "secrets.json");
    writeFileSync(path, JSON.stringify(secrets), { mode: 0o600 });
    options.push("--secrets-file", path);
  }
  return (await runWrangler(root, ["deploy", ...options, ...args], "shown")).code;
}

/** The package's folder is inside `node_modules`, which may be read-only. */
function copyBuiltService(root: string, target: string): string {
  for (const name of ["worker", "console"])
    cpSync(join(root, name), join(target, name), { recursive: true });
  return target;
}

function configWithPlacement(root: string, region: string): string {
  const text = readFileSync(join(root, "wrangler.toml"), "utf8");
  const config = parseConfig({ path: "wrangler.toml", text });
  const environments = [config, ...Object.values(asRecord(valueAt(config, "env")))];
  if (environments.some((one) => valueAt(one, "placement") !== undefined))
    throw new Error(
      "wrangler.toml already has a [placement] section. Change the region there, and remove --region.",
    );
  return `${text}\n[placement]\nregion = "${region}"\n`;
}
