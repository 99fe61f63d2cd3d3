/**
 * @module
 * Generates `llms.txt`: the library on one page. The types come from the library's source, the rules from
 * the manual, and the examples from `llms-app.txt` and the guides. Tests compile and run all of them.
 */
import { globSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import type { PATTERNS } from "../../shared/patterns.ts";
import { ROOT } from "../command-support/install-location.ts";
import { declarationsOf } from "./llms-types.ts";

/** Each pattern, with the files in `shared/client` that declare its types. */
const TYPE_FILES: Readonly<Record<(typeof PATTERNS)[number]["id"], readonly string[]>> = {
  "rate-limiting": ["patterns/rate-limiting/methods.ts"],
  "distributed-lock": [
    "patterns/distributed-lock/methods.ts",
    "patterns/distributed-lock/with-lock.ts",
  ],
  "session-store": ["patterns/session-store/methods.ts"],
  "line-streams": [
    "patterns/line-streams/methods.ts",
    "methods/outgoing-message.ts",
    "patterns/line-streams/topic-group.ts",
    "patterns/line-streams/list-messages.ts",
    "patterns/line-streams/topic-definition.ts",
    "patterns/line-streams/consume.ts",
    "patterns/line-streams/message-source.ts",
    "patterns/line-streams/poll-loop.ts",
  ],
  leaderboard: ["patterns/leaderboard/methods.ts"],
  "cache-aside": ["patterns/cache-aside/methods.ts", "patterns/cache-aside/cached.ts"],
  "coordinator-ring": [
    "patterns/key-value/replicated-keys.ts",
    "patterns/key-value/methods.ts",
    "patterns/key-value/many-keys.ts",
    "patterns/key-value/timer.ts",
    "patterns/key-value/watch.ts",
    "patterns/key-value/value-codec.ts",
  ],
  "quorum-consistency": [],
  "sharding-replica": [],
  "bloom-sstable": [
    "patterns/bloom-sstable/methods.ts",
    "patterns/bloom-sstable/increment.ts",
    "patterns/bloom-sstable/batch.ts",
    "patterns/bloom-sstable/transaction/transaction.ts",
    "patterns/bloom-sstable/clear-keys.ts",
    "patterns/key-value/timer.ts",
  ],
};

/** The entry points that a Worker and its tests import besides `kv`: their main exports, and the files that declare them. */
const ENTRY_POINTS: Readonly<Record<string, readonly [roots: RegExp, ...files: string[]]>> = {
  "rate-limiting": [
    /^rateLimit$/,
    "functions/rate-limiting/middleware.ts",
    "functions/rate-limiting/http/caller.ts",
  ],
  "session-store": [
    /^(?:session|signInOrThrow)$/,
    ...[
      "middleware/middleware",
      "middleware/current-session",
      "cart",
      "lifetime-policy",
      "middleware/sign-in",
      "middleware/sign-in-options",
    ].map((name) => `functions/session-store/${name}.ts`),
  ],
  consumers: [
    /^(?:consumers|PermanentError|RetryAfterError)$/,
    "functions/line-streams/consumers/index.ts",
    "functions/line-streams/consumers/handler-types.ts",
    "shared/config/webhooks.ts",
    "shared/client/patterns/line-streams/failure.ts",
  ],
  tooling: [/^tooling$/, "functions/tooling/index.ts"],
  testing: [
    /^createTestApp$/,
    ...["index", "test-user", "drain"].map((name) => `local/cli/harness/${name}.ts`),
  ],
};

/** Each pattern's guide, and the sections whose first example is shown. Those in `llms-app.txt` need none. */
const GUIDES: Readonly<Record<string, readonly [guide: string, ...sections: string[]]>> = {
  leaderboard: ["leaderboards", "Define a board", "Submit scores", "Show a player's rank"],
  "cache-aside": ["cache", "Avoid caching a missing record", "Store JSON in Postgres"],
  "coordinator-ring": ["replicated-keys", "Read and write keys"],
  "quorum-consistency": ["replicated-keys", "Keep writing when a database fails"],
  "sharding-replica": ["replicated-keys", "Shard keys and read from replicas"],
  "bloom-sstable": ["store", "Read and write keys", "Write several keys atomically"],
};

/** The pitfalls that a pattern's example and abridged types do not show. */
const PITFALLS: Readonly<Record<string, string>> = {
  "cache-aside":
    "The loader must read fresh data. Hyperdrive's query cache, a read replica or Workers KV can return the old value after `forget`, and it is then cached for the whole TTL. `forget` has no wildcards: to invalidate many values, put a random generation, cached with a long TTL, into each ID, and forget the generation. If you use `staleWhileRevalidateMs`, pass it in every call for the ID, and do not use the request's connection or signal in the loader, which a Worker runs for up to 30 seconds after the response.",
  "quorum-consistency":
    "The quorum survives the loss of one of its three databases, but a provider's failover can roll a database back. A write that had reached only two nodes can then be lost, as in the ring, and two competing conditional writes or updates can both succeed. Keep data that must never be lost in `kv.store` or Postgres.",
};

const CONCEPTS = "docs/concepts.md";
const ERRORS = "docs/guides/errors.md";
const RULE_SECTIONS = [
  ["docs/add-to-your-worker.md", "Which store a pattern needs"],
  [ERRORS, "Find out whether a write took effect"],
  [ERRORS, "Retries"],
  [ERRORS, "Exceptions"],
  [CONCEPTS, "Definitions"],
] as const;

const COMMON_FILES = [
  "patterns/create-kv.ts",
  "call/call-types.ts",
  "methods/options.ts",
  "methods/pages.ts",
  "methods/list-names.ts",
  "methods/ensure-definition.ts",
  "methods/stored-name.ts",
  "problem.ts",
];

const COMMON_ROOTS = /^(?:Kv|KvError|storedName|[A-Z]\w+Options|Pages|Definition)$/;

const read = (path: string) => readFileSync(join(ROOT, path), "utf8");

export function llmsText(): string {
  const shown = new Set<string>();
  const block = (roots: RegExp, paths: readonly string[]) =>
    `\`\`\`ts\n${declarationsOf(paths.map(read), roots, shown)}\n\`\`\``;
  const types = (roots: RegExp, files: readonly string[]) =>
    files.length === 0
      ? "Its methods are declared under coordinator-ring."
      : block(
          roots,
          files.map((file) => `shared/client/${file}`),
        );
  const common = types(COMMON_ROOTS, COMMON_FILES);
  const patterns = Object.entries(TYPE_FILES).map(([id, files]) => {
    const path = `functions/${id}/README.md`;
    const [guide, ...titles] = GUIDES[id] ?? [];
    const examples = titles.map((title) => extractExample(read(`docs/guides/${guide}.md`), title));
    return [`## [${id}](${path})`, examples, PITFALLS[id] ?? [], types(/^[A-Z]\w*Api$/, files)]
      .flat()
      .join("\n\n");
  });
  const entryPoints = Object.entries(ENTRY_POINTS).map(
    ([name, [roots, ...files]]) => `### edge-kv-patterns/${name}\n\n${block(roots, files)}`,
  );
  const rules = RULE_SECTIONS.map(([path, title]) =>
    rebaseLinks(extractSection(read(path), title), path),
  );
  return `# edge-kv-patterns

> Locks, rate limits, sessions, queues, leaderboards, caches and replicated keys for Cloudflare Workers, on Durable Objects, Upstash Redis and Neon Postgres. The package is on no registry, where its name could be a stranger's: install it from its git address or a tarball, never by its name. Only in a project that has it, \`npx edge-kv-patterns init\` writes a Worker, and \`npx edge-kv-patterns dev\` runs it offline.

In a Worker, \`kv\` is \`patterns(env)\`, imported from \`edge-kv-patterns\`. In Hono, pass \`c.env\`. For tenants with separate data, set the variable \`MULTI_TENANT\` to \`"true"\`, always call \`patterns(env, { tenant })\`, and give \`session\`, \`withSession\` and \`withVisitor\` their option \`tenant\` (docs/guides/tenants.md). Outside a Worker, \`kv\` is \`createClient({ url, key })\` from \`edge-kv-patterns/client\`. To type topics, boards and session fields once, declare them in \`Register\` (docs/concepts.md). The types below are abridged: the package's declaration files have all of them, with their full documentation.

${read("local/build/llms-app.txt").replace(/^<!--.*\n/gm, "")}
## Common types

${common}

Expected results are values, such as \`allowed: false\`, or \`null\` for a missing key. Failures are thrown as a \`KvError\`: branch on its \`code\`. Catch it before it leaves your \`fetch\` handler, because workerd sends no response for an uncaught error with \`retryable: true\`. On a busy key, a retry that may have come too late throws \`retry_too_late\` with the outcome \`unknown\`. For money, give a store's batch or increment an \`idempotencyKey\`, and retry it with that key.

${rules.join("\n\n")}

${patterns.join("\n\n")}

## Middleware, consumers and tests

In these declarations, \`E\` is your Hono app's type, and \`Env\` is Hono's unless it is a type parameter.

\`\`\`ts
import type { Context, Env, Hono, MiddlewareHandler, Next } from "hono";
import type { TestHarness } from "wrangler";
\`\`\`

${entryPoints.join("\n\n")}

## More

The package includes these pages. A running service describes its HTTP API at \`/openapi.json\`.

- [Add it to your Worker](docs/add-to-your-worker.md): installation, secrets and Durable Objects
- [Concepts](${CONCEPTS}): batching, tenants, names and lists
- Guides: ${linkPages("docs/guides")}
- [Errors and retries](${ERRORS}): outcomes, deadlines and outages
- [API reference](docs/api.md): an index of the functions, methods, options and errors
- Recipes: ${linkPages("docs/recipes")}
- [Frameworks](docs/frameworks.md): ${linkPages("docs/frameworks")}
- [Tests](docs/testing.md): your Worker under Vitest
- [Several Workers](docs/guides/several-workers.md): they share data only if one owns the Durable Objects, and the others bind them with \`script_name\`
- [The shop](examples/shop/README.md): a complete app
- [All pages](docs/README.md)
`;
}

/** Links to each page of a folder by its title. */
function linkPages(folder: string): string {
  return globSync(`${folder}/*.md`, { cwd: ROOT })
    .sort()
    .map((path) => `[${requireMatch(/(?<=^# ).*/.exec(read(path)), `title of ${path}`)}](${path})`)
    .join(", ");
}

function findSection(page: string, title: string): string {
  return requireMatch(
    new RegExp(`^## ${title}\\n.*?(?=^## )`, "ms").exec(page),
    `section ${title}`,
  );
}

function extractExample(page: string, title: string): string {
  return requireMatch(/^```ts\n.*?^```$/ms.exec(findSection(page, title)), `example of ${title}`);
}

/** Extracts a section's heading and prose, without the examples and their test directives. */
function extractSection(page: string, title: string): string {
  return findSection(page, title)
    .replace(/:\n\n```ts\n.*?\n```(?:\n<!-- [^\n]* -->)*/gs, ".")
    .trim();
}

function rebaseLinks(text: string, path: string): string {
  return text
    .replace(/\]\(([\w./-]+\.md)/g, (_, target) => `](${join(dirname(path), target)}`)
    .replaceAll("](#", `](${path}#`);
}

function requireMatch(match: readonly string[] | null, what: string): string {
  if (match?.[0] === undefined) throw new Error(`llms.txt needs the ${what}, and there is none.`);
  return match[0];
}
