/**
 * @module
 * Infers from an app's source text which stores it needs, and where its tooling mount is. It searches for names and parses
 * nothing, so it can miss what a dependency does. `--with` and `--mount` cover that.
 */
import type { PatternId } from "../../shared/patterns.ts";
import { TOOLING_PATH } from "../../shared/tooling.ts";

/** `redis-nodes` are the independent databases of `REDIS_NODES` and `REDIS_SHARDS`. They imply `redis`. */
export const STORES = ["redis", "redis-nodes", "postgres"] as const;

export type Store = (typeof STORES)[number];

const call = (names: string) => new RegExp(String.raw`\.(?:${names})\s*[(<]`);

/** A bare `.items` is too common, so a property counts only on the library, or before one of its methods. */
const property = (name: string) =>
  new RegExp(
    [
      String.raw`\b(?:kv|patterns\([^\n]*?\))\s*\.${name}\b`,
      String.raw`\.${name}\s*\.(?:get|entry|set|update|delete|typed)\w*\s*[(<]`,
      String.raw`\{[^{}]*\b${name}\b[^{}]*\}\s*=\s*(?:kv\b|patterns\()`,
    ].join("|"),
  );

/** The patterns that need Redis, and how code that has all ten uses each of them. */
const ON_REDIS: readonly (readonly [id: PatternId, usage: RegExp, store: Store])[] = [
  [
    "cache-aside",
    new RegExp(`${call("cached|forget").source}|${property("items").source}`),
    "redis",
  ],
  ["leaderboard", call("leaderboard"), "redis"],
  ["line-streams", call("topic"), "redis"],
  ["session-store", call("sessions|sessionUsers"), "redis"],
  ["coordinator-ring", property("ring"), "redis-nodes"],
  ["quorum-consistency", property("quorum"), "redis-nodes"],
  ["sharding-replica", property("shards"), "redis-nodes"],
];

const IMPORT =
  /\b(?:import|export)\s+([^;"']*?)\s*from\s*["']edge-kv-patterns(?:\/([\w-]+))?["']|\b(?:import|require)\(\s*["']edge-kv-patterns(?:\/([\w-]+))?["']/g;
/** Types, and the adapter for better-auth, which uses whatever store it is given. */
const NEEDS_NOTHING =
  /^type\s[\s\S]*|\btype\s+\w+(?:\s+as\s+\w+)?|\bsecondaryStorage\b(?:\s+as\s+\w+)?/g;

/** @param config the text of the Wrangler configuration */
export function neededStores(sources: readonly string[], config: string): Store[] {
  const mentions = (pattern: RegExp) => sources.some((text) => pattern.test(text));
  const imports = sources.flatMap(importsOf);
  const isImported = (entry: string) => imports.some((one) => one.entry === entry);
  if (isImported("worker")) return [...STORES];
  const hasAllTen = imports.some(
    ({ entry, names }) => entry === "" && /\bpatterns\b|\*/.test(names),
  );
  const used = ON_REDIS.filter(
    ([id, usage]) =>
      isImported(id) || (hasAllTen && (mentions(usage) || mentions(new RegExp(`[A-Z] /${id}/`)))),
  );
  const hasLimiter =
    isImported("rate-limiting") || (hasAllTen && mentions(call("limiter|rateLimit")));
  const isNeeded: Readonly<Record<Store, boolean>> = {
    redis:
      used.length > 0 ||
      ["consumers", "upstash-ratelimit"].some(isImported) ||
      (hasLimiter && !config.includes("LimitCounter")) ||
      mentions(/UPSTASH_REDIS_REST_URL|["']@upstash\/redis\b/) ||
      /\b(?:RATE_LIMIT|LOCK)_STORE"?\s*[=:]\s*["']redis/.test(config),
    "redis-nodes": used.some(([, , store]) => store === "redis-nodes"),
    postgres:
      mentions(/\bDATABASE_URL\b/) ||
      (used.some(([id]) => id === "cache-aside") &&
        (mentions(property("items")) || mentions(/\bcacheAside\(|\/cache-aside\/items\b/))),
  };
  return STORES.filter((store) => isNeeded[store]);
}

function importsOf(source: string): { readonly entry: string; readonly names: string }[] {
  return [...source.matchAll(IMPORT)]
    .map(([, names = "*", entry, dynamicEntry]) => ({
      entry: entry ?? dynamicEntry ?? "",
      names: names.replace(NEEDS_NOTHING, ""),
    }))
    .filter(({ names }) => /[\w*]/.test(names));
}

const PATH = String.raw`["'](\/[^"']+)["']`;
const MOUNT = new RegExp(
  String.raw`\.route\(\s*${PATH},\s*tooling\(|\b(?:tooling|withTooling)\([\s\S]*?\bpath:\s*${PATH}`,
);
/** The name of the Hono app that has the mount. */
const OWNER = /\b(\w+)\s*\.route\([^,]+,\s*tooling\(/;

/** Where the mount may be, most likely first. A `basePath` may belong to another app, so each path is also tried without it. */
export function mountPaths(sources: readonly string[]): string[] {
  const pathsOf = (call: string) =>
    sources.flatMap((text) => [...text.matchAll(new RegExp(call, "g"))].map(([, path]) => path));
  const named = sources
    .filter((text) => text.includes("edge-kv-patterns/tooling"))
    .flatMap((text) => {
      const path = MOUNT.exec(text)?.slice(1).find(Boolean);
      if (path === undefined) return [];
      const owner = OWNER.exec(text)?.[1];
      const parents = owner ? pathsOf(String.raw`\.route\(\s*${PATH},\s*${owner}\s*\)`) : [];
      return [...pathsOf(String.raw`\.basePath\(\s*${PATH}`), ""].flatMap((base) =>
        [...parents, ""].map((parent) => `${base}${parent}${path}`.replace(/\/+/g, "/")),
      );
    });
  return [...new Set([...named, TOOLING_PATH])];
}
