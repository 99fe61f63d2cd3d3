/**
 * @module
 * Finds the routes in a Hono app's source, and the middleware in front of them. It runs no code, so it misses whatever
 * is registered in a less direct way.
 */
import type { Node } from "@babel/types";
import { findDefinition } from "./definitions.ts";
import type { SourceFile } from "./sources.ts";
import { findDeclared, findNodes, nameOf, rangeOf, stringOf, withoutTypes } from "./syntax.ts";

/** A call such as `app.use(path, …handlers)`. */
export interface Registration {
  readonly file: SourceFile;
  readonly offset: number;
  /** The app's variable, or undefined if it is not known. */
  readonly app: string | undefined;
  readonly method: string;
  /** Empty if it is computed. */
  readonly path: string;
  readonly handlers: readonly Node[];
}

const METHODS = ["use", "all", "get", "post", "route"];
const NESTING_MAX = 5;

/** The modules whose middleware checks no password: ours, and Hono's except for these. */
const HARMLESS_MODULE =
  /^edge-kv-patterns\b|^hono\/(?!.*auth|jw[tk]|ip-restriction|combine|factory|validator)/;

export function findRegistrations(file: SourceFile): Registration[] {
  return findNodes(file.text, "CallExpression").flatMap((call) => {
    const { callee, arguments: args } = call;
    const method = callee.type === "MemberExpression" ? nameOf(callee.property) : undefined;
    if (method === undefined || !METHODS.includes(method)) return [];
    const path = stringOf(args[0]) ?? stringOf(findDeclared(file.text, nameOf(args[0])));
    const isAppWide = method === "use" && path === undefined;
    const route = isAppWide
      ? { path: "*", handlers: args }
      : { path: path ?? "", handlers: args.slice(1) };
    return { file, offset: rangeOf(call).end, app: findApp(call, file), method, ...route };
  });
}

/** Returns the variable with which a chain of calls starts, or to which its `new Hono()` is assigned. */
function findApp(call: Node, { text }: SourceFile): string | undefined {
  const start = chainStart(call);
  const owner = findNodes(text, "VariableDeclarator").find(
    ({ init }) => chainStart(init) === start,
  );
  return nameOf(start) ?? nameOf(owner?.id);
}

function chainStart(expression: Node | null | undefined): Node | undefined {
  const node = withoutTypes(expression);
  if (node?.type !== "CallExpression" || node.callee.type !== "MemberExpression") return node;
  return chainStart(node.callee.object);
}

/** Whether every POST to this route first passes middleware that might check credentials. */
export function mayBeGuarded(
  route: Registration,
  files: readonly SourceFile[],
  depth = 0,
): boolean {
  const { file, app, path } = route;
  const earlier = findRegistrations(file)
    .filter((one) => one.offset < route.offset && !["route", "get"].includes(one.method))
    .filter((one) => (!app || !one.app || one.app === app) && covers(one, path));
  const middleware = [
    ...earlier.flatMap(({ handlers }) => handlers),
    ...route.handlers.slice(0, -1),
  ];
  if (middleware.some((node) => !isHarmless(node, file, files))) return true;
  const mounts = files
    .filter(({ text }) => depth < NESTING_MAX && text.includes("route"))
    .flatMap(findRegistrations)
    .filter((one) => isMountOf(one, route, files));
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
  mount: Registration,
  route: Registration,
  files: readonly SourceFile[],
): boolean {
  const [mounted] = mount.handlers;
  if (mount.method !== "route") return false;
  if (mount.file === route.file) return nameOf(mounted) === route.app;
  return findDefinition(mounted, mount.file, files).file === route.file;
}

/** Recognizes `cors(…)`, and `limit` after `const limit = rateLimit(…)`, also in another of the project's files. */
function isHarmless(middleware: Node, file: SourceFile, files: readonly SourceFile[]): boolean {
  const found = findDefinition(middleware, file, files);
  const { from = "" } =
    found.node?.type === "CallExpression"
      ? findDefinition(found.node.callee, found.file, files)
      : found;
  return HARMLESS_MODULE.test(from);
}
