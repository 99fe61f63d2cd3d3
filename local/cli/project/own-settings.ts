/** @module Finds the variables that both this package and the app's own code read. Their names have no prefix, so an app may mean something else by them. */
import { basename } from "node:path";
import { SPLITTABLE_LISTS } from "../../../shared/config/split-variables.ts";
import { CF_CONFIG } from "./locate.ts";
import type { SourceFile } from "./sources.ts";

/** The settings of this package, without the databases' credentials, which mean the same to every program. */
export const SETTINGS: readonly string[] = [
  ...SPLITTABLE_LISTS,
  "INSTANCE",
  "LOCATION_HINT",
  "LOCK_STORE",
  "MULTI_TENANT",
  "RATE_LIMIT_STORE",
  "SESSION_COOKIE_DOMAIN",
  "SESSION_SECRETS",
  "SUBREQUEST_LIMIT",
];

/** Matches `env.NAME`, `env(c)["NAME"]`, and a destructuring such as `{ NAME } = c.env`. */
const readOf = (name: string) =>
  new RegExp(
    [
      String.raw`\b(?:env|bindings)(?:\(\w*\))?[?!]?\.?(?:\[["'])?(?<!\w)${name}\b`,
      String.raw`\b${name}\b[^{}]*\}\s*=[\w\s.]*\b(?:env|bindings)\b`,
    ].join("|"),
  );

export function findOwnSettings(files: readonly SourceFile[]): string[] {
  const code = files.filter(({ path }) => basename(path) !== CF_CONFIG);
  // Code that works with and without tenants, such as the example of `init`, reads that variable for this package's sake.
  const isOurs = (name: string, text: string) =>
    name === "MULTI_TENANT" && text.includes("edge-kv-patterns");
  return SETTINGS.filter((name) =>
    code.some(({ text }) => readOf(name).test(text) && !isOurs(name, text)),
  );
}

/** Returns null if there are no such variables. */
export function ownSettingsNotice(names: readonly string[]): string | null {
  if (names.length === 0) return null;
  return `Your code reads ${names.join(", ")}, and so does edge-kv-patterns. If your variable means something else, rename it: the package's docs/configuration.md says what it expects.`;
}
