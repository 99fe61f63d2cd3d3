/**
 * @module
 * Decides what the reference shows, and where. TypeDoc groups by entry point, but the main one holds all ten patterns
 * and the others repeat its types, so the pages are by topic instead.
 */
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import {
  Comment,
  DeclarationReflection,
  ReflectionKind as Kind,
  type ProjectReflection,
  type Reflection,
} from "typedoc";
import { ROOT } from "../../command-support/install-location.ts";
import type { EntryPoint } from "../entry-points.ts";

/** A declaration goes to the first page whose expression matches the path of its source file. */
export const PAGES: readonly (readonly [name: string, title: string, sources: RegExp])[] = [
  ["durable-objects", "Durable Objects and the service", /^durable-objects|^functions\/index/],
  ["testing", "Testing", /harness/],
  ["adapters", "Adapters", /adapters|upstash|better-auth/],
  [
    "routes",
    "Routes, monitoring and tooling",
    /^functions\/(?:[\w-]+\/(?:index|pattern)\.ts|http|monitoring|tooling)|client\/(?:api|call\/routes)\.ts/,
  ],
  [
    "errors",
    "Errors",
    /client\/(?:problem|patterns\/(?:distributed-lock\/lock-errors|line-streams\/(?:failure|held)))/,
  ],
  ["store", "The sorted store", /bloom-sstable/],
  ["key-value", "Key-value methods", /key-value|(?:many|replicated)-keys|watch|value-codec/],
  ["rate-limits", "Rate limits", /rate-limiting/],
  ["locks", "Locks", /-lock/],
  ["sessions", "Sessions", /session-store/],
  ["queues", "Queues", /line-streams|consumer|outgoing-message|topic|webhooks/],
  ["leaderboards", "Leaderboards", /leaderboard/],
  ["cache", "The cache", /cache/],
  ["setup", "Setup and common types", /./],
];

/** The names that the manual gives to default exports. */
const DEFAULT_EXPORTS: Readonly<Record<string, string>> = {
  "edge-kv-patterns/unstorage": "storeDriver",
  "edge-kv-patterns/worker": "service",
};

/** The entries that link to the limits at the end of each guide. */
const GUIDE_ENTRIES: Readonly<Record<string, readonly string[]>> = {
  cache: ["kv.cached", "kv.items"],
  leaderboards: ["kv.leaderboard"],
  locks: ["kv.lock"],
  queues: ["kv.topic", "consumers"],
  "rate-limiting": ["kv.limiter", "kv.rateLimit", "rateLimit"],
  "replicated-keys": ["kv.ring", "kv.quorum", "kv.shards"],
  sessions: ["kv.sessions", "session", "withSession"],
  store: ["kv.store"],
};

/** The types that are exported only because a signature mentions them. */
const LOW_LEVEL_TYPES = new Set(
  globSync("{functions,shared}/**/signature-types.ts", { cwd: ROOT })
    .flatMap((file) => readFileSync(join(ROOT, file), "utf8").match(/(?<=\{)[^}]+/g) ?? [])
    .flatMap((names) => names.match(/\w+/g) ?? []),
);

/** The exports without an entry: the parts of `Kv` that `patternsOf` returns. Their members are shown on `kv`. */
export const isOmitted = (name: string): boolean => /^[A-Z]\w*Api$/.test(name);

const sourceOf = ({ sources }: DeclarationReflection) => sources?.[0]?.fileName ?? "";
const isValue = (entry: DeclarationReflection) => !entry.kindOf([Kind.Interface, Kind.TypeAlias]);

export function arrangePages(project: ProjectReflection, entryPoints: readonly EntryPoint[]): void {
  dropBorrowedComments(project);
  const declarations = entryPoints.flatMap(({ source, specifier }) => {
    const module = project.children?.find((one) => sourceOf(one) === source);
    return ownExports(module?.children ?? [], specifier);
  });
  linkCallOptions(declarations);
  linkCachedOptions(declarations);
  const entries = declarations
    .filter(({ name }) => !isOmitted(name))
    .flatMap((entry) => {
      const members = visibleMembers(entry);
      // Each member of `kv` is an entry of its own, on its pattern's page.
      const isKv = entry.name === "Kv";
      if (isKv) addNote(entry, "[The index](../api.md) lists its members by pattern.");
      delete entry.implementedTypes;
      setChildren(entry, isKv ? [] : members);
      for (const member of members.filter((one) => isKv || !one.kindOf(Kind.Property))) {
        member.name = `${isKv ? "kv" : entry.name}.${member.name}`;
      }
      return isKv ? [entry, ...members] : entry;
    })
    .sort((a, b) => rank(a) - rank(b));
  linkLimits(entries);
  const pageOf = (entry: DeclarationReflection) =>
    PAGES.find(([, , sources]) => sources.test(sourceOf(entry)))?.[0];
  const pages = PAGES.map(([name]) => {
    const page = new DeclarationReflection(name, Kind.Module, project);
    setChildren(
      page,
      entries.filter((entry) => pageOf(entry) === name),
    );
    return page;
  });
  setChildren(project, pages);
}

function linkLimits(entries: readonly DeclarationReflection[]): void {
  for (const [guide, names] of Object.entries(GUIDE_ENTRIES)) {
    for (const name of names) {
      const entry = entries.find((one) => one.name === name);
      if (!entry) throw new Error(`GUIDE_ENTRIES lists ${name}, which has no entry.`);
      addNote(entry, `See [its limits](../guides/${guide}.md#limits).`);
    }
  }
}

/** Replaces the rows that most options inherit from `CallOptions` with a link. */
function linkCallOptions(entries: readonly DeclarationReflection[]): void {
  const isCommon = (field: DeclarationReflection) =>
    sourceOf(field).endsWith("client/call/call-types.ts");
  for (const entry of entries.filter((one) => !isCommon(one))) {
    const { children = [] } = entry;
    const names = children.filter(isCommon).map(({ name }) => `\`${name}\``);
    if (names.length === 0) continue;
    setChildren(
      entry,
      children.filter((field) => !isCommon(field)),
    );
    addNote(entry, `Also takes [${names.join(" and ")}](setup.md#calloptions).`);
  }
}

/** `CachedOptionsFor` differs from `CachedOptions` only in `ttlMs`. */
function linkCachedOptions(entries: readonly DeclarationReflection[]): void {
  for (const entry of entries.filter(({ name }) => name === "CachedOptionsFor")) {
    setChildren(entry, entry.children?.filter(({ name }) => name === "ttlMs") ?? []);
    addNote(entry, "Also takes the other [`CachedOptions`](#cachedoptions).");
  }
}

/** TypeDoc copies the docstrings of other packages, and gives a type without a docstring that of its base type. */
function dropBorrowedComments(project: ProjectReflection): void {
  const summaryOf = (one: Reflection | undefined) =>
    Comment.combineDisplayParts(one?.comment?.summary);
  const borrowers = Object.values(project.reflections).filter((one) => {
    const bases = one.isDeclaration() ? (one.extendedTypes ?? []) : [];
    const isCopy = bases.some(
      (base) => base.type === "reference" && summaryOf(base.reflection) === summaryOf(one),
    );
    return isCopy || one.flags.isExternal;
  });
  for (const one of borrowers) delete one.comment;
}

/** Returns the exports that no earlier entry point has, and notes how to import them. */
function ownExports(exported: readonly DeclarationReflection[], specifier: string) {
  for (const entry of exported) {
    if (entry.isReference()) {
      const target = entry.getTargetReflectionDeep();
      if (target.isDeclaration() && target.parent === entry.parent) {
        addNote(target, `Also exported as \`${entry.name}\`.`);
      }
    } else if (entry.name === "default") {
      entry.name = DEFAULT_EXPORTS[specifier] ?? entry.name;
      for (const signature of entry.signatures ?? []) signature.name = entry.name;
      addNote(entry, `The default export of \`${specifier}\`.`);
    } else if (entry.flags.isExternal) {
      addNote(entry, `Re-exported unchanged by \`${specifier}\`. See its own package's manual.`);
    } else if (entry.name === "Operations") {
      addNote(
        entry,
        "The routes that `request` takes, with their input. The service describes each field, result and error code at `/docs`.",
      );
    } else if (entry.name === "StreamMonitor" && !isValue(entry)) {
      addNote(
        entry,
        `From \`edge-kv-patterns/durable-objects\`. \`${specifier}\` exports its type.`,
      );
    } else if (isValue(entry) || specifier.includes("/")) {
      addNote(entry, `From \`${specifier}\`.`);
    }
  }
  return exported.filter((entry) => !entry.isReference());
}

/** Options and errors show what they inherit. The methods of `Kv` and `Values` appear only once. */
function visibleMembers(entry: DeclarationReflection): DeclarationReflection[] {
  // Only the library calls a Durable Object.
  const isDurableObject = PAGES[0]?.[2].test(sourceOf(entry));
  if (isDurableObject) return [];
  const isListedElsewhere = ({ inheritedFrom }: DeclarationReflection) =>
    /^(?:Kv|Values|Watching)\./.test(inheritedFrom?.name ?? "");
  // A field of type `undefined` only rules out the options of another variant.
  return (entry.children ?? [])
    .filter((member) => member.type?.toString() !== "undefined")
    .filter((member) => !isListedElsewhere(member))
    .filter((member) => !member.flags.isExternal || /^Test(?:Worker|AppOptions)$/.test(entry.name))
    .filter((member) => !member.flags.isStatic && !member.kindOf(Kind.Constructor))
    .sort((a, b) => Number(a.flags.isInherited) - Number(b.flags.isInherited));
}

/** A page starts with what users call, continues with options and results, and ends with low-level types. */
function rank(entry: DeclarationReflection): number {
  if (isValue(entry)) return 0;
  if (LOW_LEVEL_TYPES.has(entry.name)) return 4;
  if (entry.children?.some((member) => member.kindOf(Kind.Method))) return 1;
  return /(?:Options|Definition)$/.test(entry.name) ? 2 : 3;
}

function setChildren(
  parent: DeclarationReflection | ProjectReflection,
  children: DeclarationReflection[],
): void {
  parent.children = children;
  parent.childrenIncludingDocuments = children;
  for (const child of children) child.parent = parent;
}

function addNote(entry: DeclarationReflection, text: string): void {
  const documented = entry.signatures?.find(({ comment }) => comment) ?? entry;
  documented.comment ??= new Comment();
  documented.comment.summary.push({ kind: "text", text: `\n\n${text}` });
}
