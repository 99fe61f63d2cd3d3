/** @module A store's timers, and its messages that wait for a full topic, in a real browser. */
import { expect, it } from "vitest";
import { useTestStores } from "../../../local/testing/stores/use-test-stores.ts";
import { useAppConsole } from "./app-console.ts";
import { command, confirm, dismissErrorDialog, press } from "./data-steps.ts";
import { violations } from "./in-browser.ts";

const APP = `
  import { Hono } from "hono";
  import { bloomSstable } from "../../bloom-sstable/index.ts";
  import { consumers } from "../../line-streams/consumers/index.ts";
  import { lineStreams } from "../../line-streams/index.ts";
  import { tooling } from "../../tooling/index.ts";

  export { SstableStore } from "../../../durable-objects/index.ts";
  export const StreamMonitor = consumers({});
  export default new Hono().route("/_kv", tooling({ patterns: [bloomSstable, lineStreams] }));
`;

const stores = useTestStores("redis");
const { client, open } = useAppConsole({
  source: APP,
  redis: stores.redis,
  objects: { SSTABLE_STORE: "SstableStore", STREAM_MONITOR: "StreamMonitor" },
});

it("shows what waits in a store, since when and why", { tags: "browser" }, async () => {
  const kv = client();
  const topic = kv.topic("new orders", { partitions: 1, maxLength: 1 });
  await topic.group("emails", { maxDeliveries: 3 }).deadLetters();
  await topic.send("fills the topic");
  const send = [1, 2].map((payload) => ({ topic: "new orders", payload }));
  await kv.store("shop").set("price", 7);

  const page = await open("reader");
  await page.evaluate('location.hash = "#/bloom-sstable/data/shop"');
  await page.getByRole("link", { name: "price" }).waitFor();
  await kv.store("shop").batch([{ put: { key: "order", value: 1 } }], { send });
  await page.getByRole("link", { name: "shop 2 unsent messages" }).waitFor();
  const table = page.getByRole("region", { name: "Unsent messages" });
  await table.getByText("The topic is full").waitFor();
  expect(await table.getByRole("cell").allInnerTexts()).toEqual([
    "new orders",
    "2",
    expect.stringMatching(/\d:\d\d.* \([\d.]+ (?:ms|seconds?|minutes?)\)$/),
    expect.stringMatching(/^backlog_full: The topic is full/),
  ]);
  expect(await violations(page)).toEqual([]);

  await kv.topic("new orders").destroy();
  await table.waitFor({ state: "detached" });
  await page.getByRole("link", { name: "shop", exact: true }).waitFor();
});

it("shows timers, keeps one in an edit, and sends one now", { tags: "browser" }, async () => {
  const kv = client();
  const [store, topic] = [kv.store("trials"), kv.topic("trial ends")];
  await topic.group("mail", { from: "earliest" }).deadLetters();
  const timer = { topic: "trial ends", at: Date.now() + 3_600_000 };
  await store.set("ann", 1, { timer });
  const page = await open("admin");
  await page.evaluate('location.hash = "#/bloom-sstable/data/trials"');
  await page.getByText("1 timer, the next for ann on").waitFor();
  await page.getByText("The next timer, and").click();
  await page.getByRole("region", { name: "Timers" }).getByRole("link", { name: "ann" }).click();
  await page.getByText("to trial ends, due on").waitFor();
  await command(page, "Edit", { Value: "2" });
  await page.getByText("ann is saved.").waitFor();
  expect(await store.entry("ann")).toMatchObject({ value: 2, timer });

  await page.locator("pre", { hasText: "2" }).waitFor();
  await press(page, "Send the timer now");
  const at = timer.at + 1_000;
  await store.set("ann", 3, { timer: { ...timer, at } });
  await confirm(page);
  await dismissErrorDialog(page, "Someone else has changed or deleted this timer");
  await page.locator("pre", { hasText: "3" }).waitFor();
  for (let sends = 1; sends <= 4; sends++) {
    await command(page, "Send the timer now");
    await page.getByRole("cell", { name: `${sends}`, exact: true }).waitFor();
  }
  await page.getByRole("link", { name: "trials 1 repeating timer" }).waitFor();
  await expect
    .poll(async () => (await topic.retained()).messages.map(({ payload }) => payload))
    .toEqual(Array(4).fill({ store: "trials", key: "ann", at }));
  expect(await violations(page)).toEqual([]);
});
