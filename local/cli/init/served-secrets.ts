/** @module Plans the changes that keep a dev server from serving the secrets that `dev` writes into the project. */
import { relative } from "node:path";
import type { Node } from "@babel/types";
import { DATA_DIR_NAME } from "../../command-support/install-location.ts";
import { findServedSecrets } from "../dev/vite.ts";
import type { Project } from "../project/project.ts";
import { checkPublicAssets } from "../project/public-assets.ts";
import { findNodes, propertyOf, rangeOf, withoutTypes } from "../project/syntax.ts";
import type { Plan } from "./plan.ts";
import { scriptCommands } from "./script-commands.ts";

export function planServedSecrets(plan: Plan, project: Project): void {
  const assets = checkPublicAssets(project, [DATA_DIR_NAME, ".dev.vars"]);
  if (assets !== null) plan.leave(`${assets.problem} ${assets.fix}`);
  const planned = new Set<string>();
  for (const command of scriptCommands(project).filter(({ isServer }) => isServer)) {
    const served = findServedSecrets(command, DATA_DIR_NAME);
    if (served === null) continue;
    const { configPath, denyList, problem, fix, isExposed: isRequired } = served;
    const path = relative(plan.folder, configPath ?? plan.folder);
    if (planned.has(path)) continue;
    planned.add(path);
    const keys = [...(/(?:astro|nuxt)\.config/.test(path) ? ["vite"] : []), "server", "fs", "deny"];
    const edited = path === "" ? null : withOption(plan.read(path) ?? "", keys, denyList);
    if (edited === null) plan.leave(`${problem} ${fix}`, { isRequired });
    else plan.edit(path, edited, { reasons: [problem], isRequired });
  }
}

/** Adds an option to a module's exported configuration. Returns null if it is set already, or if code may set it. */
function withOption(code: string, keys: readonly string[], value: string): string | null {
  const add = (node: Node | undefined, [key, ...rest]: readonly string[]): string | null => {
    if (key === undefined || node?.type !== "ObjectExpression") return null;
    if (node.properties.some(({ type }) => type === "SpreadElement")) return null;
    const existing = propertyOf(node, key);
    if (existing !== undefined) return add(existing, rest);
    const at = rangeOf(node).start + 1;
    const space = /^\r?\n[ \t]*/.exec(code.slice(at))?.[0] ?? " ";
    const nested = rest.reduceRight((inner, name) => `{ ${name}: ${inner} }`, value);
    return `${code.slice(0, at)}${space}${key}: ${nested},${code.slice(at)}`;
  };
  const exported = withoutTypes(findNodes(code, "ExportDefaultDeclaration")[0]?.declaration);
  const isCall = exported?.type === "CallExpression" && exported.arguments.length === 1;
  return add(isCall ? withoutTypes(exported.arguments[0]) : exported, keys);
}
