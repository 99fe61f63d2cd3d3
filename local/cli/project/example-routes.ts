/** @module Finds the example routes of `init`, from any of its versions, that a project would serve in a deployment. */
import { PATTERNS, type PatternId } from "../../../shared/patterns.ts";
import { findRegistrations, mayBeGuarded } from "./hono-routes.ts";
import type { SourceFile } from "./sources.ts";

/** The variable that turns on the routes behind `exampleOnly`. */
export const EXAMPLES_VARIABLE = "KV_EXAMPLES";

/** The patterns of a new Worker, and of an existing one without `--with`. */
export const DEFAULT_PATTERNS: readonly PatternId[] = ["rate-limiting", "distributed-lock"];

/** A request to try for each template: method and path. */
export const SAMPLE_REQUESTS: Readonly<Record<PatternId, `${"GET" | "POST"} /${string}`>> = {
  "rate-limiting": "GET /",
  "distributed-lock": "POST /invoices",
  "bloom-sstable": "POST /store/visits/home",
  "cache-aside": "GET /report",
  "coordinator-ring": "POST /ring/visits",
  leaderboard: "POST /wins/ada",
  "line-streams": "POST /orders/mug",
  "quorum-consistency": "POST /quorum/visits",
  "session-store": "POST /sign-in/ada",
  "sharding-replica": "POST /shards/visits/home",
};

/** Matches a handler, without its whitespace, that signs in the user whom its URL names and checks nothing first. */
const OPEN_SIGN_IN =
  /^async\(?c\)?=>\{constuserId=c\.req\.param\(.name.\);?awaitsignIn(?:OrThrow)?\(c,/;

export function usesExampleGuard(sources: readonly string[]): boolean {
  return sources.some((text) => /\bexampleOnly\s*,/.test(text));
}

/**
 * The value with which `dev` turns on the examples. Guards accept "local" only for local hostnames, so it opens nothing
 * if it is uploaded. Those that 0.4.0 wrote accept only "true".
 */
export function examplesValue(sources: readonly string[]): "local" | "true" {
  const guards = sources.filter(
    (text) => text.includes(EXAMPLES_VARIABLE) && /== ?["'](?:true|local)["']/.test(text),
  );
  return guards.length > 0 && guards.every((text) => /["']local["']/.test(text)) ? "local" : "true";
}

/** Finds a served sign-in example whose handler checks no password. One without any guard takes precedence. */
export function findOpenSignIn(
  files: readonly SourceFile[],
): { readonly path: string; readonly mayBeGuarded: boolean } | undefined {
  const found = files
    .filter((file) => file.text.includes("signIn") && isServed(file, files))
    .flatMap(findRegistrations)
    .filter(
      ({ handlers }) =>
        OPEN_SIGN_IN.test(handlers.at(-1) ?? "") && !handlers.includes("exampleOnly"),
    )
    .map((route) => ({ path: route.file.path, mayBeGuarded: mayBeGuarded(route, files) }));
  return found.find((one) => !one.mayBeGuarded) ?? found[0];
}

/** Returns the paths of the files that serve a `--with` example without any middleware. */
export function findOpenExamples(files: readonly SourceFile[]): string[] {
  return PATTERNS.flatMap(({ id }) => {
    if (DEFAULT_PATTERNS.includes(id)) return [];
    const prefix = SAMPLE_REQUESTS[id].split("/")[1];
    const route = new RegExp(String.raw`^app\.\w+\(["']/${prefix}\b[^,]*,\s*async\b`, "m");
    return files
      .filter((file) => file.path.endsWith(`/${id}.ts`) && route.test(file.text))
      .filter((file) => isServed(file, files))
      .map(({ path }) => path);
  });
}

/** A file that the user has renamed counts as served, because a framework may load it without an import. */
function isServed({ path }: SourceFile, files: readonly SourceFile[]): boolean {
  const id = PATTERNS.find((one) => path.endsWith(`/${one.id}.ts`))?.id;
  if (id === undefined) return true;
  return files
    .filter(({ text }) => usesModule(text, id))
    .some(
      (user) =>
        !user.path.endsWith("kv-patterns/routes.ts") ||
        files.some(({ text }) => usesModule(text, "routes")),
    );
}

/** Whether the code loads the project's module of this name, other than by an unused import or to export a class. */
function usesModule(code: string, name: string): boolean {
  const from = String.raw`["'](?!edge-kv-patterns/)[^"'\s]*/${name}(?:\.[jt]s)?["']`;
  const staticImport = new RegExp(String.raw`\bimport\s([^;"']+)\sfrom\s*${from}`);
  const classExport = new RegExp(String.raw`\bexport\s*\{\s*[A-Z]\w+\s*\}\s*from\s*${from}`);
  const names = staticImport.exec(code)?.[1]?.match(/\w+/g) ?? [];
  const rest = code.replace(staticImport, "").replace(classExport, "");
  return new RegExp([from, ...names.map((one) => String.raw`\b${one}\b`)].join("|")).test(rest);
}
