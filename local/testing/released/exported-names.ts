/** @module Asks the compiler for the package's exports, and for the members of its types. */
import { join } from "node:path";
import {
  API,
  type Checker,
  SymbolFlags,
  type Type,
  type Symbol as TypeSymbol,
} from "typescript/unstable/sync";
import { entryPoints } from "../../build/entry-points.ts";
import { ROOT } from "../../command-support/install-location.ts";

const CONFIG = join(ROOT, "local/build/api-reference/tsconfig.library.json");

/** The members of this interface are the service's routes. Nobody implements it, so it may grow. */
const ROUTES = "Operations";
/** Leaves out the path's parameters, which are part of the route's name. */
const ROUTE_FIELD = /^(?:input\.(?:query|headers|body)|data)\./;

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
  const members = ownMembers(checker, checker.getDeclaredTypeOfSymbol(symbol));
  return [
    `type ${owner}`,
    ...members.flatMap((member) => {
      const { name, flags } = member;
      if (exported.name === ROUTES) {
        const paths = fieldPaths(checker, checker.getTypeOfSymbol(member));
        const fields = paths.filter((path) => ROUTE_FIELD.test(path));
        return [`route ${name}`, ...fields.map((path) => `field ${name} ${path}`)];
      }
      // The compiler's name for a symbol key ends with an ID that changes between runs.
      const key = name.replace(/^__@(\w+)@\d+$/, "[$1]");
      if (symbol.flags & SymbolFlags.Class)
        return key.includes("#") ? [] : `member ${owner}.${key}`;
      return `${flags & SymbolFlags.Optional ? "optional" : "required"} ${owner}.${key}`;
    }),
  ];
}

/** Lists the paths to a type's fields, such as `data.items.key`, through its arrays, records and unions. */
function fieldPaths(checker: Checker, type: Type | undefined): string[] {
  const pathsOf = (types: readonly Type[]) => types.flatMap((one) => fieldPaths(checker, one));
  if (type === undefined) return [];
  if (type.isUnionType() || type.isIntersectionType()) return pathsOf(type.getTypes() ?? []);
  if (!type.isObjectType()) return [];
  const elements = checker.getIndexInfosOfType(type).map(({ valueType }) => valueType);
  const fields = checker.isArrayLikeType(type) ? [] : ownMembers(checker, type);
  return [
    ...pathsOf(elements),
    ...fields.flatMap((field) => [
      field.name,
      ...fieldPaths(checker, checker.getTypeOfSymbol(field)).map((path) => `${field.name}.${path}`),
    ]),
  ];
}

/** Leaves out what a type inherits from a dependency, whose updates would otherwise count as breaks. */
function ownMembers(checker: Checker, type: Type): TypeSymbol[] {
  return checker
    .getPropertiesOfType(type)
    .filter(
      ({ declarations }) => !declarations.some(({ path }) => path.includes("/node_modules/")),
    );
}
