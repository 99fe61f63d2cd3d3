/**
 * @module
 * The console's static files are held in memory, so a request can never name a file on disk.
 */
import { mkdtemp, readdir, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { extname, join } from "node:path";
import { IS_PACKAGE, ROOT } from "../command/install-location.ts";
import { buildConsole } from "./console-files.ts";
import type { ConsoleResponse } from "./forward.ts";

const CONTENT_TYPES: Readonly<Record<string, string>> = {
  ".css": "text/css; charset=utf-8",
  ".html": "text/html; charset=utf-8",
  ".js": "text/javascript; charset=utf-8",
  ".svg": "image/svg+xml",
};

/** Loads the static files, keyed by URL path. The package ships them prebuilt; a checkout builds them first. */
export async function loadPages(): Promise<ReadonlyMap<string, ConsoleResponse>> {
  if (IS_PACKAGE) return await readPages(join(ROOT, "console"));
  const dir = await mkdtemp(join(tmpdir(), "console-pages-"));
  try {
    await buildConsole(ROOT, { dir, isLocal: false });
    return await readPages(dir);
  } finally {
    await rm(dir, { recursive: true, force: true });
  }
}

async function readPages(dir: string): Promise<ReadonlyMap<string, ConsoleResponse>> {
  const pages = new Map<string, ConsoleResponse>();
  for (const name of await readdir(join(dir, "console"))) {
    const type = CONTENT_TYPES[extname(name)];
    if (type === undefined) continue;
    const body = await readFile(join(dir, "console", name));
    const path = name === "viewer.html" ? "/" : `/console/${name}`;
    pages.set(path, { status: 200, headers: { "Content-Type": type }, body });
  }
  return pages;
}
