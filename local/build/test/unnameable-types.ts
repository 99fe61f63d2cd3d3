/**
 * @module
 * Finds the types that a project with `declaration: true` may have to name, but cannot import. The compiler writes out
 * the inferred type of each export, and fails if that takes a path that the package's `exports` do not list.
 */
import { readFileSync, writeFileSync } from "node:fs";
import { join, relative, resolve } from "node:path";
import { type Node, SyntaxKind } from "typescript/ast";
import * as is from "typescript/ast/is";
import { API, type Checker, SymbolFlags, type Symbol as TypeSymbol } from "typescript/sync";

/** Their members are private to the package: the Durable Objects' RPC, and a handle that apps only pass along. */
const OPAQUE = /\/dist\/durable-objects\/|#LimiterContext$/;
/** These take a store from the main entry point, so a project that passes one can name that entry's types too. */
const TAKES_A_STORE = /adapters|session-store/;

/** @param root the folder of the built package */
export function unnameableTypes(root: string): string[] {
  const { exports, types: main } = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));
  const files = Object.values<{ types?: string }>(exports).flatMap(({ types }) => types ?? []);
  const config = join(root, "tsconfig.json");
  writeFileSync(
    config,
    JSON.stringify({ files, compilerOptions: { module: "nodenext", types: [] } }),
  );
  const api = new API({ cwd: root });
  try {
    const [project] = api.createSnapshot({ openProjects: [config] }).getProjects();
    if (project === undefined) throw new Error(`${config} was not loaded`);
    const { checker, program } = project;
    const exportsOf = (file: string) => {
      const source = program.getSourceFile(resolve(root, file));
      const module = source && checker.getSymbolAtLocation(source);
      if (module === undefined) throw new Error(`${file} is not a module`);
      return checker.getExportsOfModule(module).map((symbol) => original(checker, symbol));
    };
    // The compiler expands an alias that its own file does not export.
    const isExpanded = (symbol: TypeSymbol) =>
      symbol.flags & SymbolFlags.TypeAlias && !exportsOf(pathOf(symbol)).includes(symbol);
    // Each entry point stands alone, because the compiler knows only those that a project imports.
    return files.flatMap((file) => {
      const nameable = [file, ...(TAKES_A_STORE.test(file) ? [main] : [])].flatMap(exportsOf);
      return referencedTypes(checker, exportsOf(file))
        .filter((symbol) => !nameable.includes(symbol) && !isExpanded(symbol) && !isGlobal(symbol))
        .map((symbol) => `${file}: ${symbol.name} of ${relative(root, pathOf(symbol))}`);
    });
  } finally {
    api.close();
  }
}

function referencedTypes(checker: Checker, exported: readonly TypeSymbol[]): TypeSymbol[] {
  const reached = new Set(exported);
  const named = new Set<TypeSymbol>();
  const visit = (node: Node): undefined => {
    const found = is.isIdentifier(node) && isReference(node) && checker.getSymbolAtLocation(node);
    const symbol = found && original(checker, found);
    if (symbol && isOurs(symbol)) {
      reached.add(symbol);
      if (is.isTypeReferenceNode(node.parent) && !showsOnlyMembers(node.parent.parent))
        named.add(symbol);
    }
    node.forEachChild(visit);
  };
  for (const symbol of reached) {
    if (!isOurs(symbol) || OPAQUE.test(`${pathOf(symbol)}#${symbol.name}`)) continue;
    for (const handle of symbol.declarations) handle.resolve()?.forEachChild(visit);
  }
  return [...named];
}

const isReference = ({ parent }: Node) =>
  is.isTypeReferenceNode(parent) ||
  is.isExpressionWithTypeArguments(parent) ||
  is.isTypeQueryNode(parent);

/** After `extends` or `keyof`, only the members of a type appear in signatures. */
const showsOnlyMembers = (node: Node) =>
  is.isHeritageClause(node) ||
  (is.isTypeOperatorNode(node) && node.operator === SyntaxKind.KeyOfKeyword);

/** Whether it is declared in `declare global`, and so needs no import. */
function isGlobal({ declarations }: TypeSymbol): boolean {
  const scope = declarations[0]?.resolve()?.parent.parent;
  return scope !== undefined && is.isModuleDeclaration(scope) && scope.name.text === "global";
}

const original = (checker: Checker, symbol: TypeSymbol) =>
  symbol.flags & SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol;

const pathOf = ({ declarations }: TypeSymbol): string => declarations[0]?.path ?? "";

const isOurs = (symbol: TypeSymbol) =>
  !(symbol.flags & SymbolFlags.TypeParameter) && pathOf(symbol).includes("/edge-kv-patterns/dist/");
