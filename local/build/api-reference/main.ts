/** @module `npm run docs:api`: generates `docs/api/` from the docstrings of everything that the package exports. */
import { cpSync, globSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import {
  Application,
  Converter,
  TSConfigReader,
  type TypeDocOptions,
  TypeScript as ts,
} from "typedoc";
import type { PluginOptions } from "typedoc-plugin-markdown";
import { readCommandLine } from "../../command-support/command-line.ts";
import { ROOT } from "../../command-support/install-location.ts";
import { entryPoints } from "../entry-points.ts";
import { arrangePages, isOmitted } from "./pages.ts";
import { CompactTheme, HeadingRouter } from "./theme.ts";

const PUBLISHED = join(ROOT, "docs", "api");
const GENERATED = join(ROOT, ".local", "api-pages");
/** The heading of a method that is shown as optional, or without a signature. */
const INCOMPLETE_METHOD = /^#+ (\w+\.\w+)\(\)(?:\?$|$(?!\n\n> ))/gm;
/** Users implement these, so their methods really are optional. */
const CALLBACKS = /^(?:HandlerOptions|BatchHandlerOptions|WorkerHandlers)\./;

const { options } = readCommandLine({
  usage: "npm run docs:api",
  summary: "Generates the API reference from the docstrings.",
  options: { check: { kind: "flag", help: "fail if the pages are outdated, and change nothing" } },
});

const entries = entryPoints().filter(({ source }) => source.endsWith("/index.ts"));
const settings: TypeDocOptions & PluginOptions = {
  plugin: ["typedoc-plugin-markdown"],
  entryPoints: entries.map(({ source }) => join(ROOT, source)),
  tsconfig: join(import.meta.dirname, "tsconfig.library.json"),
  displayBasePath: ROOT,
  out: GENERATED,
  readme: "none",
  logLevel: "Warn",
  // The project's own compiler checks the types.
  skipErrorChecking: true,
  disableGit: true,
  sourceLinkTemplate: "{path}",
  excludeProtected: true,
  sort: ["source-order"],
  sortEntryPoints: false,
  router: "headings",
  theme: "compact",
  expandObjects: true,
  expandParameters: true,
  parametersFormat: "none",
  propertiesFormat: "table",
  typeDeclarationFormat: "table",
  tableColumnSettings: {
    hideDefaults: true,
    hideInherited: true,
    hideModifiers: true,
    hideOverrides: true,
    hideSources: true,
  },
};

const app = await Application.bootstrapWithPlugins(settings, [new TSConfigReader()]);
app.renderer.defineRouter("headings", HeadingRouter);
app.renderer.defineTheme("compact", CompactTheme);
// TypeDoc turns `readonly [A, ...A[]]` into a pair, unless it converts the type as it is written.
app.converter.on(Converter.EVENT_CREATE_DECLARATION, (context, field) => {
  if (field.type?.type !== "typeOperator" || field.type.target.type !== "tuple") return;
  const node = context.getSymbolFromReflection(field)?.valueDeclaration;
  if (node && ts.isPropertySignature(node))
    field.type = app.converter.convertType(context, node.type);
});
const modules = app.getDefinedEntryPoints() ?? [];
if (modules.length < entries.length) throw new Error("tsconfig.library.json lacks an entry point.");
const project = app.converter.convert(modules);
arrangePages(project, entries);
await app.generateOutputs(project);
// The index, `docs/api.md`, is written by hand.
rmSync(join(GENERATED, "README.md"));

const pages = readPages(GENERATED);
const text = [...pages.values()].join("\n");
for (const name of exportedNames()) {
  const entry = new RegExp(`^## ~*${name}\\b(?!\\.)|Also exported as \`${name}\``, "m");
  if (!isOmitted(name) && !entry.test(text)) app.logger.error(`The export ${name} has no entry.`);
}
for (const [, name = ""] of text.matchAll(INCOMPLETE_METHOD)) {
  if (CALLBACKS.test(name)) continue;
  app.logger.error(`${name} is shown as optional, or without its parameters.`);
}

if (options.check) {
  const published = readPages(PUBLISHED);
  for (const name of new Set([...pages.keys(), ...published.keys()])) {
    if (pages.get(name) === published.get(name)) continue;
    app.logger.error(`docs/api/${name} is outdated. Run: npm run docs:api`);
  }
} else if (!app.logger.hasErrors()) {
  rmSync(PUBLISHED, { recursive: true, force: true });
  cpSync(GENERATED, PUBLISHED, { recursive: true });
}
process.exitCode = app.logger.hasErrors() ? 1 : 0;

function readPages(folder: string): Map<string, string> {
  const names = globSync("*.md", { cwd: folder });
  return new Map(names.map((name) => [name, readFileSync(join(folder, name), "utf8")]));
}

/** Asks the compiler, which also knows the exports that TypeDoc has skipped. */
function exportedNames(): Set<string> {
  const symbols = modules.flatMap(({ program, sourceFile }) => {
    const checker = program.getTypeChecker();
    const module = checker.getSymbolAtLocation(sourceFile);
    return module ? checker.getExportsOfModule(module) : [];
  });
  return new Set(symbols.map(({ name }) => name).filter((name) => name !== "default"));
}
