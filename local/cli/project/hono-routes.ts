/**
 * @module
 * Finds the routes in a Hono app's source text, and the middleware in front of them. It matches brackets and follows
 * imports by name, so it misses whatever is registered in a less direct way.
 */
import type { SourceFile } from "./sources.ts";

/** A call such as `app.use(path, …handlers)`. */
export interface Registration {
  readonly file: SourceFile;
  readonly offset: number;
  /** The app's variable, or undefined within a chain of calls. */
  readonly app: string | undefined;
  readonly method: string;
  readonly path: string;
  /** The code of each handler, without whitespace and comments. */
  readonly handlers: readonly string[];
}

/** The lookbehind skips a call in a trailing comment. */
const CALL = /(?:\b(\w+)\s*)?\.(use|all|post|route)\((?<![\s;]\/\/.*)/g;
const TOKEN = /\/\/.*|\/\*[\s\S]*?\*\/|(["'])(?:\\.|(?!\1)[^\\\n])*\1|`[^`]*`|\S/g;
const NESTING_MAX = 5;

/** The modules whose middleware checks no password: ours, and Hono's except for these. */
const HARMLESS_MODULE =
  /^edge-kv-patterns\b|^hono\/(?!.*auth|jw[tk]|ip-restriction|combine|factory)/;

export function findRegistrations(file: SourceFile): Registration[] {
  return [...file.text.matchAll(CALL)].map(({ 0: call, 1: app, 2: method = "", index }) => {
    const args = splitArguments(file.text.slice(index + call.length));
    const path = /^["'`](.*).$/.exec(args[0] ?? "")?.[1];
    const handlers = path === undefined && method === "use" ? args : args.slice(1);
    return {
      file,
      offset: index,
      app,
      method,
      path: path ?? (method === "use" ? "*" : ""),
      handlers,
    };
  });
}

/** @param code the text after a call's opening parenthesis */
function splitArguments(code: string): string[] {
  const args = [""];
  let depth = 0;
  for (const [token] of code.matchAll(TOKEN)) {
    if ("([{".includes(token)) depth += 1;
    if (")]}".includes(token)) depth -= 1;
    if (depth < 0) break;
    if (token === "," && depth === 0) args.push("");
    else if (!/^\/[/*]/.test(token)) args[args.length - 1] += token;
  }
  return args.filter((arg) => arg !== "");
}

/** Whether every request to this route first passes middleware that might check credentials. */
export function mayBeGuarded(
  route: Registration,
  files: readonly SourceFile[],
  depth = 0,
): boolean {
  const { file, app, path } = route;
  const earlier = findRegistrations(file)
    .filter((one) => one.offset < route.offset && one.method !== "route")
    .filter((one) => (!app || !one.app || one.app === app) && covers(one, path));
  const middleware = [
    ...earlier.flatMap(({ handlers }) => handlers),
    ...route.handlers.slice(0, -1),
  ];
  if (middleware.some((code) => !isHarmless(code, file))) return true;
  const mounts =
    depth < NESTING_MAX
      ? files.flatMap(findRegistrations).filter((one) => isMountOf(one, route))
      : [];
  return (
    mounts.length > 0 &&
    mounts.every((mount) =>
      mayBeGuarded({ ...mount, path: mount.path.replace(/\/$/, "") + path }, files, depth + 1),
    )
  );
}

function covers(middleware: Registration, path: string): boolean {
  const pattern = middleware.path
    .replace(/[^\w/:*]/g, "\\$&")
    .replace(/:[^/]+|\*(?=.)/g, "[^/]+")
    .replace(/\/\*$|(\*)$/, (_, bare) => (bare ? ".*" : "(?:/.*)?"));
  return new RegExp(`^/?${pattern}$`).test(path);
}

function isMountOf(
  { file, method, handlers: [name = ""] }: Registration,
  route: Registration,
): boolean {
  if (method !== "route") return false;
  if (file === route.file) return name === route.app;
  const moduleName = (path = "") => /([^/]+?)(?:\/index)?(?:\.[cm]?[jt]sx?)?$/.exec(path)?.[1];
  return moduleName(importedFrom(name, file)) === moduleName(route.file.path);
}

/** Recognizes `cors(…)`, and `limit` after `const limit = rateLimit(…)`. */
function isHarmless(code: string, file: SourceFile): boolean {
  const [name] = /^\w+/.exec(code) ?? [];
  if (name === undefined) return false;
  const factory = new RegExp(String.raw`\bconst ${name}\b[^=\n]*=\s*(\w+)[(<]`).exec(
    file.text,
  )?.[1];
  return HARMLESS_MODULE.test(importedFrom(factory ?? name, file) ?? "");
}

function importedFrom(name: string, { text }: SourceFile): string | undefined {
  const imports = [...text.matchAll(/\bimport\s([^;"']+)from\s*["']([^"']+)/g)];
  return imports.find(([, names = ""]) => names.split(/[^\w$]+/).includes(name))?.[2];
}
