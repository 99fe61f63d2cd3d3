/**
 * @module
 * `node worker-options.ts <wrangler.toml> <options.json>` writes the settings of `wrangler.toml` as JSON for
 * Miniflare, and exits.
 */
import { writeFileSync } from "node:fs";
import { unstable_getMiniflareWorkerOptions, unstable_readConfig } from "wrangler";

const [configPath, outputPath] = process.argv.slice(2);
if (configPath === undefined || outputPath === undefined) {
  throw new Error("usage: worker-options.ts <wrangler.toml> <options.json>");
}

const config = unstable_readConfig({ config: configPath });
const { workerOptions } = unstable_getMiniflareWorkerOptions(config);
// The bundle's modules are listed by name; rules would be applied to them once more. `worker-host.ts` has its own assets.
// `rootPath` is a folder of this machine, and the package ships this file.
const { modulesRules: _rules, assets: _assets, rootPath: _root, ...options } = workerOptions;
// `bindings` would hold what a `.dev.vars` of the project says, too: the values of the last stack.
writeFileSync(outputPath, JSON.stringify({ ...options, bindings: config.vars }));
