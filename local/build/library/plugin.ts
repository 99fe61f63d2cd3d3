/**
 * @module
 * Applies the transforms of this folder to the library's modules and chunks. `docs/architecture.md` lists what each one saves.
 * None of them changes a dependency, or what a call returns.
 *
 * The source must follow three rules. The build fails where it can see that one is broken.
 *
 * - Only the OpenAPI code may read `summary`, `example`, `replies` and `problems` of an endpoint, or the `.meta()` of a schema.
 * - Import module-level schemas of `functions/` by name, and use them in an entry point only inside functions.
 * - A side effect must be a top-level statement, which gives its module a file of its own. The constants of all other modules
 *   are marked as pure.
 */
import { join, resolve, sep } from "node:path";
import { transform } from "esbuild";
import type { Rolldown } from "tsdown";
import { ROOT } from "../../command-support/install-location.ts";
import { eagerCompile } from "./eager-compile.ts";
import { findSchemaNames, lazySchemas, type SchemaNames } from "./lazy-schemas.ts";
import { assertNoDocsRead, omitEndpointDocs, omitSchemaDocs } from "./omit-api-docs.ts";
import { applyEdits, findConstants, isFunction, type Node, type Program, wrap } from "./syntax.ts";

const FUNCTIONS_DIR = join(ROOT, "functions") + sep;
const ENDPOINT_MODULE_PATH = /[\\/]http[\\/](?!openapi)/;
const ONCE_PATH = join(ROOT, "shared", "kernel", "once.ts");

/** @param sideEffectModules receives the modules that have a top-level statement, such as a call */
export function fastStartupPlugin(sideEffectModules: Set<string>): Rolldown.Plugin {
  const exported = new Map<string, SchemaNames>();
  return {
    name: "light-start",
    async transform(source, id) {
      if (!id.endsWith(".ts")) return null;
      let code = await toJavaScript(omitEndpointDocs(source, this.parse(source, { lang: "ts" })));
      if (this.parse(code).body.some(({ type }) => type === "ExpressionStatement"))
        sideEffectModules.add(id);
      // Leave the schemas in `shared/` eager. They validate the configuration, so every first request needs them.
      if (!resolve(id).startsWith(FUNCTIONS_DIR)) return { code, moduleType: "js" };
      const program = this.parse(code);
      if (ENDPOINT_MODULE_PATH.test(id.slice(ROOT.length))) assertNoDocsRead(code, program);
      const imported = await importedNames(program, async (specifier) => {
        const target = await this.resolve(specifier, id);
        if (target === null || target.external) return undefined;
        await this.load(target);
        return exported.get(target.id);
      });
      const { lazy, builders } = findSchemaNames(program, imported);
      code = omitSchemaDocs(code, program, [...lazy, ...builders]);
      const isEager = this.getModuleInfo(id)?.isEntry ?? false;
      const result = lazySchemas(code, this.parse(code), {
        imported,
        oncePath: ONCE_PATH,
        isEager,
      });
      exported.set(id, result);
      return { code: result.code, moduleType: "js" };
    },
    renderChunk(code, { fileName, isEntry }) {
      if (!isEntry && /^import .* from "\.\.\//m.test(code)) {
        throw new Error(
          `${fileName} imports an entry point. Assign that code to a chunk in chunks.ts.`,
        );
      }
      // Bundlers ignore such an import because of `"sideEffects": false`, and warn about it.
      const withoutBareImports = code.replace(/^import "\.[^"]*";\n/gm, "");
      const marked = markConstantsPure(withoutBareImports, this.parse(withoutBareImports));
      return eagerCompile(marked, this.parse(marked));
    },
  };
}

/** Strips the types. esbuild also renames every variable that shadows another, which `lazySchemas` relies on. */
async function toJavaScript(source: string): Promise<string> {
  return (
    await transform(source, { loader: "ts", format: "esm", target: "esnext", treeShaking: false })
  ).code;
}

/** Finds the module's imports that depend on zod. */
async function importedNames(
  { body }: Program,
  loadNames: (specifier: string) => Promise<SchemaNames | undefined>,
): Promise<SchemaNames> {
  const lazy: string[] = [];
  const builders: string[] = [];
  for (const statement of body) {
    if (statement.type !== "ImportDeclaration" && statement.type !== "ExportAllDeclaration")
      continue;
    const from = statement.source.value;
    const names = from.startsWith(".") ? await loadNames(from) : undefined;
    const specifiers = statement.type === "ImportDeclaration" ? statement.specifiers : [];
    const isStarImport =
      statement.type === "ExportAllDeclaration" ||
      specifiers.some(({ type }) => type === "ImportNamespaceSpecifier");
    if (isStarImport && names?.lazy.length) {
      throw new Error(`${from} has schemas. Import each one by its own name instead of with *.`);
    }
    for (const specifier of specifiers) {
      const local = specifier.local.name;
      const isNamed =
        specifier.type === "ImportSpecifier" && specifier.imported.type === "Identifier";
      const name = isNamed ? Reflect.get(specifier.imported, "name") : "";
      if (names?.lazy.includes(name)) lazy.push(local);
      if (names?.builders.includes(name) || from === "zod") builders.push(local);
    }
  }
  return { lazy, builders };
}

/**
 * Marks the initializers of a chunk's constants as free of side effects. `"sideEffects": false` only lets a bundler drop
 * whole files, and a chunk holds hundreds of modules. Without the marks, every Worker would get all of their constants.
 */
function markConstantsPure(code: string, program: Program): string {
  const edits = findConstants(program)
    .filter(({ init }) => !isTriviallyPure(init) && !hasPureAnnotation(code, init))
    .flatMap(({ init }) => wrap(init, "/* @__PURE__ */ (() => (", "))()"));
  return applyEdits(code, edits);
}

/** Whether any bundler can see, without an annotation, that evaluating the node has no side effects. */
function isTriviallyPure(node: Node | null): boolean {
  switch (node?.type) {
    case undefined:
    case "Literal":
    case "Identifier":
    // A wrapped class would lose its inferred name.
    case "ClassExpression":
      return true;
    case "TemplateLiteral":
      return node.expressions.length === 0;
    case "ArrayExpression":
      return node.elements.every(isTriviallyPure);
    case "ObjectExpression":
      return node.properties.every(isTriviallyPure);
    case "Property":
      return !node.computed && isTriviallyPure(node.value as Node);
    default:
      return node !== null && isFunction(node);
  }
}

function hasPureAnnotation(code: string, node: Node): boolean {
  if (node.type !== "CallExpression" && node.type !== "NewExpression") return false;
  const hasMark = code.endsWith("__PURE__ */ ", node.start);
  return hasMark && node.callee.type === "Identifier" && node.arguments.every(isTriviallyPure);
}
