/**
 * @module
 * Turns the TypeScript examples of a Markdown page into modules that a test can compile and run.
 *
 * An example with an `export` is a module of its own. The others are snippets: they run in page order, see each other's
 * variables, and get `kv`, `env`, `ctx` and a new Hono `app`. A comment after `console.log(…);` is the expected output.
 * HTML comments directly below an example tell the test the rest, one per line:
 *
 * | comment | meaning |
 * |---|---|
 * | `given: CODE` | code that the example takes for granted, such as a function of the reader's app |
 * | `expect: [3x] POST /path [Name:value] [BODY] => 200 [TEXT]` | a request to `app` or the default export, and the status and part of the body that it gets. Cookies are kept. `CRON` instead of a request runs `scheduled` |
 * | `variable: NAME=VALUE` | a variable that `env` has in those requests |
 * | `not run: REASON` | it is only compiled |
 * | `from: PATH` | it is an excerpt of this file, which is compiled and run elsewhere |
 * | `app: NAME` | it belongs to this app of a test in `local/build/test/`, in the file that the sentence above it ends with |
 */

export interface Example {
  readonly code: string;
  readonly given: readonly string[];
  readonly visits: readonly Visit[];
  readonly isRun: boolean;
  /** The file from which the example is excerpted. */
  readonly source: string | null;
}

export interface Visit {
  /** The directive's text, used to label a failure. */
  readonly label: string;
  readonly method: string;
  readonly path: string;
  readonly headers: readonly (readonly [name: string, value: string])[];
  readonly body: string | null;
  readonly variables: Readonly<Record<string, string>>;
  readonly status: number;
  readonly text: string;
}

const EXAMPLE = /^```(?:ts|typescript)\n(.*?)^```$((?:\n+<!-- [\w ]+: [^\n]* -->$)*)/gms;
const APP_FILE = /`([^`\n]+)`:\n\n```\w+\n((?:(?!```).)*)```\n<!-- app: (\S+) -->/gs;
const DIRECTIVES = ["given", "expect", "variable", "not run", "from", "app"];
const VISIT =
  /^(?:(\d+)x )?([A-Z]+)(?: (\/\S*))?((?: [A-Z][\w-]*:\S+)*)(?: (.+?))? => (\d{3})(?: (.+))?$/;
const IMPORT = /^import .*?;\n/gms;

export function parseExamples(page: string): Example[] {
  return [...page.matchAll(EXAMPLE)].flatMap(([, code = "", below = ""]) => {
    const comments = [...below.matchAll(/<!-- ([\w ]+): (.*) -->/g)];
    const unknown = comments.find(([, name = ""]) => !DIRECTIVES.includes(name));
    if (unknown) throw new Error(`${unknown[0]} is none of: ${DIRECTIVES.join(", ")}`);
    const all = (directive: string) =>
      comments.flatMap(([, name, value = ""]) => (name === directive ? [value] : []));
    if (all("app").length > 0) return [];
    const variables = Object.fromEntries(all("variable").map((text) => text.split("=")));
    return {
      code,
      given: all("given"),
      visits: all("expect").flatMap((label) => parseVisits(label, variables)),
      isRun: all("not run").length === 0,
      source: all("from")[0] ?? null,
    };
  });
}

/** Returns the page's examples for one framework's app, keyed by path. */
export function parseAppFiles(page: string, app: string): Record<string, string> {
  const files = [...page.matchAll(APP_FILE)].filter(([, , , name]) => name === app);
  return Object.fromEntries(files.map(([, path = "", code = ""]) => [path, code]));
}

function parseVisits(label: string, variables: Visit["variables"]): Visit[] {
  const match = VISIT.exec(label);
  if (match === null) throw new Error(`"${label}" is not of the form GET /path => 200`);
  const [, times = "1", method = "", path = "/", fields = "", body = null, status, text = ""] =
    match;
  const headers = [...fields.matchAll(/ ([\w-]+):(\S+)/g)].map(
    ([, name = "", value = ""]) => [name, value] as const,
  );
  const visit = { label, method, path, headers, body, variables, status: Number(status), text };
  return Array.from({ length: Number(times) }, () => visit);
}

/** Returns the expected console output of the examples, in order. */
export function getExpectedOutput(examples: readonly Example[]): string[] {
  return examples
    .filter(({ isRun, source }) => isRun && source === null)
    .flatMap(({ code }) => [...code.matchAll(/console\.log\(.*\)[;,]? \/\/ (.*)$/gm)])
    .map(([, line = ""]) => line);
}

/**
 * Generates a page's modules, keyed by file name. `<name>.ts` exports `run`, which takes the `PageScope` of
 * `manual/worker.ts`.
 */
export function buildModules(name: string, examples: readonly Example[]): Map<string, string> {
  const files = new Map<string, string>();
  const imports = ['import type { PageScope } from "./worker.ts";'];
  const steps: string[] = [];
  let depth = 0;
  for (const [index, { code, given, visits, isRun, source }] of examples.entries()) {
    if (source !== null) continue;
    const whole = [...given, code].join("\n");
    const visit = (target: string) =>
      visits.length > 0 ? `await scope.visit(${target}, ${JSON.stringify(visits)});` : "";
    if (/^export /m.test(code)) {
      files.set(`${name}-${index}.ts`, whole);
      if (!isRun) continue;
      imports.push(`import * as example${index} from "./${name}-${index}.ts";`);
      steps.push(visit(`example${index}.default`) || `void example${index};`);
      continue;
    }
    imports.push(...(`${whole}\n`.match(IMPORT) ?? []).flatMap(oneImportPerName));
    const body = `${whole}\n`.replace(IMPORT, "");
    // Each snippet is a block inside the one before it, so it may reuse or redeclare names.
    if (isRun) depth += 2;
    steps.push(
      isRun
        ? `{ const app = scope.newApp(); {\n${body}${visit("app")}`
        : `void (async (app = scope.newApp()) => {\n${body}});`,
    );
  }
  const run = `export async function run(scope: PageScope): Promise<void> {
const { kv, env, ctx } = scope;
${steps.join("\n")}
${"}".repeat(depth)}}`;
  return files.set(`${name}.ts`, `${[...new Set(imports)].join("\n")}\n${run}\n`);
}

/** Splits an import into one statement per name, so that duplicates between snippets can be removed. */
function oneImportPerName(statement: string): string[] {
  const [, kind = "", names, from] = /^import (type )?\{(.*)\} (from .*;)/s.exec(statement) ?? [];
  if (names === undefined) return [statement.trim()];
  return names
    .split(",")
    .filter((one) => one.trim() !== "")
    .map((one) => `import { ${kind}${one.trim()} } ${from}`);
}
