/**
 * @module
 * Makes `llms.txt`: the objects on one page. Nothing in it is written twice: the methods come from the declarations of the
 * endpoints and from the client's own types, and the examples from `docs/client.md`, where a test runs them.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "../command/install-location.ts";
import type { ApiDocument } from "./generate-client-types.ts";
import { objectTypes } from "./object-types.ts";

/** A section of `docs/client.md`, and the types that belong to it. */
const SECTIONS: Readonly<Record<string, readonly string[]>> = {
  Scores: ["Leaderboard", "LeaderboardDefinition"],
  Limits: ["RateLimit", "RateLimitDefinition"],
  Locks: ["LockOptions", "HeldLock"],
  Messages: ["Topic", "Group", "GroupDefinition"],
  "Read through the cache": ["CachedOptions"],
  Keys: [
    "Values",
    "KeyOptions",
    "WriteOptions",
    "SetOptions",
    "Watching",
    "WatchOptions",
    "Store",
    "BatchPut",
    "BatchKey",
    "BatchOptions",
  ],
  Sessions: ["Sessions", "Users"],
};

const WRITTEN_BY_HAND = [
  "objects/create-kv.ts",
  "objects/key-value.ts",
  "objects/watch.ts",
  "cached.ts",
  "with-lock.ts",
];

export function llmsText(document: ApiDocument): string {
  const read = (path: string) => readFileSync(join(ROOT, path), "utf8");
  const page = read("docs/client.md");
  const written = WRITTEN_BY_HAND.map((file) => read(`shared/client/${file}`));
  // The descriptions of single fields would make it twice as long.
  const made = objectTypes(document, "").replace(/(?<!^ {2})\/\*\* .*? \*\/ /gm, "");
  const source = [made.replaceAll(" */ ", " */\n  "), ...written].join("\n");
  const types = (names: readonly string[]) =>
    `\`\`\`ts\n${names.map((name) => typeIn(source, name)).join("\n")}\n\`\`\``;
  const sections = Object.entries(SECTIONS).map(([title, names]) => {
    const example = found(/^```ts\n.*?^```$/ms.exec(sectionOf(page, title)), `example in ${title}`);
    return `## ${title}\n\n${example}\n\n${types(names)}`;
  });
  return `# edge-kv-patterns

> Locks, rate limits, sessions, queues, leaderboards, caches and replicated keys for Cloudflare Workers, on Durable Objects, Upstash Redis and Neon Postgres. The package is on no registry, where its name could be a stranger's: install it from its git address or a tarball, never by its name. Only in a project that has it, \`npx edge-kv-patterns init\` writes a Worker, and \`npx edge-kv-patterns start\` runs all of it offline.

${sectionOf(page, "Get them")}

${types(["Kv"])}

${sections.join("\n\n")}

## Errors

${sectionOf(page, "Errors")}

## Definitions

${sectionOf(page, "Definitions")}

## More

The package has these pages. A running service describes its HTTP API at \`/openapi.json\`.

- [docs/shop.md](docs/shop.md): a whole shop, with tests and the way to production
- [docs/your-worker.md](docs/your-worker.md): secrets, Durable Objects, and the middlewares \`rateLimit\` and \`session\` for Hono
- [docs/client.md](docs/client.md): all about the objects
- [line-streams](../functions/line-streams/README.md#messages-that-come-to-your-worker): \`consumers\` calls functions of your Worker with messages
`.replace(/\]\((?!docs\/)([\w./-]+\.md)/g, (_, path) => `](${join("docs", path)}`);
}

function sectionOf(page: string, title: string): string {
  const section = new RegExp(`(?<=^## ${title}\\n).*?(?=^## )`, "ms").exec(page);
  return found(section, `section ${title}`).trim();
}

/** Its declarations, without what only the compiler needs. A generated and a written one of the same name are one type. */
function typeIn(source: string, name: string): string {
  const declarations = source.match(
    new RegExp(`^export interface ${name}\\b.*?(?:\\{ [^\\n]*|^)\\}$`, "gms"),
  );
  found(declarations, `type ${name}`);
  return `${declarations?.join("\n")}`
    .replace(/ extends methods\.\w+<Payload>/g, "")
    .replace(/^export |readonly (?!string)| \| undefined|methods\.|CallOptions & /gm, "");
}

function found(match: readonly string[] | null, what: string): string {
  if (match?.[0] === undefined) throw new Error(`llms.txt needs the ${what}, and there is none.`);
  return match[0];
}
