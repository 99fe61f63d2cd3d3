/**
 * @module
 * The panels in a real browser. In each panel's folder, `test/guarantee.ts` tests the demo's guarantee, and
 * `test/data.ts` tests the data view.
 */

import { existsSync } from "node:fs";
import { join } from "node:path";
import type { Page } from "playwright-core";
import { describe, it } from "vitest";
import { addressOf } from "../../../local/testing/address-of.ts";
import { type Client, createClient } from "../../../shared/client/index.ts";
import { PATTERNS, type PatternId } from "../../../shared/patterns.ts";
import { useConsole, violations } from "./in-browser.ts";

const PANELS = join(import.meta.dirname, "..", "panels");

/** Groups of panels that are tested concurrently, because none needs a store that another one breaks. */
const TOGETHER: readonly (readonly PatternId[])[] = [
  ["coordinator-ring", "sharding-replica"],
  ["quorum-consistency", "line-streams"],
  ["distributed-lock", "session-store"],
  ["rate-limiting", "leaderboard"],
  ["cache-aside"],
  // This demo kills the Worker.
  ["bloom-sstable"],
];

interface PromiseModule {
  /** Presses the main button of an open panel, and waits for its claim to appear. */
  readonly checkGuarantee: (page: Page) => Promise<void>;
}

interface DataModule {
  /** Stores the data that must exist when the data view opens. */
  readonly prepare?: (kv: Client) => Promise<void>;
  /** Exercises the data view. */
  readonly useData: (page: Page, kv: Client) => Promise<void>;
}

/** Null if the panel has no data test, in which case only the page itself is checked. */
async function dataModuleOf(id: PatternId): Promise<DataModule | null> {
  const path = join(PANELS, id, "test", "data.ts");
  return existsSync(path) ? await import(path) : null;
}

describe("the console", { tags: "browser" }, () => {
  const { started, open } = useConsole();

  it("has a test for each panel", ({ expect }) => {
    const ids = PATTERNS.map(({ id }) => id);
    expect(TOGETHER.flat().toSorted()).toEqual(ids.toSorted());
  });

  for (const ids of TOGETHER) {
    describe("a panel", () => {
      it.concurrent.for(PATTERNS.filter(({ id }) => ids.includes(id)))(
        "$title: the main button demonstrates the guarantee, and the data view and the lesson work",
        async ({ id, title }, { expect }) => {
          const page = await open(id, ids.indexOf(id));
          const errors: string[] = [];
          page.on("pageerror", ({ message }) => errors.push(message));
          const { checkGuarantee }: PromiseModule = await import(
            join(PANELS, id, "test", "guarantee.ts")
          );
          await checkGuarantee(page);
          expect(await page.evaluate("document.activeElement.tagName")).toBe("BUTTON");
          expect(await violations(page)).toEqual([]);
          const data = await dataModuleOf(id);
          await data?.prepare?.(createClient(addressOf(started.stack)));
          await page.getByRole("link", { name: "Data", exact: true }).click();
          await page.getByRole("heading", { level: 2 }).first().waitFor();
          await data?.useData(page, createClient(addressOf(started.stack)));
          expect(await violations(page)).toEqual([]);
          await page.getByRole("link", { name: "How it works" }).click();
          await page.getByText(`open "${title}" in the console`).waitFor();
          expect(errors).toEqual([]);
          await page.close();
        },
      );
    });
  }
});
