/**
 * @module
 * Makes a module build its zod schemas on first use. Building all of them takes longer than the rest of a Worker's start-up,
 * and a request needs one or two.
 *
 * A module-level constant becomes lazy if evaluating it uses zod or another lazy constant:
 *
 *     const Body = z.object({ id: Name });    →   const Body = once(() => z.object({ id: Name() }));
 *     endpoint("PUT /", PUT, handle)          →   endpoint("PUT /", () => PUT(), handle)
 *
 * A constant that the analysis misses is built at start-up, which is slower but still correct.
 */
import {
  applyEdits,
  type Edit,
  findConstants,
  isFunction,
  type Node,
  type Program,
  unwrapExport,
  walk,
  wrap,
} from "./syntax.ts";

/** The module-level names that depend on zod. */
export interface SchemaNames {
  /** Constants that have become functions. */
  readonly lazy: readonly string[];
  /** `z`, and functions that build a schema when they are called. */
  readonly builders: readonly string[];
}

export interface LazyModule extends SchemaNames {
  readonly code: string;
}

export interface LazyOptions {
  /** The imported schemas, by their local names. */
  readonly imported: SchemaNames;
  /** The path of the module that exports `once`. */
  readonly oncePath: string;
  /**
   * Set for entry points. The module's own constants stay eager, but its uses of imported lazy constants are still
   * rewritten.
   */
  readonly isEager: boolean;
}

/** Requires that no inner variable shadows a module-level one. If one does, the result has a syntax error. */
export function lazySchemas(code: string, program: Program, options: LazyOptions): LazyModule {
  const { lazy, builders } = options.isEager
    ? options.imported
    : findSchemaNames(program, options.imported);
  const lazyConstants = findConstants(program).filter(({ name }) => lazy.includes(name));
  const edits: Edit[] = [];
  const visit = (node: Node, parent: Node | null): boolean => {
    if (node.type === "ImportDeclaration") return false;
    if (node.type === "ExportNamedDeclaration" && node.declaration === null) {
      for (const { local, exported } of node.specifiers) {
        const name = code.slice(local.start, local.end);
        if (!lazy.includes(name)) continue;
        if (options.isEager) {
          throw new Error(
            `An entry point exports ${name}, which needs a schema. Wrap that use in a function.`,
          );
        }
        // If the constant were exported under another name, its importers could not be rewritten to call it.
        if (code.slice(exported.start, exported.end) !== name) {
          throw new Error(`${name} needs a schema, so export it under its own name.`);
        }
      }
      return false;
    }
    if (lazyConstants.some(({ id }) => id === node)) return false;
    if (lazyConstants.some(({ init }) => init === node)) {
      edits.push(...wrap(node, "/* @__PURE__ */ $once(() => (", "))"));
    }
    if (isSpecArgument(node, parent)) edits.push(...wrap(node, "() => (", ")"));
    if (node.type === "Property" && node.shorthand) {
      const name = code.slice(node.start, node.end);
      if (lazy.includes(name))
        edits.push({ start: node.start, end: node.end, text: `${name}: ${name}()` });
      return !lazy.includes(name);
    }
    if (node.type === "Identifier" && lazy.includes(node.name) && isReference(node, parent)) {
      edits.push({ start: node.start, end: node.end, text: `${node.name}()` });
    }
    return true;
  };
  walk(program, visit);
  const header =
    lazyConstants.length > 0
      ? `import { once as $once } from ${JSON.stringify(options.oncePath)};\n`
      : "";
  return { code: header + applyEdits(code, edits), lazy, builders };
}

/** Extends the imported names with the module's own declarations that depend on zod. */
export function findSchemaNames(program: Program, imported: SchemaNames): SchemaNames {
  const lazy = [...imported.lazy];
  const builders = [...imported.builders];
  const functions = program.body
    .map(unwrapExport)
    .flatMap((node) =>
      node.type === "FunctionDeclaration" && node.id ? { name: node.id.name, init: node } : [],
    );
  const pending = new Set<{ name: string; init: Node }>([...findConstants(program), ...functions]);
  for (let size = -1; size !== pending.size;) {
    size = pending.size;
    for (const declaration of pending) {
      const { name, init } = declaration;
      if (!usesSchemaEagerly(init, { lazy, builders })) continue;
      (isFunction(init) || init.type === "FunctionDeclaration" ? builders : lazy).push(name);
      pending.delete(declaration);
    }
  }
  return { lazy, builders };
}

/** Whether `root` uses one of the names outside of nested functions. A builder counts only where it is called. */
function usesSchemaEagerly(root: Node, { lazy, builders }: SchemaNames): boolean {
  let isFound = false;
  walk(root, (node, parent) => {
    if (node.type === "Identifier" && isReference(node, parent)) {
      const isUsed =
        parent?.type === "MemberExpression" ||
        (parent?.type === "CallExpression" && parent.callee === node);
      isFound ||= lazy.includes(node.name) || (isUsed && builders.includes(node.name));
    }
    return node === root || !(isFunction(node) || node.type === "ClassExpression");
  });
  return isFound;
}

function isReference(node: Node, parent: Node | null): boolean {
  if (parent === null) return true;
  if ("computed" in parent && parent.computed) return true;
  if ("key" in parent && parent.key === node) return "shorthand" in parent && parent.shorthand;
  return !("property" in parent && parent.property === node);
}

function isSpecArgument(node: Node, parent: Node | null): boolean {
  if (parent?.type !== "CallExpression" || parent.arguments[1] !== node) return false;
  return parent.callee.type === "Identifier" && parent.callee.name === "endpoint";
}
