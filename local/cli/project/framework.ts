/** @module Recognizes frameworks that generate their own Worker, and dev servers that run in Node without it. */
import { existsSync, readFileSync } from "node:fs";
import { basename, resolve } from "node:path";
import { asText, type TextFile } from "./config-file.ts";
import { type Invocation, VITE_PROGRAMS } from "./invocation.ts";
import { type Project, setting } from "./project.ts";
import { withoutComments } from "./sources.ts";

/** Matches a path, relative to the project, that a build writes. */
export const OUTPUT_PATH = /^(?:\.[\w-]+|dist|build|out|node_modules)\/|\b_worker\.js\b/;

/** The builds of Nitro and of the Vite plugin leave this file, which points Wrangler at their own configuration. */
export const CONFIG_REDIRECT = ".wrangler/deploy/config.json";

export const RELATIVE_IMPORT = /(?<=\b(?:from|import)[\s(]*["'])\.\.?\/[^"']*/g;

/** The dev servers that run in Node unless a plugin of Cloudflare's is installed. */
const NODE_SERVERS = [...VITE_PROGRAMS, "next", "nuxt", "nuxi", "nitro", "vinxi"];

export function isNodeDevServer({ host, args }: Invocation): boolean {
  return host === null && args.some((word) => NODE_SERVERS.includes(basename(word)));
}

/** The Worker's entry, if it is a source file that imports a framework's build output. */
export function readWrapperEntry(project: Project): TextFile | null {
  const main = asText(setting(project, "main"))?.replace(/^\.\//, "");
  const path = resolve(project.dir, main ?? "");
  if (main === undefined || OUTPUT_PATH.test(main) || !existsSync(path)) return null;
  const text = readFileSync(path, "utf8");
  const imports = withoutComments(text).match(RELATIVE_IMPORT) ?? [];
  return imports.some(isBuildOutput) ? { path, text } : null;
}

export function isBuildOutput(importPath: string): boolean {
  return OUTPUT_PATH.test(importPath.replace(/^(?:\.\.?\/)+/, ""));
}
