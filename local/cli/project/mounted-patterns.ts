/** @module Finds the patterns that an app uses but leaves out of its tooling mount, and therefore out of its backups. */
import type { Node } from "@babel/types";
import { PATTERNS, type PatternId } from "../../../shared/patterns.ts";
import { detectUsage, OBJECT_CLASSES, type Usage } from "./app-needs.ts";
import { findDefinition } from "./definitions.ts";
import type { SourceFile } from "./sources.ts";
import { findNodes, nameOf, propertyOf } from "./syntax.ts";

const PACKAGE = "edge-kv-patterns";
/** Ends a cycle of lists that include each other. */
const DEPTH_MAX = 5;

/** `Usage` counts these common method names only on `kv`. If the app exports the pattern's class, they count on any object. */
const AMBIGUOUS_METHODS: Readonly<Partial<Record<PatternId, string>>> = {
  "bloom-sstable": "store",
  "distributed-lock": "lock",
};

export interface Unmounted {
  readonly ids: readonly PatternId[];
  /** False if part of a list could not be read, and may hold these patterns after all. */
  readonly isCertain: boolean;
}

/** @param mounts the files to search for mounts */
export function findUnlisted(
  ids: readonly PatternId[],
  { mounts, files }: Readonly<Record<"mounts" | "files", readonly SourceFile[]>>,
): Unmounted {
  const listed = mounts.flatMap((file) => listedPatterns(file, files));
  return {
    ids: ids.filter((id) => !listed.includes(`${PACKAGE}/${id}`)),
    isCertain: !listed.includes(null),
  };
}

export const UNREADABLE_MOUNT = "Could not read the patterns of the tooling mount.";

export function findUnmounted(files: readonly SourceFile[], usage: Usage): Unmounted {
  const isUsed = (id: PatternId) =>
    usage.patterns.includes(id) ||
    (usage.exportedObjects.includes(OBJECT_CLASSES[id] ?? "") &&
      files.some((file) => usesMethod(file, AMBIGUOUS_METHODS[id])));
  return findUnlisted(PATTERNS.map(({ id }) => id).filter(isUsed), { mounts: files, files });
}

/** Returns the import path of each pattern in a file's mounts, or null for one that cannot be followed. */
function listedPatterns(file: SourceFile, files: readonly SourceFile[]): (string | null)[] {
  const follow = (
    expression: Node | null | undefined,
    origin: SourceFile,
    depth = 0,
  ): (string | null)[] => {
    const value = expression?.type === "SpreadElement" ? expression.argument : expression;
    const found = findDefinition(value ?? undefined, origin, files);
    if (found.from?.startsWith(`${PACKAGE}/`)) return [found.from];
    if (found.node?.type !== "ArrayExpression" || depth === DEPTH_MAX) return [null];
    return found.node.elements.flatMap((element) => follow(element, found.file, depth + 1));
  };
  if (!detectUsage([file.text]).hasMount) return [];
  const lists = findNodes(file.text, "CallExpression").flatMap((call) => {
    if (findDefinition(call.callee, file, files).from !== `${PACKAGE}/tooling`) return [];
    const options = findDefinition(call.arguments.at(-1), file, files);
    return [follow(propertyOf(options.node, "patterns"), options.file)];
  });
  return lists.length === 0 ? [null] : lists.flat();
}

function usesMethod({ text }: SourceFile, method: string | undefined): boolean {
  if (method === undefined || !text.includes(method)) return false;
  return findNodes(text, "CallExpression").some(
    ({ callee }) => nameOf("property" in callee ? callee.property : callee) === method,
  );
}
