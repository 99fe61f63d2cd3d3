/** @module Finds the statements of a module that its importers use, like a bundler's tree shaking. */
import type { Node, Statement } from "@babel/types";
import { declarationsIn, nameOf, nodesIn, parseModule, rangeOf, stringOf } from "./syntax.ts";

export interface Import {
  readonly from: string;
  readonly names: readonly string[];
}

export const ALL_EXPORTS = "*";
const TYPE_SYNTAX = /^TS(?:Type(?!Assertion)|Interface|ExpressionWithTypeArguments)/;

/** Reduces a module to its side effects, the `wanted` exports, and whatever those refer to. */
export function findUsedCode(
  code: string,
  wanted: readonly string[],
): { text: string; imports: Import[] } {
  const statements = parseModule(code).statements.filter(isValue);
  const isWanted = (name = "") => wanted.includes(ALL_EXPORTS) || wanted.includes(name);
  const used = new Set(
    statements.filter(
      (one) => boundNames(one).length === 0 || (isExport(one) && boundNames(one).some(isWanted)),
    ),
  );
  const references = new Set<string>();
  for (const statement of used) {
    if (sourceOf(statement) !== undefined) continue;
    for (const name of identifiersIn(statement)) references.add(name);
    for (const one of statements)
      if (!used.has(one) && boundNames(one).some((name) => references.has(name))) used.add(one);
  }

  const importedNames = (node: Node): readonly string[] => {
    if (node.type === "ExportAllDeclaration") return wanted;
    if (!("specifiers" in node)) return [ALL_EXPORTS];
    return (node.specifiers ?? []).filter(isValue).flatMap((one) => {
      if ("exported" in one ? !isWanted(nameOf(one.exported)) : !references.has(one.local.name))
        return [];
      if (one.type === "ImportSpecifier") return nameOf(one.imported) ?? [];
      if (one.type === "ExportSpecifier") return one.local.name;
      return one.type === "ImportDefaultSpecifier" ? "default" : ALL_EXPORTS;
    });
  };
  const imports = [...used]
    .flatMap((statement) => nodesIn(statement, isValue))
    .flatMap((node) => {
      const from = sourceOf(node);
      return from === undefined ? [] : { from, names: importedNames(node) };
    });
  const ranges = statements.filter((one) => used.has(one)).map(rangeOf);
  return { text: ranges.map(({ start, end }) => code.slice(start, end)).join(";\n"), imports };
}

const isExport = ({ type }: Statement) => type.startsWith("Export");

function isValue(node: Node): boolean {
  if ("importKind" in node && node.importKind === "type") return false;
  if ("exportKind" in node && node.exportKind === "type") return false;
  if ("specifiers" in node && node.specifiers?.length) return node.specifiers.some(isValue);
  return !TYPE_SYNTAX.test(node.type);
}

/** The names that a statement declares, imports or exports. */
function boundNames(statement: Statement): string[] {
  const specifiers = "specifiers" in statement ? (statement.specifiers ?? []) : [];
  return [
    ...(statement.type === "ExportDefaultDeclaration" ? ["default"] : []),
    ...specifiers.flatMap((one) => nameOf("exported" in one ? one.exported : one.local) ?? []),
    ...declarationsIn(statement).flatMap((one) =>
      "id" in one && one.id ? identifiersIn(one.id) : [],
    ),
  ];
}

/** Ignores scopes, but not the difference between the variable `users` and the property in `stats.users`. */
function identifiersIn(root: Node): string[] {
  const nodes = nodesIn(root, isValue);
  const properties = new Set<Node>(
    nodes.flatMap((node) => {
      if (!("computed" in node) || node.computed) return [];
      return "property" in node ? node.property : node.key;
    }),
  );
  return nodes.flatMap((node) =>
    (node.type === "Identifier" || node.type === "JSXIdentifier") && !properties.has(node)
      ? node.name
      : [],
  );
}

/** The path in an import, a re-export or a call of `require`. */
function sourceOf(node: Node): string | undefined {
  if ("source" in node) return stringOf(node.source);
  if (node.type !== "CallExpression") return undefined;
  const isImport = node.callee.type === "Import" || nameOf(node.callee) === "require";
  return isImport ? stringOf(node.arguments[0]) : undefined;
}
