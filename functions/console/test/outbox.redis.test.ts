/** @module A store whose messages wait for a full topic, in a real browser. */
import { expect, it } from "vitest";
import { useTestStores } from "../../../local/testing/stores/use-test-stores.ts";
import { useAppConsole } from "./app-console.ts";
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
