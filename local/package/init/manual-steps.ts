/**
 * @module
 * Lists what a project's existing files lack, as snippets to paste. It searches for names and parses nothing.
 */
import { posix } from "node:path";
import {
  declaration,
  IGNORED,
  IMMEDIATE_UPDATES,
  joiningLines,
  nameOf,
  objectsOf,
  type PatternId,
  PUBLIC_FETCH_FLAG,
  patternImport,
} from "./project-files.ts";

export interface ProjectFile {
  /** From the folder of the project, with `/`. */
  readonly path: string;
  readonly text: string;
}

/** In the order in which wrangler looks for them. */
export const CONFIGS = ["wrangler.json", "wrangler.jsonc", "wrangler.toml"];

/** Before it, a Worker does not find a Durable Object without a binding. */
const DATE_MIN = "2025-11-17";

/** The value of a text field in wrangler's configuration, be it TOML or JSON. */
export function fieldOf({ text }: ProjectFile, name: string): string | undefined {
  return new RegExp(`(?<![\\w-])"?${name}"?\\s*[=:]\\s*["']([^"']+)`).exec(active(text))?.[1];
}

export function missingInConfig(config: ProjectFile, ids: readonly PatternId[]): string[] {
  const text = active(config.text);
  const objects = objectsOf(ids).filter((object) => !hasWord(text, object));
  const isOld = (fieldOf(config, "compatibility_date") ?? DATE_MIN) < DATE_MIN;
  const steps = isOld
    ? [`In ${config.path}, raise compatibility_date to ${DATE_MIN} or later.`]
    : [];
  if (objects.length === 0) return steps;
  const isToml = config.path.endsWith(".toml");
  // Wrangler refuses `exports` beside `migrations`.
  if (/\[\[migrations\]\]|(?<!\w)"?migrations"?\s*[=:]/.test(text)) {
    const [tag, classes] = [`"add-${objects.join("-")}"`, `["${objects.join('", "')}"]`];
    const migration = isToml
      ? `[[migrations]]\ntag = ${tag}\nnew_sqlite_classes = ${classes}`
      : `{ "tag": ${tag}, "new_sqlite_classes": ${classes} }`;
    return [...steps, step(`Add to ${config.path}, as its last migration:`, [migration])];
  }
  if (isToml)
    return [...steps, step(`Add to the end of ${config.path}:`, objects.map(declaration))];
  const fields = objects.map(
    (name) => `"${name}": { "type": "durable-object", "storage": "sqlite" }`,
  );
  const exports = `"exports": {\n  ${fields.join(",\n  ")}\n}`;
  return [...steps, step(`Add to ${config.path}, or to its "exports":`, [exports])];
}

/** The Worker runs without these settings. They also affect the user's own code, so they are only recommended. */
export function recommendedForConfig({ path, text }: ProjectFile): string[] {
  const lacks = (...words: string[]) => !words.some((word) => hasWord(active(text), word));
  const flag = step(
    `To call other Workers in your zone or workers.dev account, add to compatibility_flags in ${path}:`,
    [`"${PUBLIC_FETCH_FLAG}"`],
  );
  const isToml = path.endsWith(".toml");
  const strategy = step(
    `To update busy Durable Objects immediately on deploy, rather than up to five minutes later, add to ${isToml ? "the end of" : '"durable_objects" in'} ${path}:`,
    [isToml ? IMMEDIATE_UPDATES : '"code_update_strategy": { "mode": "immediate" }'],
  );
  const store = step(
    `To keep the rate limiter's counts when you add Redis to the Worker, add to the vars in ${path} ("redis" if it already counts there):`,
    [isToml ? 'RATE_LIMIT_STORE = "durable-objects"' : '"RATE_LIMIT_STORE": "durable-objects"'],
  );
  return [
    ...(lacks("RATE_LIMIT_STORE") ? [store] : []),
    ...(lacks(PUBLIC_FETCH_FLAG, "global_fetch_private_origin") ? [flag] : []),
    ...(lacks("code_update_strategy") ? [strategy] : []),
  ];
}

export function missingInMain(main: ProjectFile, ids: readonly PatternId[]): string[] {
  const missing = ids.filter((id) => !isImported(main, id));
  if (missing.length === 0) return [];
  const { imports, exports, routes } = joiningLines(missing, wayToSources(main));
  const lines = [...imports, ...exports, ...routes];
  return [step(`Add to ${main.path}, where \`app\` is your Hono app:`, lines)];
}

export function hasMount({ text }: ProjectFile): boolean {
  return active(text).includes("edge-kv-patterns/tooling");
}

export function mountMissingInMain(main: ProjectFile): string[] {
  if (hasMount(main) || isImported(main, "tooling")) return [];
  const lines = [
    `import tooling from "${wayToSources(main)}/tooling";`,
    'app.route("/", tooling);',
  ];
  return [
    step(
      `For the console and backups, add to ${main.path}, before any app-wide middleware:`,
      lines,
    ),
  ];
}

/** @param mount the file that calls `tooling` */
export function missingInMount(mount: ProjectFile, ids: readonly PatternId[]): string[] {
  const missing = ids.filter((id) => !active(mount.text).includes(`edge-kv-patterns/${id}`));
  if (missing.length === 0) return [];
  const names = missing.map(nameOf).join(", ");
  return [
    step(`In ${mount.path}, add ${names} to the mount's patterns:`, missing.map(patternImport)),
  ];
}

export function isImported(main: ProjectFile, id: PatternId | "tooling"): boolean {
  return [`${id}"`, `${id}'`, `${id}.`].some((end) =>
    active(main.text).includes(`${wayToSources(main)}/${end}`),
  );
}

export function missingInIgnored({ path, text }: ProjectFile): string[] {
  const lines = IGNORED.filter((name) => !active(text).includes(name));
  return lines.length === 0 ? [] : [step(`Add to ${path}:`, lines)];
}

function wayToSources(main: ProjectFile): string {
  const way = posix.relative(posix.dirname(main.path), "src");
  if (way === "") return ".";
  return way.startsWith("..") ? way : `./${way}`;
}

/** Without the lines that are comments. */
function active(text: string): string {
  return text.replace(/^\s*(?:#|\/\/).*$/gm, "");
}

function hasWord(text: string, word: string): boolean {
  return new RegExp(`\\b${word}\\b`).test(text);
}

export function step(what: string, lines: readonly string[]): string {
  return `${what}\n${lines.join("\n").replace(/^/gm, "  ")}`;
}
