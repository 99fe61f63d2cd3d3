/** @module What each page of the console costs while it is left open, as a deployment serves it. */
import { setTimeout as sleep } from "node:timers/promises";
import type { Page } from "playwright-core";
import { beforeAll, describe, expect, it, onTestFinished, vi } from "vitest";
import { readStoreCounters } from "../../../loadtest/runner/stack/store-counters.ts";
import { createClient } from "../../../shared/client/index.ts";
import { PATTERNS, type PatternId } from "../../../shared/patterns.ts";
import { type DeployedConsole, deployConsole } from "./deployed.ts";
import { useConsole, violations, WAIT_MS } from "./in-browser.ts";
import { checkLayout, LONG_VIEWS, storeLongData, UNFOLD } from "./long-data.ts";

const IDLE_AFTER_MS = 120_000;
/** The shortest interval at which a healthy page polls. */
const STEP_MS = 5_000;
const HOUR_MS = 3_600_000;
/** Longer than the pauses of every loop. */
const QUIET_MS = 1_000;

interface Cost {
  readonly requests: number;
  readonly commands: number;
}

/** Two readiness checks. The commands leave room for the service's own maintenance. */
const STATUS_BAR: Cost = { requests: 2, commands: 10 };
/** The most that each page adds to that between loading and pausing, with all its sections open. Others add nothing. */
const POLLS: Partial<Record<PatternId | "", Cost>> = {
  "": { requests: 24, commands: 0 },
  "bloom-sstable": { requests: 24, commands: 0 },
  "coordinator-ring": { requests: 48, commands: 300 },
  "quorum-consistency": { requests: 12, commands: 432 },
  "sharding-replica": { requests: 16, commands: 1_600 },
};

describe("an open page of a deployment's console", { tags: "browser" }, () => {
  const { dataDir, started, newProfile } = useConsole();
  let deployed: DeployedConsole;

  beforeAll(async () => {
    deployed = await deployConsole(dataDir, {});
    await storeLongData(
      createClient({ url: deployed.url, key: started.stack.key, deadlineMs: 30_000 }),
    );
    return () => deployed.stop();
  });

  async function commandsSoFar(): Promise<number> {
    const stores = await vi.waitUntil(() => readStoreCounters(started.stack), WAIT_MS);
    return stores.reduce((sum, { commands }) => sum + (commands ?? 0), 0);
  }

  /** Opens a page whose clock the test can advance. */
  async function open(place: string) {
    const profile = await newProfile();
    onTestFinished(() => profile.close());
    profile.setDefaultTimeout(WAIT_MS);
    await profile.clock.install();
    const page = await profile.newPage();
    const origins = new Set<string>();
    let [requests, responses] = [0, 0];
    page.on("request", (request) => {
      requests += 1;
      origins.add(new URL(request.url()).origin);
    });
    page.on("requestfinished", () => (responses += 1)).on("requestfailed", () => (responses += 1));
    await page.goto(`${deployed.url}/#key=${started.stack.key}`);
    await page.goto(`${deployed.url}/#/${place}`);
    const settle = () =>
      vi.waitUntil(() => requests === responses, { timeout: WAIT_MS, interval: 10 });
    const measure = async (work: () => Promise<unknown>): Promise<Cost> => {
      await settle();
      const before = { requests, commands: await commandsSoFar() };
      await work();
      await settle();
      return {
        requests: requests - before.requests,
        commands: (await commandsSoFar()) - before.commands,
      };
    };
    return { page, origins, settle, measure };
  }

  const passAnHour = (page: Page) => page.clock.fastForward(HOUR_MS).then(() => sleep(QUIET_MS));

  it.for(
    ["", ...Object.values(LONG_VIEWS).map(({ place }) => place)].map((place) => ({
      place,
      id: place.split("/")[0] as PatternId | "",
    })),
  )("polls for two minutes at most: /$id", async ({ place, id }) => {
    const { page, origins, settle, measure } = await open(place);
    await page
      .locator(place === "" ? ".picture svg" : ".opened")
      .last()
      .waitFor();
    await vi.waitUntil(() => page.evaluate(UNFOLD), WAIT_MS);
    const { requests, commands } = await measure(async () => {
      for (let ms = 0; ms < IDLE_AFTER_MS; ms += STEP_MS)
        await page.clock.fastForward(STEP_MS).then(settle);
      for (let hours = 0; hours < 2; hours += 1) await passAnHour(page);
    });
    const polls = POLLS[id] ?? { requests: 0, commands: 0 };
    expect.soft(requests, "requests").toBeLessThanOrEqual(STATUS_BAR.requests + polls.requests);
    expect.soft(commands, "commands").toBeLessThanOrEqual(STATUS_BAR.commands + polls.commands);
    await page.getByText("to save requests").waitFor();
    expect((await measure(() => passAnHour(page))).requests).toBe(0);
    expect([...origins]).toEqual([deployed.url]);
  });

  it("says that it has paused, and updates when the user returns", async () => {
    const { page } = await open("sharding-replica/data");
    await page.getByText("Shards", { exact: true }).click();
    await page.getByText("shard-1").first().waitFor();
    await passAnHour(page);
    await passAnHour(page);
    const notice = page.getByText("to save requests");
    await notice.waitFor();
    expect(await violations(page)).toEqual([]);
    await checkLayout(page, "state-paused");
    await Promise.all([page.waitForRequest(/\/shards$/), page.keyboard.press("Shift")]);
    await notice.waitFor({ state: "detached" });
  });

  // These come last, because the stores clean up after a demo in the background.
  it.for(PATTERNS)(
    "stops the demo, which has no button that breaks a store: $title",
    async ({ id }) => {
      const { page, origins, measure } = await open(`${id}/demo`);
      await page.getByRole("button", { name: "Start the demo" }).click();
      await page.waitForResponse(
        (response) => response.request().method() !== "GET" && response.ok(),
      );
      await page.locator(".scene").waitFor();
      expect(
        await page
          .getByRole("button", { name: /Redis|Postgres|node|database|the Worker|lag/ })
          .allTextContents(),
      ).toEqual([]);
      await passAnHour(page);
      // Each loop finishes its current round first.
      await expect
        .poll(() => measure(() => passAnHour(page)), { timeout: WAIT_MS })
        .toEqual({ requests: 0, commands: 0 });
      await page.getByText("to save requests").waitFor();
      expect([...origins]).toEqual([deployed.url]);
    },
  );
});
