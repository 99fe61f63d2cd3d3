/**
 * @module
 * Generates `llms.txt`: the library on one page. The types come from the library's source, the rules from
 * `docs/concepts.md`, and the examples from the patterns' pages, where a test runs them.
 */
import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import type { PATTERNS } from "../../shared/patterns.ts";
import { ROOT } from "../command-support/install-location.ts";

/** Each pattern, with the files in `shared/client` that declare its types. */
const TYPE_FILES: Readonly<Record<(typeof PATTERNS)[number]["id"], readonly string[]>> = {
  "rate-limiting": ["patterns/rate-limiting.ts"],
  "distributed-lock": ["patterns/distributed-lock.ts", "with-lock.ts", "methods/lock-errors.ts"],
  "session-store": ["patterns/session-store.ts"],
  "line-streams": [
    "patterns/line-streams.ts",
    "patterns/topic-definition.ts",
    "consumer/consume.ts",
  ],
  leaderboard: ["patterns/leaderboard.ts"],
  "cache-aside": ["patterns/cache-aside.ts", "cache/cached.ts"],
  "coordinator-ring": [
    "patterns/replicated-keys.ts",
    "patterns/key-value.ts",
    "patterns/many-keys.ts",
    "patterns/watch.ts",
    "patterns/value-codec.ts",
  ],
  "quorum-consistency": [],
  "sharding-replica": [],
  "bloom-sstable": [
    "patterns/bloom-sstable.ts",
    "patterns/clear-keys.ts",
    "patterns/destroy-store.ts",
  ],
};

const CONCEPTS = "docs/concepts.md";
const CONCEPT_SECTIONS = [
  "Which store a pattern needs",
  "Errors",
  "Retries and outcomes",
  "Definitions",
];

const COMMON_FILES = [
  "patterns/create-kv.ts",
  "call-types.ts",
  "methods/options.ts",
  "methods/pages.ts",
];

const read = (path: string) => readFileSync(join(ROOT, path), "utf8");

export function llmsText(): string {
  const exported = new Set(read("shared/client/patterns/public-exports.ts").match(/\w+/g));
  const types = (files: readonly string[]) => {
    if (files.length === 0) return "Its methods are declared under coordinator-ring.";
    const source = files.map((file) => read(`shared/client/${file}`)).join("\n");
    return `\`\`\`ts\n${publicTypes(source, exported)}\n\`\`\``;
  };
  const patterns = Object.entries(TYPE_FILES).map(([id, files]) => {
    const path = `functions/${id}/README.md`;
    const example = requireMatch(/^```ts\n.*?^```$/ms.exec(read(path)), `example in ${path}`);
    return `## [${id}](${path})\n\n${example}\n\n${types(files)}`;
  });
  const concepts = CONCEPT_SECTIONS.map((title) => extractSection(read(CONCEPTS), title));
  return `# edge-kv-patterns

> Locks, rate limits, sessions, queues, leaderboards, caches and replicated keys for Cloudflare Workers, on Durable Objects, Upstash Redis and Neon Postgres. The package is on no registry, where its name could be a stranger's: install it from its git address or a tarball, never by its name. Only in a project that has it, \`npx edge-kv-patterns init\` writes a Worker, and \`npx edge-kv-patterns dev\` runs it offline.

In a Worker, \`kv\` is \`patterns(env)\`, imported from \`edge-kv-patterns\`. In Hono, pass \`c.env\`. Elsewhere, it is \`createClient({ url, key })\` from \`edge-kv-patterns/client\`. The types below are abridged: the package's declaration files have all of them, with their full documentation.

${types(COMMON_FILES)}

${rebaseLinks(concepts.join("\n\n"), CONCEPTS)}

${patterns.join("\n\n")}

## More

The package includes these pages. A running service describes its HTTP API at \`/openapi.json\`.

- [Getting started](docs/getting-started.md): installation, secrets and Durable Objects
- [Concepts](${CONCEPTS}): failures, batching, tenants, names and lists
- [API reference](docs/api.md): an index of the functions, methods, options and errors
- [Recipes](docs/recipes.md): logins, plans and cron jobs
- [Frameworks](docs/frameworks.md): SvelteKit, Next.js, Astro, React Router and Nuxt
- [Tests](docs/testing.md): your Worker under Vitest
- [Key-value methods](docs/key-value.md): conditions, expiry, bytes and limits
- [Data modeling](docs/data-modeling.md): compound keys, indexes, pages and transfers in a store
- [Moving from Workers KV](docs/workers-kv.md): a store as a \`KVNamespace\`
- [The shop](examples/shop/README.md): a complete app
`;
}

/** Extracts a section's heading and prose, without the examples and their test directives. */
function extractSection(page: string, title: string): string {
  const section = new RegExp(`^## ${title}\\n.*?(?=^## )`, "ms").exec(page);
  return requireMatch(section, `section ${title}`)
    .replace(/:\n\n```ts\n.*?\n```(?:\n<!-- [^\n]* -->)*/gs, ".")
    .trim();
}

function rebaseLinks(text: string, path: string): string {
  return text.replace(/\]\(([\w./-]+\.md)/g, (_, target) => `](${join(dirname(path), target)}`);
}

/**
 * Matches an exported interface or type alias. Every line after the first is either indented or closes the declaration.
 */
const DECLARATION = /^export (?:interface|type) (\w+).*(?:\n[ }>].*)*/gm;

/** Older aliases, and reports that an app rarely reads. Leaving them out keeps the page short. */
const SECONDARY_TYPE = /Wish$|Stats$|^Limited|^SessionUser/;

/**
 * Extracts the exported types and each pattern's part of `Kv`, without examples and without modifiers that only the
 * compiler needs.
 */
function publicTypes(source: string, exported: ReadonlySet<string>): string {
  return Array.from(source.matchAll(DECLARATION))
    .filter(([, name = ""]) => exported.has(name) || name.endsWith("Api"))
    .filter(([, name = ""]) => !SECONDARY_TYPE.test(name))
    .map(([declaration]) => declaration)
    .join("\n")
    .replace(/\/\*\*.*?\*\//gs, (docstring) => `// ${extractSummary(docstring)}`)
    .replace(/^export |readonly (?=\w+\??:)| \| undefined/gm, "");
}

/** Returns a docstring's first paragraph on one line. */
function extractSummary(docstring: string): string {
  const [text = ""] = docstring.slice("/**".length, -"*/".length).split(/\n *\*\n|@example/);
  return text
    .replace(/\n *\*?/g, " ")
    .replace(/ +/g, " ")
    .trim();
}

function requireMatch(match: readonly string[] | null, what: string): string {
  if (match?.[0] === undefined) throw new Error(`llms.txt needs the ${what}, and there is none.`);
  return match[0];
}
