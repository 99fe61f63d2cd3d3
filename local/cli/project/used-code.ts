/** @module Finds the statements of a module that its importers use, like a bundler's tree shaking. */
import type { Node, Statement } from "@babel/types";
import {
  declarationsIn,
  declares,
  nameOf,
  nodesIn,
  parseModule,
  rangeOf,
  specifierName,
  stringOf,
} from "./syntax.ts";

export interface Import {
  readonly from: string;
  readonly names: readonly string[];
}

export const ALL_EXPORTS = "*";
const TYPE_SYNTAX = /^TS(?:Type(?!Assertion)|Interface|ClassImplements|ImportType)/;

/** Reduces a module to its side effects, the `wanted` exports, and whatever those refer to. */
export function findUsedCode(
  code: string,
  wanted: readonly string[],
): { text: string; imports: Import[] } {
  const isWanted = (name = "") => wanted.includes(ALL_EXPORTS) || wanted.includes(name);
  const statements = parseModule(code)
    .statements.filter(isValue)
    .flatMap((one): Statement | [] => {
      if (one.type !== "ExportNamedDeclaration" || one.declaration) return one;
      const specifiers = one.specifiers.filter(
        (item) => isValue(item) && isWanted(nameOf(item.exported)),
      );
      return specifiers.length === 0 ? [] : { ...one, specifiers };
    });
  // `app.get(…)` matters only to code that uses `app`.
  const owners = new Map(
    statements.map((one) => {
      const receiver = receiverOf(one);
      const isSetup = receiver && statements.some((other) => declares(other, receiver));
      return [one, isSetup ? [receiver] : boundNames(one)];
    }),
  );
  const used = new Set<Statement>();
  for (const [one, names] of owners)
    if (names.length === 0 || (isExport(one) && names.some(isWanted))) used.add(one);
  const references = new Set<string>();
  for (const statement of used) {
    if (sourceOf(statement) !== undefined) continue;
    for (const name of identifiersIn(statement)) references.add(name);
    for (const [one, names] of owners)
      if (names.some((name) => references.has(name))) used.add(one);
  }

  const nodes = [...used].flatMap((statement) => nodesIn(statement, isValue));
  const importedNames = (node: Node): readonly string[] => {
    if (node.type === "ExportAllDeclaration") return wanted;
    if (!("specifiers" in node)) return propertiesRead(nodes);
    return (node.specifiers ?? []).flatMap((one) => {
      if ("exported" in one) return "local" in one ? specifierName(one.local) : [];
      if (!references.has(one.local.name)) return [];
      if (one.type === "ImportSpecifier") return nameOf(one.imported) ?? [];
      return one.type === "ImportDefaultSpecifier"
        ? "default"
        : propertiesRead(nodes, one.local.name);
    });
  };
  const imports = nodes.flatMap((node) => {
    const from = sourceOf(node);
    return from === undefined ? [] : { from, names: importedNames(node) };
  });
  const lines = statements.filter((one) => used.has(one)).map((one) => print(one, code));
  return { text: lines.join(";\n"), imports };
}

/** An export list is rebuilt, because it may have lost some of its names. */
function print(node: Node, code: string): string {
  if (node.type !== "ExportNamedDeclaration" || node.specifiers[0]?.type !== "ExportSpecifier")
    return code.slice(rangeOf(node).start, rangeOf(node).end);
  const list = node.specifiers.map((one) => print(one, code)).join(", ");
  return `export { ${list} }${node.source ? ` from ${print(node.source, code)}` : ""}`;
}

/** The properties that are destructured, or read from `owner`, which defaults to any object. */
function propertiesRead(nodes: readonly Node[], owner?: string): string[] {
  return nodes.flatMap((node) => {
    if (node.type === "ObjectPattern")
      return node.properties.flatMap((one) => ("key" in one && nameOf(one.key)) || []);
    if (node.type !== "MemberExpression" || (owner && nameOf(node.object) !== owner)) return [];
    return nameOf(node.property) ?? [];
  });
}

/** The variable at the start of a statement such as `app.use(…).get(…)`. */
function receiverOf(node: Node): string | undefined {
  if (node.type === "ExpressionStatement") return receiverOf(node.expression);
  if (node.type === "CallExpression") return receiverOf(node.callee);
  if (node.type !== "MemberExpression") return undefined;
  return node.object.type === "Identifier" ? node.object.name : receiverOf(node.object);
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
  const isRequire = node.type === "CallExpression" && nameOf(node.callee) === "require";
  return isRequire ? stringOf(node.arguments[0]) : undefined;
}
