/** @module The browser of the tests: the system's Chromium, without a window. */
import { existsSync } from "node:fs";
import { type Browser, chromium } from "playwright-core";

const CHROMIUM = process.env["CHROMIUM_PATH"] || "/usr/bin/chromium";

/** Without Chromium, the browser tests are skipped. With `REQUIRE_BROWSER`, which CI sets, they run and fail instead. */
export const RUNS_BROWSER_TESTS = Boolean(process.env["REQUIRE_BROWSER"]) || existsSync(CHROMIUM);

const DISABLED = [
  // Chromium draws the suggestions of an address bar that nobody sees: a second of CPU time for each page.
  "WebUIOmniboxPopup",
  "WebUIOmniboxAimPopup",
  // It would start a process for a next page that seldom comes.
  "SpareRendererForSitePerProcess",
  // This list replaces that of Playwright, which has these.
  "DestroyProfileOnBrowserClose",
  "MediaRouter",
  "NetworkTimeServiceQuerying",
  "OptimizationHints",
  "PaintHolding",
  "PreconnectToSearch",
];

/** It reaches this machine only. */
export function launchBrowser(): Promise<Browser> {
  return chromium.launch({
    executablePath: CHROMIUM,
    args: [
      "--no-sandbox",
      "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1, EXCLUDE localhost",
      // Pictures are drawn without an emulated graphics card, and two processes fewer pass messages.
      "--disable-gpu",
      "--disable-software-rasterizer",
      "--in-process-gpu",
      "--enable-features=NetworkServiceInProcess2",
      `--disable-features=${DISABLED.join(",")}`,
    ],
  });
}
