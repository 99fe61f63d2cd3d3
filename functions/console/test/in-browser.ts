/** @module The console of a whole local stack in a real browser, for the tests of one file. */
import { once } from "node:events";
import { readFileSync } from "node:fs";
import type { Browser, BrowserContext, Page } from "playwright-core";
import { afterAll, beforeAll, onTestFinished } from "vitest";
import type { RunningConsole } from "../../../local/cli/console/server.ts";
import { launchBrowser } from "../../../local/testing/processes/browser.ts";
import {
  freeBases,
  type StartedStack,
  startStack,
} from "../../../local/testing/processes/started-stack.ts";
import { useTempDir } from "../../../local/testing/temp-dir.ts";

/** This only detects a hang. On a busy machine, a demo that redraws after each request can take over half a minute. */
export const WAIT_MS = 90_000;

const AXE = readFileSync(new URL(import.meta.resolve("axe-core/axe.min.js")), "utf8");
/** Report only violations, because describing the passes would take most of the time. */
const AXE_RUN = 'axe.run({ resultTypes: ["violations"] }).then(({ violations }) => violations)';

export function useConsole() {
  const dataDir = useTempDir();
  let started: StartedStack;
  let browser: Browser;
  /**
   * Each browser context caches files and compiled code across pages. There are two, because each has only six
   * connections per host.
   */
  let profiles: readonly [BrowserContext, BrowserContext];

  /** Disable the drawings' animations, which would use much of the CPU. */
  const newProfile = () => browser.newContext({ reducedMotion: "reduce" });

  beforeAll(async () => {
    [started, browser] = await Promise.all([
      startStack({ bases: await freeBases(), dataDir }),
      launchBrowser(),
    ]);
    profiles = [await newProfile(), await newProfile()];
  });
  afterAll(async () => {
    // Either can be undefined if the start-up failed.
    await browser?.close();
    started?.process.kill("SIGINT");
    if (started?.process.exitCode === null) await once(started.process, "exit");
  });

  const newPage = (profile = 0) => profiles[profile === 0 ? 0 : 1].newPage();

  const open = async (place = "", profile = 0) => {
    const page = await newPage(profile);
    page.setDefaultTimeout(WAIT_MS);
    const { url, key } = started.stack;
    await page.goto(`${url}/#key=${key}`);
    if (place !== "") await page.goto(`${url}/#/${place}`);
    return page;
  };

  /** Shows a place in the console that `startConsole` serves, until the test ends. */
  const showIn = async ({ link }: RunningConsole, place: string) => {
    const page = await newPage();
    onTestFinished(() => page.close());
    page.setDefaultTimeout(WAIT_MS);
    await page.goto(link);
    await page.getByRole("region", { name: "Topics" }).waitFor();
    await page.evaluate(`location.hash = "#/${place}"`);
    return page;
  };

  const running = {
    get stack() {
      return started.stack;
    },
    output: () => started.output(),
  };
  return { dataDir, started: running, newProfile, newPage, open, showIn };
}

/** Lists the accessibility violations for users of a keyboard or a screen reader. */
export async function violations(page: Page): Promise<readonly string[]> {
  if (!(await page.evaluate("'axe' in window"))) await page.evaluate(AXE);
  const found: { readonly id: string; readonly nodes: readonly { readonly html: string }[] }[] =
    await page.evaluate(AXE_RUN);
  return found.map(({ id, nodes }) => `${id}: ${nodes[0]?.html}`);
}
