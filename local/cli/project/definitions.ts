/** @module Follows a name through a project's variables, imports and exports, like an editor's "go to definition". */
import { dirname, join } from "node:path";
import type { Node } from "@babel/types";
import type { SourceFile } from "./sources.ts";
import { findDeclared, findNodes, nameOf, withoutTypes } from "./syntax.ts";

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

export function findDefinition(
  expression: Node | undefined,
  file: SourceFile,
  files: readonly SourceFile[],
): Definition {
  let found = describe(expression, file);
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
  const file = files.find(isImportedAs(from, imported.file));
  if (file === undefined) return undefined;
  for (const { specifiers, source } of findNodes(file.text, "ExportNamedDeclaration")) {
    const found = specifiers.find(({ exported }) => nameOf(exported) === name);
    if (found?.type === "ExportSpecifier")
      return { file, name: found.local.name, ...(source && { from: source.value }) };
  }
  const [main] = name === "default" ? findNodes(file.text, "ExportDefaultDeclaration") : [];
  return main ? describe(main.declaration, file) : { file, name };
}

/** Tests whether an import path refers to a file. An alias such as `@/auth` or `$lib/auth` matches in any folder. */
export function isImportedAs(from: string, importer: SourceFile): (file: SourceFile) => boolean {
  if (!/^\.|\//.test(from) || /^(?:edge-kv-patterns|hono)\//.test(from)) return () => false;
  const stem = (path: string) => path.replace(/(?:\/index)?(?:\.[cm]?[jt]sx?)?$/, "");
  const target = from.startsWith(".")
    ? join(dirname(importer.path), from)
    : from.slice(from.indexOf("/"));
  return ({ path }) => stem(path).endsWith(stem(target) || target);
}
