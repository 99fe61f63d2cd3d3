/** @module Plans the changes to a framework's own configuration, without which its build would overwrite or ignore the wrapper entry. */
import { asList } from "../project/config-file.ts";
import { CONFIG_REDIRECT } from "../project/framework.ts";
import { type Project, setting } from "../project/project.ts";
import { withoutComments } from "../project/sources.ts";
import type { Plan } from "./plan.ts";

const ADAPTER_CONFIG = "wrangler.adapter.jsonc";
const NODE_COMPAT_DEFAULT_DATE = "2026-08-04";

/** Returns instructions if the user must make the changes by hand, and null otherwise. */
export function planFramework(plan: Plan, project: Project, main: string): string | null {
  if (setting(project, "no_bundle") === true)
    return "Wrangler must bundle the entry that wraps the output of your build. Remove no_bundle.";
  if (main.startsWith(".svelte-kit/")) return planSvelteKit(plan, project, main);
  return main.startsWith(".output/") ? planNitro(plan, project) : null;
}

function planSvelteKit(plan: Plan, project: Project, main: string): string | null {
  const reason = "SvelteKit's adapter overwrites the file that main names.";
  const config = JSON.stringify({ main, assets: setting(project, "assets") }, null, 2);
  plan.create(
    ADAPTER_CONFIG,
    `// Tells SvelteKit's adapter where to build. Keep assets the same as in your Wrangler configuration.\n${config}\n`,
  );
  plan.create(
    "worker/entry.d.ts",
    "// Wrangler's types import the entry. Without this file, svelte-check would check the whole build output.\nexport {};\n",
  );
  for (const { path, text, code } of readConfigs(plan, ["svelte", "vite"])) {
    if (code.includes(ADAPTER_CONFIG)) return null;
    const [, name, quote] =
      /import (\w+) from (["'])@sveltejs\/adapter-cloudflare/.exec(code) ?? [];
    const [call, second] = code.matchAll(new RegExp(String.raw`\b${name}\((?=(\))|\{)`, "g"));
    if (name === undefined || call === undefined || second !== undefined) continue;
    const at = call.index + call[0].length;
    if (/\bconfig\s*[:,}]|\.\.\./.test(code.slice(at))) continue;
    const option = `{ config: ${quote}${ADAPTER_CONFIG}${quote}`;
    const rest = call[1] === undefined ? `,${text.slice(at + 1)}` : ` }${text.slice(at)}`;
    plan.edit(path, text.slice(0, at) + option + rest, { reasons: [reason] });
    return null;
  }
  return `${reason} Give it a configuration of its own: adapter({ config: "${ADAPTER_CONFIG}" }).`;
}

function planNitro(plan: Plan, project: Project): string | null {
  const reason = "Nitro deploys with a configuration of its own, which ignores main.";
  const hasNodeCompat =
    String(setting(project, "compatibility_date") ?? "") >= NODE_COMPAT_DEFAULT_DATE ||
    asList(setting(project, "compatibility_flags")).includes("nodejs_compat");
  for (const { path, text, code } of readConfigs(plan, ["nuxt", "nitro", "vite", "app"])) {
    const found = /(?<=\bdeployConfig:\s*)(?:true|false)\b/.exec(code);
    if (found === null) continue;
    // Nitro adds these to its configuration, so the project's own must already have them.
    const isSelfContained =
      hasNodeCompat && setting(project, "assets") !== undefined && !/\bwrangler:/.test(code);
    if (found[0] === "true" && !isSelfContained) break;
    const edited = `${text.slice(0, found.index)}false${text.slice(found.index + found[0].length)}`;
    plan.edit(path, edited, { reasons: [reason] });
    plan.remove(CONFIG_REDIRECT);
    return null;
  }
  return `${reason} Give your Wrangler configuration what Nitro adds: assets, the flag nodejs_compat and anything in nitro.cloudflare.wrangler. Set nitro.cloudflare.deployConfig to false.`;
}

function readConfigs(plan: Plan, tools: readonly string[]) {
  const paths = tools.flatMap((tool) => ["js", "ts", "mjs"].map((end) => `${tool}.config.${end}`));
  return paths.map((path) => {
    const text = plan.read(path) ?? "";
    return { path, text, code: withoutComments(text) };
  });
}
