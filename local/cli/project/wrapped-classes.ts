/**
 * @module
 * Follows one of our Durable Object classes from its import to its export, through wrappers and subclasses. Like
 * `app-needs.ts`, it searches text and parses nothing.
 */

/** A top-level statement starts with `export`, or at the start of a line. */
const STATEMENT_START = /\b(?=export\b)|^(?=[a-z])/m;
/** Captures a declaration's name and what it is made from: a variable's value, or the text before a class's body. */
const DECLARATION = /^(export )?(?:(?:const|let|var) ([\w$]+)(.*)|class ([\w$]+)([^{]*))/s;

interface Definition {
  readonly name: string;
  readonly isExported: boolean;
  /** The names that it refers to, such as `Base` or `objects.LockServer`. */
  readonly references: readonly string[];
}

/**
 * Whether the app imports the class under another name, and exports something made from it as `className`.
 *
 * @param app.imports the text between `import` and `from "edge-kv-patterns/durable-objects"`, for each such import
 */
export function exportsWrappedClass(
  className: string,
  app: { readonly sources: readonly string[]; readonly imports: readonly string[] },
): boolean {
  const aliases = new Set(
    app.imports.flatMap(readSpecifiers).flatMap(({ original, name }) => {
      if (original === "*") return [`${name}.${className}`];
      return original === className && name !== className ? [name] : [];
    }),
  );
  if (aliases.size === 0) return false;
  const definitions = app.sources
    .flatMap((text) => text.split(STATEMENT_START))
    .flatMap(readDefinitions);
  // The loop also visits the aliases that it adds, each of them once.
  for (const alias of aliases) {
    for (const { name, isExported, references } of definitions) {
      if (!references.includes(alias)) continue;
      if (isExported && name === className) return true;
      aliases.add(name);
    }
  }
  return false;
}

function readDefinitions(statement: string): Definition[] {
  const exportList = /^export\s*\{([^}]*)/.exec(statement)?.[1];
  if (exportList !== undefined) {
    return readSpecifiers(exportList).map(({ original, name }) => ({
      name,
      isExported: true,
      references: [original],
    }));
  }
  const [, keyword, variable, value, subclass, heritage] = DECLARATION.exec(statement) ?? [];
  const name = variable ?? subclass;
  const references = (value ?? heritage)?.match(/[\w$.]+/g) ?? [];
  return name === undefined ? [] : [{ name, isExported: keyword !== undefined, references }];
}

/** Reads the list of an import or export, such as `{ a, b as c }` or `* as d`. */
function readSpecifiers(list: string): { readonly original: string; readonly name: string }[] {
  return list.split(",").map((specifier) => {
    const [original = "", , name = original] = specifier.match(/[\w$*]+/g) ?? [];
    return { original, name };
  });
}
