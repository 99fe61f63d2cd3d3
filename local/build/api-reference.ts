/** @module Generates `docs/api.md` from the declarations behind `llms.txt` and the middleware, with their full docstrings. */
import { parse } from "@babel/parser";
import type { Node } from "@babel/types";
import { COMMON_FILES, read, TYPE_FILES } from "./llms-text.ts";

/** What a pattern exports besides its part of `Kv`. The first file in its folder is the entry point. */
const WORKER_FILES: Readonly<Record<string, readonly string[]>> = {
  "rate-limiting": ["index.ts", "middleware.ts"],
  "session-store": [
    "index.ts",
    "middleware.ts",
    "http/sign-in.ts",
    "http/sign-in-options.ts",
    "with-session.ts",
    "current-session.ts",
    "cart.ts",
  ],
  "line-streams": ["consumers/index.ts", "consumers/registry.ts"],
};

/** Interfaces whose members users call on another type. Those of any other `…Api` belong to `kv`. */
const MIXINS: Readonly<Record<string, string>> = {
  ClearApi: "Store",
  DestroyApi: "Store",
  HandlerFunctions: "HandlerOptions",
};

/** Older aliases, and methods that only the middleware calls. */
const OMITTED = /Wish$|^CurrentSession\.(become|changes|setCookie)$/;

type Entry = readonly [name: string, text: string];

const INTRODUCTION = `# API reference

<!-- Generated from the docstrings by: npx vitest run shared/client/api.test.ts --update -->

\`kv\` is \`patterns(env)\` in a Worker, or [the client](service.md#the-client) elsewhere. Each pattern lists its methods, then its types. The methods of [\`Values\`](#valuesget) belong to all five key-value patterns: \`kv.store(name)\`, \`kv.ring\`, \`kv.quorum\`, \`kv.shards\` and \`kv.items\`.`;

export function apiReference(): string {
  const client = (files: readonly string[]) => files.map((file) => `shared/client/${file}`);
  const publicExports = "shared/client/patterns/public-exports.ts";
  const patterns = Object.entries(TYPE_FILES).flatMap(([id, files]) => {
    const workerFiles = (WORKER_FILES[id] ?? []).map((file) => `functions/${id}/${file}`);
    const shared =
      files.length === 0
        ? " Its methods are listed [under coordinator-ring](#coordinator-ring)."
        : "";
    return [
      `## ${id}\n\n[The pattern's page](../functions/${id}/README.md) has its guarantees and limits.${shared}`,
      ...sections([...client(files), ...workerFiles], [publicExports, ...workerFiles.slice(0, 1)]),
    ];
  });
  const contents = Object.keys(TYPE_FILES)
    .map((id) => `- [${id}](#${id})`)
    .join("\n");
  const common = sections(client(COMMON_FILES), [publicExports]);
  return `${[INTRODUCTION, contents, "## All patterns", ...common, ...patterns].join("\n\n")}\n`;
}

/** Returns a section for each function and method that the entry points export from the files, then one for each type. */
function sections(paths: readonly string[], entryPoints: readonly string[]): string[] {
  const exportLists = entryPoints.flatMap((path) => read(path).match(/^export [^("]*/gm) ?? []);
  const exported = new Set(exportLists.join().match(/\w+/g));
  const found = paths.map(read).flatMap((source) => {
    const { program } = parse(source, { sourceType: "module", plugins: ["typescript"] });
    return program.body.map((statement) => readDeclaration(statement, source, exported));
  });
  const methods = withHeadings(
    "###",
    found.flatMap(({ methods = [] }) => methods),
  );
  const types = withHeadings(
    "####",
    found.flatMap(({ types = [] }) => types),
  );
  return types.length === 0 ? methods : [...methods, "### Types", ...types];
}

/** Overloads share a heading. */
const withHeadings = (level: string, entries: readonly Entry[]) =>
  entries
    .filter(([name]) => !OMITTED.test(name))
    .map(([name, text], at, all) =>
      name === all[at - 1]?.[0] ? text : `${level} \`${name}\`\n\n${text}`,
    );

function readDeclaration(
  statement: Node,
  source: string,
  exported: ReadonlySet<string>,
): { methods?: Entry[]; types?: Entry[] } {
  const node = statement.type === "ExportNamedDeclaration" ? statement.declaration : statement;
  if (!node || !("id" in node) || node.id?.type !== "Identifier") return {};
  const { name } = node.id;
  const owner = MIXINS[name] ?? (/^[A-Z]\w*Api$/.test(name) ? "kv" : undefined);
  if (!exported.has(name) && !owner) return {};
  const textOf = (from: Node, end = from.end) => source.slice(from.start ?? 0, end ?? 0);
  const method = (member: Node & { key: Node }, end = member.end): Entry => [
    `${owner ?? name}.${textOf(member.key)}`,
    describe(member, textOf(member, end).replace(/^ {2}/gm, "")),
  ];
  switch (node.type) {
    case "FunctionDeclaration":
      // The implementation of overloads has no docstring.
      if (!statement.leadingComments) return {};
      return { methods: [[name, describe(statement, textOf(node, node.body.start))]] };
    case "TSDeclareFunction":
      return { methods: [[name, describe(statement, textOf(node))]] };
    case "ClassDeclaration": {
      const members = node.body.body.filter((one) => one.type === "ClassMethod");
      const methods = members.filter(({ kind }) => kind === "method");
      return { methods: methods.map((one) => method(one, one.body.start)) };
    }
    case "TSInterfaceDeclaration": {
      const members = node.body.body.filter((one) => "key" in one);
      if (owner) return { methods: members.map((one) => method(one)) };
      const methods = members.filter(({ type }) => type === "TSMethodSignature");
      const rest = methods.reduce((text, { leadingComments, start, end, key }) => {
        const documented = source.slice(leadingComments?.[0]?.start ?? start ?? 0, end ?? 0);
        return text.replace(documented, `// ${textOf(key)}(): see above`);
      }, textOf(node));
      return {
        methods: methods.map((one) => method(one)),
        types: [[name, describe(statement, rest)]],
      };
    }
    default:
      return { types: [[name, describe(statement, textOf(node))]] };
  }
}

/** Renders a signature, followed by the node's docstring as Markdown. */
function describe({ leadingComments }: Node, signature: string): string {
  const docstring =
    leadingComments?.findLast(({ value }) => /^\*(?!\s+\* @module|\s@module)/.test(value))?.value ??
    "";
  const parts = docstring
    .replace(/^ *\* ?/gm, "")
    .replace(/\{@link (\S+)\}/g, "`$1`")
    .split(/^(?=@[a-z]+\s)/m)
    .map((part) =>
      part.startsWith("@example")
        ? codeBlock(part.slice("@example".length))
        : part
            .replace(/^@param (\w+)/, "`$1`:")
            .replace(/^@(\w)(\w+)/, (_, first, rest) => `**${first.toUpperCase()}${rest}**`)
            .trim(),
    );
  return [codeBlock(signature), ...parts].filter(Boolean).join("\n\n");
}

/** The word `fragment` keeps the test of the manual's examples from compiling the block. */
const codeBlock = (code: string) => `\`\`\`ts fragment\n${code.trim()}\n\`\`\``;
