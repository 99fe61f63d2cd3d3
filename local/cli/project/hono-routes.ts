/**
 * @module
 * Finds the routes in a Hono app's source, and the middleware in front of them. It runs no code, so it misses whatever
 * is registered in a less direct way.
 */
import type { Node } from "@babel/types";
import { type Definition, findDefinition } from "./definitions.ts";
import type { SourceFile } from "./sources.ts";
import {
  findDeclared,
  findNodes,
  nameOf,
  parseModule,
  rangeOf,
  stringOf,
  withoutTypes,
} from "./syntax.ts";

/** A call such as `app.use(path, …handlers)`. */
export interface Registration {
  readonly file: SourceFile;
  readonly offset: number;
  /** The app's variable, or undefined if it is not known. */
  readonly app: string | undefined;
  readonly method: string;
  /** If it is computed at run time, `*` for middleware and otherwise empty. */
  readonly path: string;
  readonly handlers: readonly Node[];
}

const METHODS = ["use", "all", "get", "post", "route"];
/** Unlike an app's other methods, these return a different app. */
const CREATING_METHODS = ["basePath", "createApp"];
const BRANCHES = ["IfStatement", "LogicalExpression", "ConditionalExpression"];
const NESTING_MAX = 5;

/** The modules whose middleware checks no password: ours, and Hono's except for these. */
const HARMLESS_MODULE =
  /^edge-kv-patterns\b|^hono\/(?!.*auth|jw[tk]|ip-restriction|combine|factory|validator)/;

export function findRegistrations(file: SourceFile, files: readonly SourceFile[]): Registration[] {
  return findNodes(file.text, "CallExpression").flatMap((call) => {
    const { callee } = call;
    const name = callee.type === "MemberExpression" ? nameOf(callee.property) : undefined;
    const args = call.arguments.slice(name === "on" ? 1 : 0);
    const stringsIn = (list?: Node) => findStrings(list, file, files);
    const methods =
      name === "on"
        ? stringsIn(call.arguments[0]).map((one) => one?.toLowerCase() ?? "all")
        : [name ?? ""];
    const register = (method: string, path: string | undefined): Registration => {
      const hasPath = method !== "use" || path !== undefined || args[0]?.type === "TemplateLiteral";
      return {
        file,
        offset: rangeOf(call).end,
        app: findApp(call, file),
        method,
        path: path ?? (method === "use" ? "*" : ""),
        handlers: hasPath ? args.slice(1) : args,
      };
    };
    return methods
      .filter((method) => METHODS.includes(method))
      .flatMap((method) => stringsIn(args[0]).map((path) => register(method, path)));
  });
}

/** `app.on` takes one method or a list of them, and likewise for paths. */
function findStrings(list: Node | undefined, origin: SourceFile, files: readonly SourceFile[]) {
  const { node, file } = findDefinition(list, origin, files);
  const items = node?.type === "ArrayExpression" ? node.elements : [node];
  return items.map((item) => findPath(item ?? undefined, file, files));
}

/** Returns the value of a string, a constant, or a template of constants. */
function findPath(
  expression: Node | undefined,
  origin: SourceFile,
  files: readonly SourceFile[],
): string | undefined {
  const { node, file } = findDefinition(expression, origin, files);
  if (node?.type !== "TemplateLiteral") return stringOf(node);
  const parts = node.expressions.map((part) => stringOf(findDefinition(part, file, files).node));
  if (parts.includes(undefined)) return undefined;
  return node.quasis.map(({ value }, index) => value.raw + (parts[index] ?? "")).join("");
}

/** Returns the first variable that holds the app of a chain of calls. After `api = app.use(…)`, `api` is `app`. */
function findApp(expression: Node | undefined, file: SourceFile, depth = 0): string | undefined {
  const start = chainStart(expression);
  const name = nameOf(start);
  if (name === undefined) {
    const variables = findNodes(file.text, "VariableDeclarator");
    return nameOf(variables.find(({ init }) => init && chainStart(init) === start)?.id);
  }
  const value = chainStart(findDeclared(file.text, name));
  return nameOf(value) && depth < NESTING_MAX ? findApp(value, file, depth + 1) : name;
}

function chainStart(expression: Node | undefined): Node | undefined {
  const node = withoutTypes(expression);
  if (node?.type !== "CallExpression" || node.callee.type !== "MemberExpression") return node;
  const { object, property } = node.callee;
  return CREATING_METHODS.includes(nameOf(property) ?? "") ? node : chainStart(object);
}

/** Whether every POST to this route first passes middleware that might check credentials, or the route is conditional. */
export function mayBeGuarded(
  route: Registration,
  files: readonly SourceFile[],
  depth = 0,
): boolean {
  const { file, app, path } = route;
  if (depth > NESTING_MAX) return false;
  if (isConditional(route)) return true;
  const earlier = findRegistrations(file, files).filter(
    (one) => one.offset < route.offset && (!app || !one.app || one.app === app),
  );
  earlier.push(...findIndirect(route, files));
  if (earlier.some((one) => mayGuard(one, path, files))) return true;
  if (route.handlers.slice(0, -1).some((node) => !isHarmless(node, file, files))) return true;
  if (mayInheritGuard(route, files, depth)) return true;
  const mounts = findAllMounts(route, files);
  return (
    mounts.length > 0 &&
    mounts.every((mount) =>
      mayBeGuarded({ ...mount, path: joinPaths(mount.path, path) }, files, depth + 1),
    )
  );
}

/** Whether a route is in a branch, or follows an early return. */
function isConditional(route: Registration): boolean {
  const { file, offset } = route;
  const mayReturn = (node: Node) => {
    if (node.type !== "IfStatement" || rangeOf(node).end > offset) return false;
    const { consequent } = node;
    const last = consequent.type === "BlockStatement" ? consequent.body.at(-1) : consequent;
    return last?.type === "ReturnStatement";
  };
  return parseModule(file.text)
    .nodes.filter((node) => contains({ file, node }, route))
    .some((node) =>
      node.type === "BlockStatement" ? node.body.some(mayReturn) : BRANCHES.includes(node.type),
    );
}

/** Returns a route's own path, and its path in each app that mounts it directly. */
export function findPaths(route: Registration, files: readonly SourceFile[]): string[] {
  return [
    route.path,
    ...findAllMounts(route, files).map(({ path }) => joinPaths(path, route.path)),
  ];
}

function findAllMounts(route: Registration, files: readonly SourceFile[]): Registration[] {
  return files
    .filter(({ text }) => /\.\s*(?:route|use)\b/.test(text))
    .flatMap((parent) => findMounts(route, parent, files));
}

/** Finds what a route's app gets elsewhere: in the module that it is imported from, or from an earlier `setup(app)`. */
function findIndirect({ file, app = "", offset }: Registration, files: readonly SourceFile[]) {
  const home = findDefinition({ type: "Identifier", name: app }, file, files);
  const imported = home.file === file ? [] : findRegistrations(home.file, files);
  const added = findNodes(file.text, "CallExpression")
    .filter((call) => rangeOf(call).end < offset && call.arguments.map(nameOf).includes(app))
    .map(({ callee }) => findDefinition(callee, file, files))
    .flatMap((setup) => findRegistrations(setup.file, files).filter((one) => contains(setup, one)));
  return [...imported.filter((one) => one.app === findApp(home.node, home.file)), ...added];
}

const joinPaths = (...paths: string[]) => paths.join("").replaceAll("//", "/");

function mayGuard(earlier: Registration, path: string, files: readonly SourceFile[]): boolean {
  if (["route", "get"].includes(earlier.method) || !covers(earlier, path)) return false;
  return earlier.handlers.some((node) => !isHarmless(node, earlier.file, files));
}

/** An app from `parent.basePath(…)`, or from one of the project's functions, may already have middleware. */
function mayInheritGuard(
  route: Registration,
  files: readonly SourceFile[],
  depth: number,
): boolean {
  const { file, app, path } = route;
  const origin = chainStart(findDeclared(file.text, app));
  if (origin?.type !== "CallExpression") return false;
  const { callee, arguments: args } = origin;
  if (callee.type === "MemberExpression") {
    const parent = findApp(callee.object, file);
    const fullPath = joinPaths(findPath(args[0], file, files) ?? "", path);
    return (
      parent !== undefined &&
      mayBeGuarded({ ...route, app: parent, path: fullPath }, files, depth + 1)
    );
  }
  const factory = findDefinition(callee, file, files);
  return findRegistrations(factory.file, files).some(
    (one) => contains(factory, one) && mayGuard(one, path, files),
  );
}

function contains({ file, node }: Definition, { file: other, offset }: Registration): boolean {
  if (node === undefined || file !== other) return false;
  return rangeOf(node).start < offset && offset <= rangeOf(node).end;
}

function covers(middleware: Registration, path: string): boolean {
  const pattern = middleware.path
    .replace(/[^\w/:*]/g, "\\$&")
    .replace(/:[^/]+|\*(?=.)/g, "[^/]+")
    .replace(/\/\*$|(\*)$/, (_, bare) => (bare ? ".*" : "(?:/.*)?"));
  return new RegExp(`^/?${pattern}$`).test(path);
}

/** Finds where a file adds a route to an app: `app.route(path, routes)`, also with `createRoutes()`, or `addRoutes(app)`. */
function findMounts(
  route: Registration,
  file: SourceFile,
  files: readonly SourceFile[],
): Registration[] {
  const createsRoute = ({ node, file: caller }: Definition) =>
    node?.type === "CallExpression" && contains(findDefinition(node.callee, caller, files), route);
  const mounts = findRegistrations(file, files).filter(({ method, handlers: [mounted] }) => {
    if (method !== "route") return false;
    const found = findDefinition(mounted, file, files);
    if (createsRoute(found) || contains(found, route)) return true;
    if (file !== route.file) return found.file === route.file;
    return route.app !== undefined && findApp(mounted, file) === route.app;
  });
  const calls = findNodes(file.text, "CallExpression").flatMap((call) => {
    const found = findDefinition(call.callee, file, files);
    if (!contains(found, route) || !found.node || !("params" in found.node)) return [];
    const app = call.arguments[found.node.params.findIndex((one) => nameOf(one) === route.app)];
    const mount = { file, offset: rangeOf(call).end, method: "route", path: "", handlers: [] };
    return app && route.app ? { ...mount, app: findApp(app, file) } : [];
  });
  return [...mounts, ...calls];
}

/** Recognizes harmless middleware, and a function that merely skips it: `(c, next) => isOn ? limit(c, next) : next()`. */
function isHarmless(middleware: Node, file: SourceFile, files: readonly SourceFile[]): boolean {
  const found = findDefinition(middleware, file, files);
  const { node } = found;
  if (node?.type !== "ArrowFunctionExpression" || node.body.type !== "ConditionalExpression")
    return isFromHarmlessModule(found, files);
  return [node.body.consequent, node.body.alternate].every(
    (branch) =>
      branch.type === "CallExpression" &&
      (nameOf(branch.callee) === (nameOf(node.params[1]) ?? "next") ||
        isFromHarmlessModule(findDefinition(branch.callee, found.file, files), files)),
  );
}

/** Recognizes `cors(…)`, and `limit` after `const limit = rateLimit(…)`, also in another of the project's files. */
function isFromHarmlessModule(found: Definition, files: readonly SourceFile[]): boolean {
  const { from = "" } =
    found.node?.type === "CallExpression"
      ? findDefinition(found.node.callee, found.file, files)
      : found;
  return HARMLESS_MODULE.test(from);
}
