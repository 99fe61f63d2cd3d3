/**
 * @module
 * Serves the latest lab report, which the console shows in a frame. It needs no key, because a frame cannot send one,
 * and other origins can neither frame nor read it.
 */
import { readdir, readFile, stat } from "node:fs/promises";
import type { IncomingMessage, ServerResponse } from "node:http";
import { join } from "node:path";
import { isOrigin, isOriginAllowed, LOCALHOST } from "../../../../shared/config/origins.ts";
import { commandText, ROOT } from "../../../command-support/install-location.ts";

/** The console URL that the links in a report point to. */
export const DEFAULT_CONSOLE_URL = "http://127.0.0.1:8787";

const EXAMPLE = "loadtest/results/example/report.html";
/** The files that the package must include for this module. */
export const REPORT_FILES = [EXAMPLE];

/** A link to a pattern's Markdown page, which a browser would show as source. */
const README_LINK = /href="[^"]*\/([a-z-]+)\/README\.md"/g;

/** `LOCALHOST` in Content Security Policy syntax. */
const LOCALHOST_CSP_SOURCES = "http://localhost:* http://127.0.0.1:*";

export interface ReportPage {
  /** The folder with one subfolder per lab run. */
  readonly resultsDir: string;
  /** The origins that may frame the report. */
  readonly origins: readonly string[];
}

export const isReportRequest = ({ method, url }: IncomingMessage): boolean =>
  method === "GET" && url === "/report";

export async function sendReport(
  { headers: { referer = "" } }: IncomingMessage,
  response: ServerResponse,
  { resultsDir, origins }: ReportPage,
): Promise<void> {
  const report = await latestReport(resultsDir);
  // The console that frames the report may be on any port, so the links are rewritten to match.
  const origin = referer.replace(/\/$/, "");
  const isConsole =
    isOrigin(origin) && isOriginAllowed(origins, { origin, url: DEFAULT_CONSOLE_URL });
  const ancestors = origins.map((one) => (one === LOCALHOST ? LOCALHOST_CSP_SOURCES : one));
  response.writeHead(200, {
    "content-type": "text/html; charset=utf-8",
    "content-security-policy": `default-src 'none'; style-src 'unsafe-inline'; img-src data:; frame-ancestors ${ancestors.join(" ")}`,
    "cache-control": "no-store",
  });
  const consoleUrl = isConsole ? origin : DEFAULT_CONSOLE_URL;
  response.end(
    report
      .replaceAll(`${DEFAULT_CONSOLE_URL}/#`, `${consoleUrl}/#`)
      .replace(README_LINK, (_, id) => `href="${consoleUrl}/console/lessons/${id}"`),
  );
}

/** Returns the latest report, or the example, labelled as such, if the user has not run the lab yet. */
export async function latestReport(resultsDir: string): Promise<string> {
  const runs = await readdir(resultsDir).catch(() => []);
  const paths = runs
    .filter((run) => run !== "example")
    .map((run) => join(resultsDir, run, "report.html"));
  const reports = await Promise.all(
    paths.map(async (path) => ({ path, atMs: (await stat(path).catch(() => null))?.mtimeMs ?? 0 })),
  );
  const [latest] = reports.filter(({ atMs }) => atMs > 0).sort((a, b) => b.atMs - a.atMs);
  if (latest !== undefined) return readFile(latest.path, "utf8");
  const label = `<p class="example"><b>This is an example,</b> measured on another machine. <code>${commandText("lab")}</code> measures on yours; its report then replaces this one.</p>`;
  const example = await readFile(join(ROOT, EXAMPLE), "utf8");
  return example.replace("npm run costs", commandText("costs")).replace("<main>", `<main>${label}`);
}
