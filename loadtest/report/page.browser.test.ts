import { join } from "node:path";
import { pathToFileURL } from "node:url";
import axe from "axe-core";
import type { Browser } from "playwright-core";
import { afterAll, beforeAll, describe, it } from "vitest";
import { ROOT } from "../../local/command-support/install-location.ts";
import { launchBrowser } from "../../local/testing/processes/browser.ts";
import { syntheticRun } from "../test/synthetic-run.ts";
import { buildReport } from "./page.ts";

/** Skip the details of passing checks, which would take most of the time. */
const VIOLATIONS =
  'axe.run({ resultTypes: ["violations"] }).then(({ violations }) => violations.map(({ help }) => help))';

describe("the report in a browser", { tags: "browser" }, () => {
  const { html } = buildReport(syntheticRun(), null);
  let browser: Browser;
  beforeAll(async () => {
    browser = await launchBrowser();
  });
  afterAll(() => browser?.close());

  it.for([360, 768, 1280])(
    "is never wider than a screen of %i pixels",
    async (width, { expect }) => {
      const page = await browser.newPage({ viewport: { width, height: 800 } });
      await page.setContent(html.replaceAll("<details>", "<details open>"));
      expect(await page.evaluate("document.documentElement.scrollWidth")).toBe(width);
      await page.close();
    },
  );

  it("links advice to its evidence, under the name that the chart uses", async ({ expect }) => {
    const page = await browser.newPage();
    await page.goto(pathToFileURL(join(ROOT, "loadtest/results/example/report.html")).href);
    expect(await page.locator("#first").textContent()).toContain("Hot key, 16 callers: updates/s");
    const row = page.getByRole("row", { name: /^bloom-sstable \(increment\)/ });
    expect(await row.first().isVisible()).toBe(false);
    await page.getByRole("link", { name: "Hot key, 16 callers" }).click();
    await row.first().waitFor();
    await page.close();
  });

  it.for(["light", "dark"] as const)(
    "is accessible in %s colours",
    async (colorScheme, { expect }) => {
      const page = await browser.newPage({ colorScheme });
      await page.setContent(html);
      await page.evaluate(axe.source);
      expect(await page.evaluate(VIOLATIONS)).toEqual([]);
      await page.close();
    },
  );
});
