/**
 * @module
 * Translates between Wrangler's settings and a `cloudflare.config.ts`. That file is code, and is never run or edited
 * here.
 */
import type { ConfigEdit } from "./config-edit.ts";
import { valueAt } from "./config-file.ts";
import { withoutComments } from "./sources.ts";
import { EXAMPLES_VARIABLE } from "./store-variables.ts";

/** Under Vite, local files override only secrets, so the configuration itself must turn on the examples. */
export const EXAMPLES_BINDING = `${EXAMPLES_VARIABLE}: bindings.text(mode === "development" ? "local" : "false")`;
export const COMPUTED_ENV = "worker.env, within defineConfig(({ isPreview, mode }) => ({ … }))";
/** The branch of that binding that no deployment takes. */
const DEVELOPMENT_BRANCH = /[\w.]*\bmode\s*===?\s*["']development["']\s*\?\s*["']local["']\s*:/g;

/** Extracts the settings that are written as literals. A computed variable gets its own name as a placeholder value. */
export function searchCfConfig(text: string): unknown {
  const code = withoutComments(text).replace(DEVELOPMENT_BRANCH, "");
  const literal = (name: string) =>
    new RegExp(String.raw`\b${name}\s*[:=]\s*["']([^"']+)`).exec(code)?.[1];
  const calls = (name: string) =>
    [
      ...code.matchAll(new RegExp(String.raw`(\w+)["']?:\s*${name}\(\s*(?:["']([^"']*))?`, "g")),
    ].map(([, key = "", value = key]) => [key, value] as const);
  const vars = Object.fromEntries(calls("bindings.text"));
  const object = { type: "durable-object", storage: "sqlite" };
  const durableObjects = { bindings: calls("bindings.durableObject").map(([name]) => ({ name })) };
  const rules = /\brunWorkerFirst:\s*\[([^\]]*)/.exec(text)?.[1];
  return {
    name: literal("name"),
    main: literal("entrypoint") ?? /["']([^"']+)["']\s*with\s*\{[^}]*cf-worker/.exec(code)?.[1],
    compatibility_date: literal("compatibilityDate"),
    vars,
    secrets: { required: calls("bindings.secret").map(([name]) => name) },
    exports: Object.fromEntries(calls("exports.durableObject").map(([name]) => [name, object])),
    durable_objects: durableObjects,
    assets: {
      run_worker_first: rules?.match(/!?\/[^"']*/g) ?? undefined,
      not_found_handling: literal("notFoundHandling"),
    },
    observability: /\bobservability\b/.test(code) ? { enabled: true } : undefined,
    // A Preview evaluates the same file, and so gets the same variables and bindings.
    previews: /\bINSTANCE\b.*\bisPreview\b/.test(code)
      ? {
          vars: { ...vars, INSTANCE: `${vars["INSTANCE"]}-preview` },
          durable_objects: durableObjects,
        }
      : undefined,
  };
}

/** Formats edits as lines for the user to paste, grouped by the section that they belong in. */
export function cfLines(edits: readonly ConfigEdit[], config: unknown): string[] {
  const linesBySection = new Map<string, string[]>();
  for (const edit of edits) {
    const [location, line] = cfLine(edit, config) ?? [];
    if (location && line)
      linesBySection.set(location, [...(linesBySection.get(location) ?? []), line]);
  }
  return [
    '// Import bindings and exports from "cf/config".',
    ...[...linesBySection].flatMap(([location, lines]) => [`// In ${location}:`, ...lines]),
  ];
}

function cfLine(
  { path, value }: ConfigEdit,
  config: unknown,
): [place: string, line: string] | null {
  const [section, key] = path;
  const json = JSON.stringify(value);
  switch (section) {
    case "main":
      return ["worker", `entrypoint: ${json},`];
    case "compatibility_date":
      return ["worker", `compatibilityDate: ${json},`];
    case "observability":
      if (key !== "enabled") return null;
      return ["worker", "observability: { enabled: true, logs: { invocationLogs: false } },"];
    case "assets":
      return ["worker.assets.runWorkerFirst", `${json},`];
    case "exports":
      return ["worker.exports", `${key}: exports.durableObject({ storage: "sqlite" }),`];
    case "vars":
      if (key === EXAMPLES_VARIABLE) return [COMPUTED_ENV, `${EXAMPLES_BINDING},`];
      return ["worker.env", `${key}: bindings.text(${json}),`];
    case "secrets":
      return ["worker.env", `${value}: bindings.secret(),`];
    case "durable_objects": {
      const target = `worker: "${valueAt(config, "name") ?? "YOUR-WORKER"}", exportName: "${valueAt(value, "class_name")}"`;
      return ["worker.env", `${valueAt(value, "name")}: bindings.durableObject({ ${target} }),`];
    }
    default: {
      const production = valueAt(config, "vars", "INSTANCE") ?? "main";
      return path.at(-1) === "INSTANCE"
        ? [COMPUTED_ENV, `INSTANCE: bindings.text(isPreview ? ${json} : "${production}"),`]
        : null;
    }
  }
}
