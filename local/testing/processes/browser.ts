/**
 * @module
 * Launches the system's Chromium in headless mode for tests.
 */
import { type Browser, chromium } from "playwright-core";
import { CHROMIUM } from "../runner/requirements.ts";

const DISABLED = [
  // Even when headless, Chromium renders the address bar's suggestions, at a second of CPU time per page.
  "WebUIOmniboxPopup",
  "WebUIOmniboxAimPopup",
  // A spare renderer process would rarely be used.
  "SpareRendererForSitePerProcess",
  // This list replaces Playwright's default list, which contains these features.
  "DestroyProfileOnBrowserClose",
  "MediaRouter",
  "NetworkTimeServiceQuerying",
  "OptimizationHints",
  "PaintHolding",
  "PreconnectToSearch",
];

/** Launches a browser that can reach only localhost. */
export function launchBrowser(): Promise<Browser> {
  return chromium.launch({
    executablePath: CHROMIUM,
    args: [
      "--no-sandbox",
      "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1, EXCLUDE localhost",
      // Render without an emulated GPU, and save two helper processes.
      "--disable-gpu",
      "--disable-software-rasterizer",
      "--in-process-gpu",
      "--enable-features=NetworkServiceInProcess2",
      `--disable-features=${DISABLED.join(",")}`,
    ],
  });
}
