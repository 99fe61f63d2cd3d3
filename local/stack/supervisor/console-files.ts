/**
 * @module
 * Builds the console's static files, which the ASSETS binding serves.
 *
 * | file | |
 * |---|---|
 * | `index.html`, `docs.html`, `_headers` | the console, the API reference, and their security policy |
 * | `llms.txt` | a one-page summary of the library |
 * | `console/` | scripts, styles and icon. Panels load on demand. `viewer.html` is the page of the `console` command |
 * | `console/lessons/` | how each pattern works |
 */
import { execFile } from "node:child_process";
import { cp, mkdir, readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import { writeLessons } from "./console-lessons.ts";

const SOURCE = join("functions", "console");
const TARGET = "es2022";

/** Swagger UI is by far the largest part of the console, and is identical for a local stack and a deployment. */
export const SWAGGER_UI = join("console", "swagger-ui");

/**
 * Environment variable that makes `build.ts` skip the console. Set when wrangler only bundles the Worker, so that the
 * pages of a running `wrangler dev` stay untouched.
 */
export const WORKER_ONLY_VARIABLE = "CONSOLE_WORKER_ONLY";

export interface ConsoleFiles {
  /** The output folder. Its previous contents are removed. */
  readonly dir: string;
  /** Whether the pages can inject faults into the stores (`LOCAL_STACK` in the console's code). */
  readonly isLocal: boolean;
}

/** Builds the console from the sources in `root`. */
export async function buildConsole(root: string, { dir, isLocal }: ConsoleFiles): Promise<void> {
  await rm(dir, { recursive: true, force: true });
  await mkdir(dir, { recursive: true });
  const source = join(root, SOURCE);
  await promisify(execFile)(
    join(root, "node_modules", ".bin", "esbuild"),
    [
      join(source, "main.tsx"),
      join(source, "viewer.tsx"),
      join(source, "style.css"),
      join(source, "docs", "main.ts"),
      join(source, "docs", "style.css"),
      "--bundle",
      "--splitting",
      "--format=esm",
      "--minify",
      `--target=${TARGET}`,
      "--jsx=automatic",
      "--jsx-import-source=preact",
      `--define:LOCAL_STACK=${isLocal}`,
      "--chunk-names=[name]-[hash]",
      `--outdir=${join(dir, "console")}`,
      "--log-level=warning",
    ],
    { cwd: root },
  );
  const swaggerUi = join(root, "node_modules", "swagger-ui-dist");
  for (const [from, name, to] of [
    [join(source, "static"), "icon.svg", "console"],
    [join(source, "static"), "viewer.html", "console"],
    [join(source, "static"), "index.html", ""],
    [join(source, "static"), "docs.html", ""],
    [root, "llms.txt", ""],
    [swaggerUi, "swagger-ui-bundle.js", SWAGGER_UI],
    [swaggerUi, "swagger-ui.css", SWAGGER_UI],
  ] as const) {
    await cp(join(from, name), join(dir, to, name));
  }
  await writeLessons(root, join(dir, "console", "lessons"));
  await addPolicy(dir, null);
}

/**
 * Adds the URL of the fault endpoint to a console built for a local stack, and allows that URL in the security policy.
 */
export async function addFaults(dir: string, faultsUrl: string): Promise<void> {
  const path = join(dir, "index.html");
  const page = await readFile(path, "utf8");
  const meta = `<meta name="faults" content="${faultsUrl}">`;
  await writeFile(path, page.replace("</head>", `${meta}\n</head>`));
  await addPolicy(dir, faultsUrl);
}

async function addPolicy(dir: string, faultsUrl: string | null): Promise<void> {
  const policy = [
    "default-src 'none'",
    "script-src 'self'",
    "style-src 'self'",
    "img-src 'self' data:",
    `connect-src 'self'${faultsUrl === null ? "" : ` ${faultsUrl}`}`,
    ...(faultsUrl === null ? [] : [`frame-src ${faultsUrl}`]),
    "base-uri 'none'",
    "form-action 'none'",
    "frame-ancestors 'none'",
  ];
  const lines = [
    "/*",
    `  Content-Security-Policy: ${policy.join("; ")}`,
    "  Referrer-Policy: no-referrer",
    "  X-Content-Type-Options: nosniff",
    "  Cache-Control: no-cache",
  ];
  await writeFile(join(dir, "_headers"), `${lines.join("\n")}\n`);
}
