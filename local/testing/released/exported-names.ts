/** @module Asks the compiler for the package's exports, and for the members of its interfaces and type aliases. */
import { join } from "node:path";
import {
  API,
  type Checker,
  SymbolFlags,
  type Symbol as TypeSymbol,
} from "typescript/unstable/sync";
import { entryPoints } from "../../build/entry-points.ts";
import { ROOT } from "../../command-support/install-location.ts";

const CONFIG = join(ROOT, "local/build/api-reference/tsconfig.library.json");

/** The members of this interface are the service's routes. Nobody implements it, so it may grow. */
const ROUTES = "Operations";

/** Returns lines of `names.txt`. */
export function exportedNames(): string[] {
  const api = new API({ cwd: ROOT });
  try {
    const [project] = api.updateSnapshot({ openProjects: [CONFIG] }).getProjects();
    if (project === undefined) throw new Error(`${CONFIG} was not loaded`);
    const { checker, program } = project;
    const entries = entryPoints().filter(({ source }) => source.endsWith("/index.ts"));
    return entries.flatMap(({ specifier, source }) => {
      const file = program.getSourceFile(join(ROOT, source));
      const module = file && checker.getSymbolAtLocation(file);
      if (module === undefined) throw new Error(`${CONFIG} does not include ${source}`);
      const entry = specifier.replace(/^[^/]+/, ".");
      // A class that is exported with `export type` is not a property of the module.
      const moduleType = checker.getTypeOfSymbol(module);
      const values = moduleType ? checker.getPropertiesOfType(moduleType) : [];
      return [
        ...values.map(({ name }) => `value ${entry} ${name}`),
        ...checker.getExportsOfModule(module).flatMap((one) => typeNames(checker, entry, one)),
      ];
    });
  } finally {
    api.close();
  }
}

function typeNames(checker: Checker, entry: string, exported: TypeSymbol): string[] {
  const symbol = exported.flags & SymbolFlags.Alias ? checker.getAliasedSymbol(exported) : exported;
  if (!(symbol.flags & SymbolFlags.Type)) return [];
  const owner = `${entry} ${exported.name}`;
  const members = symbol.flags & SymbolFlags.Class ? [] : ownMembers(checker, symbol);
  return [
    `type ${owner}`,
    ...members.map(({ name, flags }) => {
      if (exported.name === ROUTES) return `route ${name}`;
      // The compiler's name for a symbol key ends with an ID that changes between runs.
      const key = name.replace(/^__@(\w+)@\d+$/, "[$1]");
      return `${flags & SymbolFlags.Optional ? "optional" : "required"} ${owner}.${key}`;
    }),
  ];
}

/** Leaves out what a type inherits from a dependency, whose updates would otherwise count as breaks. */
function ownMembers(checker: Checker, symbol: TypeSymbol): TypeSymbol[] {
  return checker
    .getPropertiesOfType(checker.getDeclaredTypeOfSymbol(symbol))
    .filter(
      ({ declarations }) => !declarations.some(({ path }) => path.includes("/node_modules/")),
    );
}
