/**
 * @module
 * Translates between Wrangler's settings and a `cloudflare.config.ts`. That file is code, and is never run or edited
 * here.
 */
import type { ConfigEdit } from "./config-edit.ts";
import { asText, valueAt } from "./config-file.ts";
import {
  isKnown,
  memberOf,
  readDefaultExport,
  Table,
  UNKNOWN,
  type Value,
} from "./static-values.ts";
import { EXAMPLES_VARIABLE } from "./store-variables.ts";

/** Under Vite, local files override only secrets, so the configuration itself must turn on the examples. */
export const EXAMPLES_BINDING = `${EXAMPLES_VARIABLE}: bindings.text(mode === "development" ? "local" : "false")`;
export const COMPUTED_ENV = "worker.env, within defineConfig(({ isPreview, mode }) => ({ … }))";
/** The branch of that binding that no deployment takes. */
const DEVELOPMENT_BRANCH = /[\w.]*\bmode\s*===?\s*["']development["']\s*\?\s*["']local["']\s*:/g;

const NAME_PLACEHOLDER = "YOUR-WORKER";

/** Reads the Worker that the file exports. */
function readWorker(text: string): Value {
  const config = readDefaultExport(text.replace(DEVELOPMENT_BRANCH, ""), (callee, argument) => {
    if (["defineConfig", "defineWorker", "exports.durableObject"].includes(callee)) return argument;
    const type = /^bindings\.(\w+)$/.exec(callee)?.[1];
    return type === undefined
      ? UNKNOWN
      : new Table([
          ["type", type],
          ["value", argument],
        ]);
  });
  return memberOf(config, "worker") ?? UNKNOWN;
}

/**
 * Returns the Worker's settings in Wrangler's format, without those that cannot be read. A key of `exports` or `env`
 * counts as declared whatever its value is, and a computed variable gets its own name as a placeholder value.
 */
export function readCfConfig(text: string): unknown {
  const worker = readWorker(text);
  const known = (...path: readonly string[]) => {
    const value = memberOf(worker, ...path);
    return isKnown(value) ? value : undefined;
  };
  const keysOf = (section: string) => {
    const table = memberOf(worker, section);
    return table instanceof Table ? [...table.keys()] : [];
  };
  const typeOf = (name: string) => known("env", name, "type");
  const mayBe = (type: string) => keysOf("env").filter((name) => (typeOf(name) ?? type) === type);
  const vars = Object.fromEntries(
    mayBe("text")
      // Any other binding of an unknown type may be a secret that is not set yet.
      .filter((name) => typeOf(name) !== undefined || name === EXAMPLES_VARIABLE)
      .map((name) => [name, known("env", name, "value") ?? name]),
  );
  const durableObjects = { bindings: mayBe("durableObject").map((name) => ({ name })) };
  return {
    name: known("name"),
    main: known("entrypoint"),
    compatibility_date: known("compatibilityDate"),
    compatibility_flags: known("compatibilityFlags"),
    vars,
    secrets: { required: mayBe("secret") },
    exports: Object.fromEntries(
      keysOf("exports").map((name) => [
        name,
        { storage: known("exports", name, "storage") ?? "sqlite" },
      ]),
    ),
    durable_objects: durableObjects,
    assets: {
      run_worker_first: known("assets", "runWorkerFirst"),
      not_found_handling: known("assets", "notFoundHandling"),
    },
    observability: {
      enabled: known("observability", "logs", "enabled") ?? known("observability", "enabled"),
    },
    // A Preview evaluates the same file, so only a computed INSTANCE can differ from production's.
    previews:
      keysOf("env").includes("INSTANCE") && known("env", "INSTANCE") === undefined
        ? { vars: { ...vars, INSTANCE: "preview" }, durable_objects: durableObjects }
        : undefined,
  };
}

/**
 * Lists where the file cannot be read on the way to these settings.
 *
 * @param paths below `worker`, such as `env.INSTANCE`
 */
export function findUnreadable(text: string, paths: readonly string[]): string[] {
  const worker = readWorker(text);
  const places = paths.flatMap((path) => {
    const keys = path.split(".");
    if (isKnown(memberOf(worker, ...keys))) return [];
    // Name the object that may hide the key, rather than a key that the file never mentions.
    const hiddenAt = keys.findIndex((key, at) => {
      const owner = memberOf(worker, ...keys.slice(0, at));
      return !(owner instanceof Table && owner.has(key));
    });
    return ["worker", ...(hiddenAt === -1 ? keys : keys.slice(0, hiddenAt))].join(".");
  });
  return [...new Set(places)];
}

/** The Worker's name for a command or a binding, or a placeholder. */
export function cfWorkerName(config: unknown): string {
  return asText(valueAt(config, "name")) ?? NAME_PLACEHOLDER;
}

/** Adds an explanation if the lines contain the placeholder for the Worker's name. */
export function withNameNote(lines: readonly string[]): string[] {
  const note = `Could not read a single worker.name, so replace ${NAME_PLACEHOLDER} with the name that you deploy.`;
  return [...lines, ...(lines.some((line) => line.includes(NAME_PLACEHOLDER)) ? [note] : [])];
}

/** Formats edits as lines for the user to paste, grouped by the section that they belong in. */
export function cfLines(edits: readonly ConfigEdit[], config: unknown): string[] {
  const lines = edits.map((edit) => cfLine(edit, config)).filter((line) => line !== null);
  const sections = Map.groupBy(lines, ([place]) => place);
  return withNameNote([
    '// Import bindings and exports from "cf/config".',
    ...sections
      .entries()
      .flatMap(([place, own]) => [`// In ${place}:`, ...own.map(([, line]) => line)]),
  ]);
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
      const target = `worker: "${cfWorkerName(config)}", exportName: "${valueAt(value, "class_name")}"`;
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
