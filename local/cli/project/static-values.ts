/**
 * @module
 * Works out what a configuration module exports, without running it. It follows literals, spreads, constants and the
 * module's own functions. Conditions are not evaluated, so a value is known only if every branch agrees on it.
 */
import type {
  CallExpression,
  Function as FunctionNode,
  Node,
  ObjectExpression,
} from "@babel/types";
import {
  findDeclared,
  findNodes,
  nameOf,
  nodesIn,
  parseModule,
  stringOf,
  withoutTypes,
} from "./syntax.ts";

export const UNKNOWN: unique symbol = Symbol("unknown");

export type Value = string | boolean | undefined | typeof UNKNOWN | Value[] | Table;

export class Table extends Map<string, Value> {
  /** Whether it may have more keys than these. */
  isOpen = false;
}

/** Returns the result of a call to an imported function, or `UNKNOWN`. */
export type CallReader = (callee: string, firstArgument: Value) => Value;

export function memberOf(value: Value, ...path: readonly string[]): Value {
  return path.reduce<Value>((owner, key) => {
    if (!(owner instanceof Table)) return owner === UNKNOWN ? UNKNOWN : undefined;
    return owner.isOpen && !owner.has(key) ? UNKNOWN : owner.get(key);
  }, value);
}

export function isKnown(value: Value): boolean {
  if (value instanceof Table) return !value.isOpen && [...value.values()].every(isKnown);
  return Array.isArray(value) ? value.every(isKnown) : value !== UNKNOWN;
}

/** A function stands for its result, and a module that is imported with attributes for its path. */
export function readDefaultExport(code: string, readCall: CallReader): Value {
  const constants = constantNames(code);
  const mutable = mutableNames(code);
  const visiting = new Set<string>();

  function read(expression: Node | null | undefined): Value {
    const node = withoutTypes(expression);
    if (node === undefined) return UNKNOWN;
    if (isFunction(node)) return results(node.body).map(read).reduce(either);
    switch (node.type) {
      case "BooleanLiteral":
        return node.value;
      case "ArrayExpression":
        return node.elements.map(read);
      case "ObjectExpression":
        return readObject(node);
      case "Identifier":
        return readName(node.name);
      case "MemberExpression":
        return node.computed ? UNKNOWN : memberOf(read(node.object), nameOf(node.property) ?? "");
      case "ConditionalExpression":
        return either(read(node.consequent), read(node.alternate));
      case "AwaitExpression":
        return read(node.argument);
      case "CallExpression":
        return readResult(node);
      default:
        return stringOf(node) ?? UNKNOWN;
    }
  }

  function readName(name: string): Value {
    if (!constants.has(name) || visiting.has(name)) return importedPath(code, name) ?? UNKNOWN;
    visiting.add(name);
    const value = read(findDeclared(code, name));
    visiting.delete(name);
    return typeof value === "object" && mutable.has(name) ? UNKNOWN : value;
  }

  function readResult({ callee, arguments: [first] }: CallExpression): Value {
    const name = nameOf(callee) ?? "";
    return constants.has(name) ? readName(name) : readCall(name, first && read(first));
  }

  function readObject({ properties }: ObjectExpression): Table {
    const table = new Table();
    for (const property of properties) {
      const key =
        "key" in property && !property.computed
          ? (nameOf(property.key) ?? stringOf(property.key))
          : undefined;
      const spread = property.type === "SpreadElement" ? readSpread(property.argument) : UNKNOWN;
      if (key !== undefined) table.set(key, "value" in property ? read(property.value) : UNKNOWN);
      else {
        // What cannot be read may replace any earlier key.
        if (!(spread instanceof Table) || spread.isOpen) {
          for (const earlier of table.keys()) table.set(earlier, UNKNOWN);
          table.isOpen = true;
        }
        if (spread instanceof Table) for (const entry of spread) table.set(...entry);
      }
    }
    return table;
  }

  function readSpread(node: Node): Value {
    const isOptional = node.type === "LogicalExpression" && node.operator === "&&";
    return isOptional ? either(read(node.right), new Table()) : read(node);
  }

  return read(findNodes(code, "ExportDefaultDeclaration")[0]?.declaration);
}

/** Returns what two branches have in common. */
function either(a: Value, b: Value): Value {
  if (Array.isArray(a) && Array.isArray(b) && a.length === b.length)
    return a.map((item, at) => either(item, b[at]));
  if (!(a instanceof Table && b instanceof Table)) return a === b ? a : UNKNOWN;
  const keys = [...a.keys(), ...b.keys()];
  const table = new Table(keys.map((key) => [key, either(memberOf(a, key), memberOf(b, key))]));
  table.isOpen = a.isOpen || b.isOpen;
  return table;
}

function importedPath(code: string, name: string): string | undefined {
  return findNodes(code, "ImportDeclaration").find(
    ({ specifiers, attributes }) => attributes?.length && specifiers[0]?.local.name === name,
  )?.source.value;
}

const isFunction = (node: Node): node is FunctionNode => "params" in node && "body" in node;

/** Lists the expressions that a function may return. */
function results(body: Node): (Node | null | undefined)[] {
  if (body.type !== "BlockStatement") return [body];
  const returns = nodesIn(body, (node) => !isFunction(node)).filter(
    (node) => node.type === "ReturnStatement",
  );
  return returns.length === 0 ? [undefined] : returns.map(({ argument }) => argument);
}

const namesIn = (root: Node) =>
  nodesIn(root).flatMap((node) => (node.type === "Identifier" ? node.name : []));

/** Lists the constants and functions whose name is declared only once, so that scopes do not matter. */
function constantNames(code: string): Set<string> {
  const declared = parseModule(code).nodes.flatMap((node) => [
    ...("id" in node && node.id ? namesIn(node.id) : []),
    ...(isFunction(node) ? node.params.flatMap(namesIn) : []),
  ]);
  const constants = findNodes(code, "VariableDeclaration").flatMap(({ kind, declarations }) =>
    kind === "const" ? declarations : [],
  );
  const names = [...constants, ...findNodes(code, "FunctionDeclaration")].flatMap(
    ({ id }) => nameOf(id) ?? [],
  );
  return new Set(names.filter((name) => declared.indexOf(name) === declared.lastIndexOf(name)));
}

/** Lists the names whose object a statement such as `env.DB = …` may change, directly or through an alias. */
function mutableNames(code: string): Set<string> {
  const changes = [
    ...findNodes(code, "ExpressionStatement"),
    ...findNodes(code, "AssignmentExpression"),
  ];
  const names = new Set(changes.flatMap(namesIn));
  for (const name of names) {
    const value = findDeclared(code, name);
    for (const source of value ? namesIn(value) : []) names.add(source);
  }
  return names;
}
