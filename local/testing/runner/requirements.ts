/**
 * @module
 * What some tests need from the machine. A test declares a requirement as its tag, and is skipped if it is not met.
 */
import { existsSync } from "node:fs";
import { findProgram } from "../../stack/dependencies/programs.ts";

/** Preferred, because it takes less CPU time than the full browser. */
const HEADLESS_SHELL = "/usr/bin/chromium-headless-shell";

export const CHROMIUM: string =
  process.env["CHROMIUM_PATH"] ||
  (existsSync(HEADLESS_SHELL) ? HEADLESS_SHELL : "/usr/bin/chromium");

export interface Requirement {
  readonly tag: string;
  readonly isMet: boolean;
  /** Why the tests are skipped otherwise. */
  readonly reason: string;
}

export const REQUIREMENTS: readonly Requirement[] = [
  {
    tag: "browser",
    // With `REQUIRE_BROWSER`, which CI sets, the tests run and fail instead.
    isMet: Boolean(process.env["REQUIRE_BROWSER"]) || existsSync(CHROMIUM),
    reason: `Chromium is not at ${CHROMIUM}. Install it, or set CHROMIUM_PATH`,
  },
  { tag: "linux", isMet: process.platform === "linux", reason: "Linux is required" },
  { tag: "git", isMet: findProgram("git") !== null, reason: "Git is not installed" },
  { tag: "ps", isMet: existsSync("/bin/ps"), reason: "ps is not installed" },
  { tag: "apt", isMet: existsSync("/usr/bin/apt-get"), reason: "Debian or Ubuntu is required" },
];
