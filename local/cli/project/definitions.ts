/** @module Follows a name through a project's variables, imports and exports, like an editor's "go to definition". */
import { dirname, join } from "node:path";
import type { Node } from "@babel/types";
import type { SourceFile } from "./sources.ts";
import {
  declares,
  findDeclared,
  findNodes,
  nameOf,
  nodesIn,
  specifierName,
  withoutTypes,
} from "./syntax.ts";

/** Code in the project, or the export of a package. A name that cannot be followed any further has only `name`. */
export interface Definition {
  readonly file: SourceFile;
  readonly node?: Node | undefined;
  readonly name?: string;
  /** The import path of the package. */
  readonly from?: string;
}

/** Ends a cycle of re-exports. */
const STEPS_MAX = 20;

/** Any other import path may be an alias for a file in the project. */
const KNOWN_PACKAGE = /^(?:edge-kv-patterns|hono)(?:\/|$)/;

export function findDefinition(
  expression: Node | undefined,
  file: SourceFile,
  files: readonly SourceFile[],
): Definition {
  return follow(describe(expression, file), files);
}

/** Finds the class behind a module's default export, also among the arguments of a wrapper such as `withSentry`. */
export function findDefaultClass(
  entry: SourceFile,
  files: readonly SourceFile[],
): Definition | undefined {
  const queue = [follow(findExport(entry, "default") ?? { file: entry }, files)];
  for (const { node, file } of queue) {
    if (node?.type.startsWith("Class")) return { node, file };
    if (queue.length > STEPS_MAX) continue;
    const find = (part: Node) => findDefinition(part, file, files);
    if (node?.type === "CallExpression") queue.push(...node.arguments.map(find));
    if (node?.type === "NewExpression") queue.push(...[find(node.callee)].filter(handlesEvents));
  }
  return undefined;
}

/** Whether a class has handlers besides `fetch`, which a copy of its instance would lack. */
function handlesEvents({ node }: Definition): boolean {
  const methods = node ? nodesIn(node).filter((one) => one.type === "ClassMethod") : [];
  return methods.some(({ key }) => /^(?:scheduled|queue|email|tail)$/.test(nameOf(key) ?? ""));
}

function follow(start: Definition, files: readonly SourceFile[]): Definition {
  let found = start;
  for (let step = 0; step < STEPS_MAX; step += 1) {
    const next = found.from === undefined ? followName(found) : followImport(found, files);
    if (next === undefined) break;
    found = next;
  }
  return found;
}

function describe(node: Node | undefined, file: SourceFile): Definition {
  const name = nameOf(node);
  return name === undefined ? { file, node: withoutTypes(node) } : { file, name };
}

function followName({ file, name = "" }: Definition): Definition | undefined {
  const [local, member = "default"] = name.split(".");
  for (const { specifiers, source } of findNodes(file.text, "ImportDeclaration")) {
    const found = specifiers.find((one) => one.local.name === local);
    const imported = found?.type === "ImportSpecifier" ? nameOf(found.imported) : undefined;
    if (found) return { file, from: source.value, name: imported ?? member };
  }
  const declared = findDeclared(file.text, name);
  return declared && describe(declared, file);
}

function followImport(imported: Definition, files: readonly SourceFile[]): Definition | undefined {
  const { name = "", from = "" } = imported;
  if (KNOWN_PACKAGE.test(from)) return undefined;
  // `@routes/auth` is more likely to be `routes/auth.ts` than any other `auth.ts`.
  const paths = [from.replace(/^[@#$~]?(?=\w)/, "@/"), from];
  const modules = new Set(paths.flatMap((path) => files.filter(isImportedAs(path, imported.file))));
  for (const file of modules) {
    const found = findExport(file, name);
    if (found) return found;
    for (const { source } of findNodes(file.text, "ExportAllDeclaration"))
      for (const next of files.filter(isImportedAs(source.value, file))) modules.add(next);
  }
  return undefined;
}

function findExport(file: SourceFile, name: string): Definition | undefined {
  for (const statement of findNodes(file.text, "ExportNamedDeclaration")) {
    if (declares(statement, name)) return { file, name };
    const { specifiers, source } = statement;
    const found = specifiers.find(({ exported }) => nameOf(exported) === name);
    if (found?.type === "ExportSpecifier")
      return { file, name: specifierName(found.local), ...(source && { from: source.value }) };
  }
  const [main] = name === "default" ? findNodes(file.text, "ExportDefaultDeclaration") : [];
  return main && describe(main.declaration, file);
}

/** Tests whether an import path refers to a file. An alias such as `@/auth` or `$lib/auth` matches in any folder. */
export function isImportedAs(from: string, importer: SourceFile): (file: SourceFile) => boolean {
  if (from === "" || KNOWN_PACKAGE.test(from)) return () => false;
  const stem = (path: string) => path.replace(/(?:\/index)?(?:\.[cm]?[jt]sx?)?$/, "");
  const target = from.startsWith(".")
    ? join(dirname(importer.path), from)
    : `/${from.slice(from.indexOf("/") + 1)}`;
  return ({ path }) => stem(path).endsWith(stem(target) || target);
}
