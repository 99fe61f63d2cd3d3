/** @module Parses a user's JavaScript or TypeScript module, and looks things up in its syntax tree. */
import { type ParserPlugin, parse } from "@babel/parser";
import type { Comment, Node, Statement } from "@babel/types";
import { asRecord } from "../../../shared/kernel/as-record.ts";
import { boundedCache } from "../../../shared/kernel/bounded-cache.ts";

export type NodeOf<Type extends Node["type"]> = Extract<Node, { type: Type }>;

/** Everything is empty if the code does not parse. */
export interface Syntax {
  readonly isParsed: boolean;
  /** The top-level statements. */
  readonly statements: readonly Statement[];
  readonly nodes: readonly Node[];
  readonly comments: readonly Comment[];
}

const TYPESCRIPT: ParserPlugin[] = [
  "typescript",
  "decorators",
  "decoratorAutoAccessors",
  "sourcePhaseImports",
];

const parsed = boundedCache<Syntax>({ entriesMax: 1000, ttlMs: Number.POSITIVE_INFINITY });

export function parseModule(code: string): Syntax {
  // `<T>value` is a type assertion without JSX, and an element with it.
  const syntax = parsed.get(code, 0) ??
    tryParse(code, TYPESCRIPT) ??
    tryParse(code, [...TYPESCRIPT, "jsx"]) ?? {
      isParsed: false,
      statements: [],
      nodes: [],
      comments: [],
    };
  parsed.set(code, syntax, 0);
  return syntax;
}

function tryParse(code: string, plugins: ParserPlugin[]): Syntax | undefined {
  try {
    // Recovery accepts mistakes that leave the structure intact, such as a name that is declared twice.
    const options = { plugins, errorRecovery: true, attachComment: false };
    const { program, comments, errors } = parse(code, { sourceType: "module", ...options });
    if (errors?.some(({ reasonCode }) => reasonCode === "MissingSemicolon")) return undefined;
    return {
      isParsed: true,
      statements: program.body,
      nodes: nodesIn(program),
      comments: comments ?? [],
    };
  } catch {
    return undefined;
  }
}

const isNode = (value: unknown): value is Node => typeof asRecord(value)["type"] === "string";

/** Lists a node and its descendants, outermost first. A descendant that fails `includes` is skipped with its own. */
export function nodesIn(root: Node, includes: (node: Node) => boolean = () => true): Node[] {
  const nodes = [root];
  for (const node of nodes)
    for (const value of Object.values(node).flat())
      if (isNode(value) && includes(value)) nodes.push(value);
  return nodes;
}

export function findNodes<Type extends Node["type"]>(code: string, type: Type): NodeOf<Type>[] {
  return parseModule(code).nodes.filter((node): node is NodeOf<Type> => node.type === type);
}

/** A node's offsets in its module. */
export function rangeOf({ start, end }: Node | Comment): { start: number; end: number } {
  return { start: start ?? 0, end: end ?? 0 };
}

/** Returns the expression inside any `as`, `satisfies`, `!` and type arguments. */
export function withoutTypes(node: Node | null | undefined): Node | undefined {
  const isWrapper = node?.type.startsWith("TS") && "expression" in node;
  return isWrapper && isNode(node.expression) ? withoutTypes(node.expression) : (node ?? undefined);
}

/** Returns the name of a variable, or a path such as `c.req.param`. */
export function nameOf(expression: Node | null | undefined): string | undefined {
  const node = withoutTypes(expression);
  if (node?.type === "Identifier") return node.name;
  if (node?.type !== "MemberExpression" || node.computed) return undefined;
  const owner = nameOf(node.object);
  return owner && `${owner}.${nameOf(node.property)}`;
}

/** Returns a name in an export list, where it can also be written as a string. */
export function specifierName(node: NodeOf<"Identifier" | "StringLiteral">): string {
  return node.type === "Identifier" ? node.name : node.value;
}

/** Returns the value of a string literal, in any kind of quotes. */
export function stringOf(expression: Node | null | undefined): string | undefined {
  const node = withoutTypes(expression);
  if (node?.type === "StringLiteral") return node.value;
  const isPlain = node?.type === "TemplateLiteral" && node.expressions.length === 0;
  return isPlain ? node.quasis[0]?.value.raw : undefined;
}

/** Returns the value of a property in an object literal. */
export function propertyOf(expression: Node | undefined, name: string): Node | undefined {
  const node = withoutTypes(expression);
  if (node?.type !== "ObjectExpression") return undefined;
  const properties = node.properties.filter((one) => one.type === "ObjectProperty");
  return withoutTypes(properties.find(({ key }) => (nameOf(key) ?? stringOf(key)) === name)?.value);
}

/** Returns the variables, functions and classes that a statement declares. */
export function declarationsIn(statement: Statement): Node[] {
  const node = statement.type === "ExportNamedDeclaration" ? statement.declaration : statement;
  return node?.type === "VariableDeclaration" ? node.declarations : node ? [node] : [];
}

export function declares(statement: Statement, name: string): boolean {
  return declarationsIn(statement).some((node) => "id" in node && nameOf(node.id) === name);
}

/** Returns the function, class or initial value with this name. Scopes are ignored, so the outermost one wins. */
export function findDeclared(code: string, name: string | undefined): Node | undefined {
  const found = parseModule(code).nodes.find(
    (node) =>
      name !== undefined && "id" in node && !node.type.startsWith("TS") && nameOf(node.id) === name,
  );
  return found?.type === "VariableDeclarator" ? withoutTypes(found.init) : found;
}
