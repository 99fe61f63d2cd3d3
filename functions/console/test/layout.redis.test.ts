/** @module The data views with long names and values, in a real browser. */

import type { Page } from "playwright-core";
import { afterAll, beforeAll, describe, it } from "vitest";
import { type RunningConsole, startConsole } from "../../../local/cli/console/server.ts";
import { addressOf } from "../../../local/testing/address-of.ts";
import { createClient } from "../../../shared/client/index.ts";
import { useConsole, WAIT_MS } from "./in-browser.ts";
import { LAPTOP, LONG_VIEWS, layoutFaults, PHONE, showView, storeLongData } from "./long-data.ts";

describe("long names and values", { tags: "browser" }, () => {
  const { started, newPage, open } = useConsole();
  let viewer: RunningConsole;
  let page: Page;

  beforeAll(async () => {
    await storeLongData(createClient(addressOf(started.stack)));
    const { url, key } = started.stack;
    viewer = await startConsole({ url, key });
    page = await newPage();
    page.setDefaultTimeout(WAIT_MS);
    await page.goto(viewer.link);
    await page.getByRole("region", { name: "Topics" }).waitFor();
  });
  afterAll(() => viewer?.close());

  it.for(Object.entries(LONG_VIEWS))(
    "fit a laptop and a phone: %s",
    async ([, view], { expect }) => {
      await showView(page, view);
      for (const size of [LAPTOP, PHONE]) {
        await page.setViewportSize(size);
        expect.soft(await layoutFaults(page), `at ${size.width} px`).toEqual([]);
      }
    },
  );

  it("fit a dialog on a phone", async ({ expect }) => {
    await page.setViewportSize(PHONE);
    await showView(page, LONG_VIEWS["dead-letters"]);
    await page.getByRole("button", { name: /^Delete orders/ }).click();
    await page.getByRole("dialog").waitFor();
    expect(await layoutFaults(page)).toEqual([]);
    await page.keyboard.press("Escape");
  });

  it("get the full width while no entry is open", async ({ expect }) => {
    const shown = await open("sharding-replica/data");
    await shown.setViewportSize(LAPTOP);
    const list = await shown.getByRole("region", { name: "Keys" }).boundingBox();
    expect(list?.width).toBeGreaterThan(LAPTOP.width * 0.9);
  });

  it("leave most of a laptop's width to dead letters, in both consoles", async ({ expect }) => {
    for (const shown of [page, await open()]) {
      await shown.setViewportSize(LAPTOP);
      await showView(shown, LONG_VIEWS["dead-letters"]);
      const table = await shown.getByRole("region", { name: "Dead letters" }).boundingBox();
      expect(table?.width).toBeGreaterThan(LAPTOP.width * 0.7);
      expect(await layoutFaults(shown)).toEqual([]);
    }
  });
});
