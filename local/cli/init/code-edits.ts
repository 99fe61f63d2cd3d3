/**
 * @module
 * Edits JavaScript and TypeScript modules by inserting text, so the user's formatting stays as it is. Where the code
 * does not parse or does not have the expected shape, an edit returns null and the user gets instructions instead.
 */
import type { Node, Statement } from "@babel/types";
import { findRegistrations } from "../project/hono-routes.ts";
import {
  declares,
  findDeclared,
  findNodes,
  nameOf,
  parseModule,
  propertyOf,
  rangeOf,
  stringOf,
  withoutTypes,
} from "../project/syntax.ts";

/** Comments that only work at the top of a file. */
const DIRECTIVES = /^\uFEFF?(?:(?:#!|\/\/\/|\/\/ *@ts-(?:no)?check).*\r?\n)*/;

const insert = (code: string, at: number, text: string) =>
  code.slice(0, at) + text + code.slice(at);

/** Uses the quotes and semicolons of the file's first import. */
function matchStyle(code: string, lines: readonly string[]): string {
  const [first] = findNodes(code, "ImportDeclaration");
  if (first === undefined) return lines.join("\n");
  const text = lines.join("\n").replaceAll('"', code.charAt(rangeOf(first.source).start));
  return code[rangeOf(first).end - 1] === ";" ? text : text.replace(/;$/gm, "");
}

/** Adds lines after the last matching statement, and after any comment that follows it on its line. */
function addAfterLast(
  code: string,
  matches: (statement: Statement) => boolean,
  lines: readonly string[],
): string | null {
  if (lines.length === 0) return code;
  const { statements, comments } = parseModule(code);
  const last = statements.findLast(matches);
  if (last === undefined) return null;
  let at = rangeOf(last).end;
  for (const { start, end } of comments.map(rangeOf))
    if (start >= at && /^[ \t]*$/.test(code.slice(at, start))) at = end;
  const needsSemicolon = /^[ \t]*\S/.test(code.slice(at));
  return insert(code, at, `\n${needsSemicolon ? lines.join("\n") : matchStyle(code, lines)}`);
}

function addAtEnd(code: string, lines: readonly string[]): string {
  return `${code}${code.endsWith("\n") ? "" : "\n"}\n${matchStyle(code, lines)}\n`;
}

export function addImports(code: string, lines: readonly string[]): string {
  const atTop = insert(code, DIRECTIVES.exec(code)?.[0].length ?? 0, `${lines.join("\n")}\n\n`);
  return addAfterLast(code, ({ type }) => type === "ImportDeclaration", lines) ?? atTop;
}

export function addExports(code: string, lines: readonly string[]): string {
  const isReExport = (one: Statement) =>
    one.type === "ExportNamedDeclaration" && Boolean(one.source);
  return addAfterLast(code, isReExport, lines) ?? addAtEnd(code, lines);
}

/** Returns the variable that holds a new Hono app: `app`, or else the module's only app. Empty if there is none. */
function findApp(code: string): string {
  const isHono = (node?: Node) => node?.type === "NewExpression" && nameOf(node.callee) === "Hono";
  const apps = findNodes(code, "VariableDeclarator").filter(({ init }) =>
    isHono(withoutTypes(init)),
  );
  const isOnly = parseModule(code).nodes.filter(isHono).length === 1 && !findDeclared(code, "app");
  return apps.map(({ id }) => nameOf(id)).find((name) => isOnly || name === "app") ?? "";
}

const onApp = (app: string, lines: readonly string[]) =>
  lines.map((line) => app + line.slice("app".length));

/** Inserts `app.route(…)` lines after the last existing one, or else after the app's declaration. */
export function addRoutes(code: string, lines: readonly string[]): string | null {
  const app = findApp(code) || "app";
  const isRoute = (one: Statement) =>
    one.type === "ExpressionStatement" &&
    one.expression.type === "CallExpression" &&
    nameOf(one.expression.callee) === `${app}.route`;
  return addAfterLast(code, isRoute, onApp(app, lines)) ?? addFirstRoutes(code, lines);
}

/** Inserts `app.route(…)` lines directly after the app's declaration, ahead of any middleware. */
export function addFirstRoutes(code: string, lines: readonly string[]): string | null {
  const app = findApp(code);
  return addAfterLast(code, (one) => declares(one, app), onApp(app, lines));
}

export function mentions(code: string, word: string): boolean {
  if (!parseModule(code).isParsed) return code.includes(word);
  return findNodes(code, "Identifier").some(({ name }) => name === word);
}

export function exportsName(code: string, name: string): boolean {
  return findNodes(code, "ExportNamedDeclaration").some(
    (one) =>
      declares(one, name) || one.specifiers.some(({ exported }) => nameOf(exported) === name),
  );
}

/** Whether a string is this import path, with or without an extension. */
const isPath = (node: Node, path: string) => `${stringOf(node)}.`.startsWith(`${path}.`);

export function importsFrom(code: string, path: string): boolean {
  if (!parseModule(code).isParsed) return code.includes(path);
  return findNodes(code, "StringLiteral").some((node) => isPath(node, path));
}

/** Whether the code passes the default export of a module to `app.route("/", …)`. */
export function mountsAtRoot(code: string, path: string): boolean {
  if (!parseModule(code).isParsed) return code.includes(path);
  const names = findNodes(code, "ImportDeclaration")
    .flatMap(({ source, specifiers }) => (isPath(source, path) ? specifiers : []))
    .map(({ local }) => local.name);
  return findRegistrations({ path: "", text: code }, []).some(
    (one) =>
      one.method === "route" && one.path === "/" && names.includes(nameOf(one.handlers[0]) ?? ""),
  );
}

/** Adds names to the list in `patterns: [a, b]`. */
export function addToPatterns(code: string, names: readonly string[]): string | null {
  const [list, second] = findNodes(code, "ObjectExpression")
    .map((options) => propertyOf(options, "patterns"))
    .filter((value) => value?.type === "ArrayExpression");
  const last = list?.elements.at(-1);
  if (last?.type !== "Identifier" || last.extra?.["parenthesized"] || second) return null;
  return insert(code, rangeOf(last).end, names.map((name) => `, ${name}`).join(""));
}

/** Passes the default export through a function. It must be an object of handlers, and not a class. */
export function wrapDefaultExport(code: string, wrapper: string): string | null {
  if (mentions(code, wrapper)) return null;
  const [statement] = findNodes(code, "ExportDefaultDeclaration");
  if (statement === undefined) return wrapReExport(code, wrapper);
  const { declaration } = statement;
  if (mayBeClass(code, withoutTypes(declaration))) return null;
  const { start, end } = rangeOf(declaration);
  if (declaration.type === "Identifier")
    return insert(insert(code, end, ")"), start, `${wrapper}(`);
  const keywords = {
    start: rangeOf(statement).start,
    end: Number(declaration.extra?.["parenStart"] ?? start),
  };
  return wrapAtEnd(code, wrapper, { ...keywords, declare: (name) => `const ${name} = ` });
}

/** Wrapping copies an object's own properties, which would lose the methods of a class and of its instances. */
function mayBeClass(code: string, node: Node | undefined): boolean {
  const named = node && "callee" in node ? node.callee : node;
  const { type = "" } = findDeclared(code, nameOf(named)) ?? node ?? {};
  return type.startsWith("Class") || type === "FunctionDeclaration";
}

/** Handles `export { default } from "…"`. */
function wrapReExport(code: string, wrapper: string): string | null {
  const found = findNodes(code, "ExportNamedDeclaration").find(
    ({ specifiers: [only, other] }) =>
      !other &&
      only?.type === "ExportSpecifier" &&
      [only.local, only.exported].every((one) => nameOf(one) === "default"),
  );
  if (!found?.source) return null;
  const keywords = { start: rangeOf(found).start, end: rangeOf(found.source).start };
  return wrapAtEnd(code, wrapper, { ...keywords, declare: (name) => `import ${name} from ` });
}

/** Replaces the keywords of an export with those of a declaration, and exports the wrapped variable at the end. */
function wrapAtEnd(
  code: string,
  wrapper: string,
  { start, end, declare }: { start: number; end: number; declare: (name: string) => string },
): string | null {
  const name = ["worker", "appWorker"].find((one) => !mentions(code, one));
  if (name === undefined) return null;
  const declared = code.slice(0, start) + declare(name) + code.slice(end);
  return addAtEnd(declared, [`export default ${wrapper}(${name});`]);
}
