/** @module The console of a whole local stack in a real browser, for the tests of one file. */
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Browser, BrowserContext, Page } from "playwright-core";
import { afterAll, beforeAll } from "vitest";
import { launchBrowser } from "../../../local/testing/browser.ts";
import { prepareDataDir } from "../../../local/testing/prepared-data.ts";
import { freeBases, type StartedStack, startStack } from "../../../local/testing/started-stack.ts";

export const WAIT_MS = 30_000;

const AXE = readFileSync(new URL(import.meta.resolve("axe-core/axe.min.js")), "utf8");
/** What is right is not described: that would take most of the time. */
const AXE_RUN = 'axe.run({ resultTypes: ["violations"] }).then(({ violations }) => violations)';

export function useConsole() {
  const dataDir = mkdtempSync(join(tmpdir(), "console-"));
  let started: StartedStack;
  let browser: Browser;
  /** Each keeps its files and their compiled code from page to page. Two, because one has only six connections to a host. */
  let profiles: readonly [BrowserContext, BrowserContext];

  /** Parts of drawings jump to their places: to move them would take much of the CPU time. */
  const newProfile = () => browser.newContext({ reducedMotion: "reduce" });

  beforeAll(async () => {
    await prepareDataDir(dataDir);
    [started, browser] = await Promise.all([
      startStack({ bases: await freeBases(), dataDir }),
      launchBrowser(),
    ]);
    profiles = [await newProfile(), await newProfile()];
  });
  afterAll(async () => {
    // Either is missing if the start has failed.
    await browser?.close();
    started?.process.kill("SIGINT");
    if (started?.process.exitCode === null) await once(started.process, "exit");
    rmSync(dataDir, { recursive: true, force: true });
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

  const running = {
    get stack() {
      return started.stack;
    },
    output: () => started.output(),
  };
  return { dataDir, started: running, newProfile, newPage, open };
}

/** What is wrong for people who use a keyboard or a screen reader. */
export async function violations(page: Page): Promise<readonly string[]> {
  if (!(await page.evaluate("'axe' in window"))) await page.evaluate(AXE);
  const found: { readonly id: string; readonly nodes: readonly { readonly html: string }[] }[] =
    await page.evaluate(AXE_RUN);
  return found.map(({ id, nodes }) => `${id}: ${nodes[0]?.html}`);
}
