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
  /** The app's variable, or undefined if it is not known. */
  readonly app: string | undefined;
  readonly method: string;
  readonly path: string;
  /** The code of each handler, without whitespace and comments. */
  readonly handlers: readonly string[];
}

/** The lookbehind skips a call in a trailing comment. */
const CALL = /(?:\b(\w+)\s*)?\.(use|all|post|route)\((?<![\s;]\/\/.*)/g;
const TOKEN = /\/\/.*|\/\*[\s\S]*?\*\/|(["'])(?:\\.|(?!\1)[^\\\n])*\1|`[^`]*`|\S/g;
/** The start of a top-level statement, and the app that it creates or calls. */
const STATEMENT = /^(?:(?:export )?const (\w+)\s*=\s*new Hono\b|(\w+)\s*\.|\w)/gm;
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
      app: app ?? findChainedApp(file.text.slice(0, index + 1)),
      method,
      path: path ?? (method === "use" ? "*" : ""),
      handlers,
    };
  });
}

/** @param code the text up to a call within a chain of calls */
function findChainedApp(code: string): string | undefined {
  const [, created, called] = [...code.matchAll(STATEMENT)].at(-1) ?? [];
  return created ?? called;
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
  if (middleware.some((code) => !isHarmless(code, file, files))) return true;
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
  return moduleName(findImport(name, file)?.from) === moduleName(route.file.path);
}

const moduleName = (path = "") => /([^/]+?)(?:\/index)?(?:\.[cm]?[jt]sx?)?$/.exec(path)?.[1];

/** Recognizes `cors(…)`, and `limit` after `const limit = rateLimit(…)`, also in another of the project's files. */
function isHarmless(code: string, file: SourceFile, files: readonly SourceFile[]): boolean {
  const [name] = /^\w+/.exec(code) ?? [];
  if (name === undefined) return false;
  const factory = new RegExp(String.raw`\bconst ${name}\b[^=\n]*=\s*(\w+)[(<]`).exec(
    file.text,
  )?.[1];
  const imported = findImport(factory ?? name, file);
  if (imported === undefined) return false;
  if (HARMLESS_MODULE.test(imported.from)) return true;
  const others = files.filter((one) => one !== file);
  const modules = others.filter(({ path }) => moduleName(path) === moduleName(imported.from));
  return modules.length > 0 && modules.every((one) => isHarmless(imported.name, one, others));
}

/** Returns the module from which a name is imported or re-exported, and its name there. */
function findImport(name: string, { text }: SourceFile) {
  const imports = [
    ...text.matchAll(/\b(?:import\s|export\s*(?=\{[^}]*\}\s*from))([^;"']+)from\s*["']([^"']+)/g),
  ];
  const [, names = "", from] =
    imports.find(([, list = ""]) => list.split(/[^\w$]+/).includes(name)) ?? [];
  const alias = [...names.matchAll(/(\w+)\s+as\s+(\w+)/g)].find(([, , local]) => local === name);
  return from === undefined ? undefined : { from, name: alias?.[1] ?? name };
}
