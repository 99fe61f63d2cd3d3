/**
 * @module
 * Generates `llms.txt`: the library on one page. The types come from the library's source, and the examples from
 * `docs/client.md`, where a test runs them.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "../command/install-location.ts";

/** The sections of `docs/client.md`, each with the files in `shared/client` that declare its types. */
const SECTIONS: Readonly<Record<string, readonly string[]>> = {
  Scores: ["patterns/leaderboard.ts"],
  Limits: ["patterns/rate-limiting.ts"],
  Locks: ["patterns/distributed-lock.ts", "with-lock.ts"],
  Messages: ["patterns/line-streams.ts", "consumer/consume.ts"],
  "Read through the cache": ["patterns/cache-aside.ts", "cache/cached.ts"],
  Keys: [
    "patterns/bloom-sstable.ts",
    "patterns/replicated-keys.ts",
    "patterns/key-value.ts",
    "patterns/many-keys.ts",
    "patterns/watch.ts",
  ],
  Sessions: ["patterns/session-store.ts"],
};

const COMMON_FILES = [
  "patterns/create-kv.ts",
  "call-types.ts",
  "methods/options.ts",
  "methods/pages.ts",
];

export function llmsText(): string {
  const read = (path: string) => readFileSync(join(ROOT, path), "utf8");
  const page = read("docs/client.md");
  const exported = new Set(read("shared/client/patterns/public-exports.ts").match(/\w+/g));
  const types = (files: readonly string[]) => {
    const source = files.map((file) => read(`shared/client/${file}`)).join("\n");
    return `\`\`\`ts\n${publicTypes(source, exported)}\n\`\`\``;
  };
  const sections = Object.entries(SECTIONS).map(([title, files]) => {
    const example = found(/^```ts\n.*?^```$/ms.exec(sectionOf(page, title)), `example in ${title}`);
    return `## ${title}\n\n${example}\n\n${types(files)}`;
  });
  return `# edge-kv-patterns

> Locks, rate limits, sessions, queues, leaderboards, caches and replicated keys for Cloudflare Workers, on Durable Objects, Upstash Redis and Neon Postgres. The package is on no registry, where its name could be a stranger's: install it from its git address or a tarball, never by its name. Only in a project that has it, \`npx edge-kv-patterns init\` writes a Worker, and \`npx edge-kv-patterns start\` runs all of it offline.

${sectionOf(page, "Set up")}

${types(COMMON_FILES)}

${sections.join("\n\n")}

## Computed names, times and lists

${sectionOf(page, "Computed names, times and lists")}

## Errors

${sectionOf(page, "Errors")}

## Definitions

${sectionOf(page, "Definitions")}

## More

The package has these pages. A running service describes its HTTP API at \`/openapi.json\`.

- [The shop](../examples/shop/README.md): a whole shop, with tests and the way to production
- [docs/your-worker.md](docs/your-worker.md): secrets, Durable Objects, and the middlewares \`rateLimit\` and \`session\` for Hono
- [docs/client.md](docs/client.md): the library reference
- [line-streams](../functions/line-streams/README.md#messages-that-come-to-your-worker): \`consumers\` calls functions of your Worker with messages
`.replace(/\]\((?!docs\/)([\w./-]+\.md)/g, (_, path) => `](${join("docs", path)}`);
}

function sectionOf(page: string, title: string): string {
  const section = new RegExp(`(?<=^## ${title}\\n).*?(?=^## )`, "ms").exec(page);
  return found(section, `section ${title}`).trim();
}

/** An exported interface or type alias. Each of its lines but the first is indented, or closes it. */
const DECLARATION = /^export (?:interface|type) (\w+).*(?:\n[ }>].*)*/gm;

/** The exported types and each pattern's part of `Kv`, without examples and without what only the compiler needs. */
function publicTypes(source: string, exported: ReadonlySet<string>): string {
  return Array.from(source.matchAll(DECLARATION))
    .filter(([, name = ""]) => exported.has(name) || name.endsWith("Api"))
    .map(([declaration]) => declaration)
    .join("\n")
    .replace(/\/\*\*\n.*?\*\//gs, (docstring) => `/** ${summaryOf(docstring)} */`)
    .replace(/^export |readonly (?=\w+\??:)| \| undefined/gm, "");
}

function summaryOf(docstring: string): string {
  const [text = ""] = docstring.slice("/**".length, -"*/".length).split("@example");
  return text
    .replace(/\n *\*?/g, " ")
    .replace(/ +/g, " ")
    .trim();
}

function found(match: readonly string[] | null, what: string): string {
  if (match?.[0] === undefined) throw new Error(`llms.txt needs the ${what}, and there is none.`);
  return match[0];
}
