/**
 * @module
 * Makes the files of the console: what the binding ASSETS serves.
 *
 * | file | |
 * |---|---|
 * | `index.html`, `docs.html`, `_headers` | the console, the API reference, and the security policy of both |
 * | `llms.txt` | the objects on one page |
 * | `console/` | scripts, style and icon; a panel is loaded when it is opened. `viewer.html` is the page of the `console` command |
 */
import { execFile } from "node:child_process";
import { cp, mkdir, readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";

const SOURCE = join("functions", "console");
const TARGET = "es2022";

/** The largest part by far, and the same for a stack and a deployment. */
export const SWAGGER_UI = join("console", "swagger-ui");

/** Tells `build.ts` that `wrangler dev` runs over a stack, and where that has its fault endpoint. */
export const FAULTS_VARIABLE = "CONSOLE_FAULTS_URL";

/** Tells `build.ts` that wrangler only bundles the Worker: the pages of a running `wrangler dev` must stay as they are. */
export const WORKER_ONLY_VARIABLE = "CONSOLE_WORKER_ONLY";

export interface ConsoleFiles {
  /** The folder to make. What was in it is removed. */
  readonly dir: string;
  /** Whether the pages can break stores (`LOCAL_STACK` in the code). */
  readonly isLocal: boolean;
}

/** Builds from the sources in `root`. */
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
  await addPolicy(dir, null);
}

/** Tells pages that were built for a local stack where its fault endpoint is, and allows them to call it. */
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
