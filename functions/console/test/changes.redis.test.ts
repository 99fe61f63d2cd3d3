/** @module Changes that must leave an app's data readable, and report what they did, in a real browser. */

import type { Page } from "playwright-core";
import { describe, it, onTestFinished } from "vitest";
import { addressOf } from "../../../local/testing/address-of.ts";
import { createClient } from "../../../shared/client/index.ts";
import { METADATA_CONTENT_TYPE } from "../../../shared/client/patterns/key-value/value-codec.ts";
import { kvNamespace } from "../../adapters/kv-namespace/index.ts";
import storeDriver from "../../adapters/unstorage/index.ts";
import { unwrap } from "../view/unwrap.ts";
import { command, confirm, dismissErrorDialog, press } from "./data-steps.ts";
import { useConsole, violations } from "./in-browser.ts";

const BOARD = "/leaderboard/boards/{board}";
const GROUP = "/line-streams/topics/{topic}/groups/{group}";

describe("the console", { tags: "browser" }, () => {
  const { started, open } = useConsole();
  const client = () => createClient({ ...addressOf(started.stack), deadlineMs: 30_000 });

  async function show(place: string): Promise<Page> {
    const page = await open(place);
    onTestFinished(() => page.close());
    return page;
  }

  describe("edits what an adapter has stored", () => {
    const links = () => kvNamespace(client().store("links"));
    const showKey = (key: string) => show(`bloom-sstable/data/links/${key}`);
    const save = async (page: Page, fields: Readonly<Record<string, string>>) => {
      await command(page, "Edit", fields);
      await page.getByText(" is saved.").waitFor();
    };

    it.for(["", "two\nlines", '{"a":1}'])(
      "the metadata beside the value %j",
      async (value, { expect }) => {
        await links().put("docs", value, { metadata: { url: "old" } });
        const page = await showKey("docs");
        await save(page, { Metadata: '{\n  "url": "new"\n}' });
        expect(await links().getWithMetadata("docs")).toMatchObject({
          value,
          metadata: { url: "new" },
        });
        await page.locator("code", { hasText: /^{"url":"new"}$/ }).waitFor();
        await save(page, { Value: "[2]" });
        expect(await links().get("docs", "json")).toEqual([2]);
        expect((await links().list({ prefix: "docs" })).keys).toEqual([
          { name: "docs", metadata: { url: "new" } },
        ]);
      },
    );

    it("but saves nothing that the adapter could not read", async ({ expect }) => {
      await links().put("json", '{"a":1}', { metadata: 1 });
      const page = await showKey("json");
      for (const [field, text, problem] of [
        ["Metadata", "{", "The metadata must be JSON"],
        ["Metadata", JSON.stringify("é".repeat(512)), "at most 1024 bytes"],
        ["Value", '{"a":1,}', "This is not valid JSON."],
      ] as const) {
        await command(page, "Edit", { [field]: text });
        await dismissErrorDialog(page, problem);
      }
      expect(await links().getWithMetadata("json", "json")).toMatchObject({
        value: { a: 1 },
        metadata: 1,
      });

      const driver = storeDriver({ store: client().store("links") });
      await driver.setItem("item", '{"a":1}');
      const item = await showKey("item");
      await command(item, "Edit", { Value: "{a:2}" });
      await dismissErrorDialog(item, "This is not valid JSON.");
      await save(item, { Value: '{"a": 2}' });
      expect(await driver.getItem("item")).toBe('{"a":2}');
    });

    it("and keeps the ending of each line", async ({ expect }) => {
      await links().put("mixed", "a\r\nb\nc\rd");
      await save(await showKey("mixed"), {});
      expect(await links().get("mixed")).toBe("a\r\nb\nc\rd");
      await save(await showKey("mixed"), { Value: "a\nx\nc\nd" });
      expect(await links().get("mixed")).toBe("a\r\nx\nc\rd");
    });

    it("but offers no edit of bytes", async ({ expect }) => {
      await links().put("bytes", Uint8Array.of(0xff, 1), { metadata: { a: 1 } });
      const page = await showKey("bytes");
      await page.getByRole("button", { name: "Delete", exact: true }).waitFor();
      expect(await page.getByRole("button", { name: "Edit" }).count()).toBe(0);
    });

    it("and repairs what the console of 0.8.0 has damaged", async ({ expect }) => {
      const write = client().request("PUT /bloom-sstable/stores/{store}/keys/{key}", {
        path: { store: "links", key: "damaged" },
        headers: { "Content-Type": METADATA_CONTENT_TYPE },
        body: '{\n  "url": "new"\n}',
      });
      await unwrap(write);
      await expect(links().list()).rejects.toThrow('the key "damaged" is damaged');
      const page = await showKey("damaged");
      await page.getByText("The metadata is damaged").waitFor();
      await save(page, {});
      expect(await links().getWithMetadata("damaged")).toMatchObject({
        value: "",
        metadata: { url: "new" },
      });
    });
  });

  it("corrects the score in the ranking on screen, and nothing else", async ({ expect }) => {
    const [kv, path] = [client(), { board: "puzzle", member: "ann" }];
    // Midnight is hours away in this time zone.
    const timeZone = Math.abs(new Date().getUTCHours() - 12) < 6 ? "UTC" : "Pacific/Fiji";
    const windows = ["daily", "weekly", "monthly"] as const;
    const board = kv.leaderboard(path.board, { mode: "best", windows, timeZone });
    await board.submit("ann", 900, { metadata: "Ann" });
    for (const window of windows) {
      const query = { window, period: "previous" } as const;
      const { endsAt } = await unwrap(kv.request(`GET ${BOARD}/top`, { path, query }));
      const body = { window, endsAt, scores: [{ member: "ann", score: 900 }] };
      await unwrap(kv.request(`POST ${BOARD}/restore`, { path, body }));
    }
    const periods = ["current", "previous"] as const;
    const queries = [
      {},
      ...windows.flatMap((window) => periods.map((period) => ({ window, period }))),
    ];
    const labels = [
      "All time",
      "Today",
      "Yesterday",
      "This week",
      "Last week",
      "This month",
      "Last month",
    ];
    const expected = labels.map(() => 900);

    const page = await show("leaderboard/data/puzzle/all-time/ann");
    await command(page, "Set the score", { "New score": "1e20" });
    await dismissErrorDialog(page, "A score must be an integer");
    for (const [index, label] of labels.entries()) {
      await page.locator("dialog").waitFor({ state: "detached" });
      await page.getByRole("link", { name: label }).click();
      await page.getByRole("row", { name: "1 ann 900" }).waitFor();
      await press(page, "Set the score");
      await page
        .getByText(new RegExp(`ranking “${label}”.* other rankings keep their scores`))
        .waitFor();
      await unwrap(
        kv.request(`PATCH ${BOARD}/members/{member}`, { path, body: { metadata: index } }),
      );
      expected[index] = Number.MIN_SAFE_INTEGER + index;
      await page.getByLabel("New score").fill(`${expected[index]}`);
      await page.keyboard.press("Enter");
      await page.getByRole("link", { name: `ann #1 · ${expected[index]} ${index}` }).waitFor();
      await page.getByRole("row", { name: `1 ann ${expected[index]}` }).waitFor();
      for (const [at, query] of queries.entries()) {
        const { entries } = await unwrap(kv.request(`GET ${BOARD}/top`, { path, query }));
        expect(entries).toMatchObject([{ score: expected[at] }]);
      }
    }
  });

  describe("redrives or discards all dead letters", () => {
    /** A group with this many dead letters, and its page. */
    async function failingGroup(topic: string, count: number) {
      const [kv, path] = [client(), { topic, group: "mail" }];
      const send = (length: number) => {
        const body = { messages: Array.from({ length }, (_, payload) => ({ payload })) };
        return unwrap(kv.request("POST /line-streams/topics/{topic}/messages", { path, body }));
      };
      /** Fails all waiting messages permanently, and returns their number. */
      const failAll = async (): Promise<number> => {
        const poll = { consumer: "ann", max: 100, waitMs: 0 };
        const { messages } = await unwrap(kv.request(`POST ${GROUP}/poll`, { path, body: poll }));
        if (messages.length === 0) return 0;
        const body = { receipts: messages.map(({ receipt }) => receipt), permanent: true };
        await unwrap(kv.request(`POST ${GROUP}/nack`, { path, body }));
        return messages.length + (await failAll());
      };
      await unwrap(kv.request(`PUT ${GROUP}`, { path, body: { from: "earliest" } }));
      for (let sent = 0; sent < count; sent += 50) await send(50);
      await failAll();
      const page = await show(`line-streams/data/${topic}/mail`);
      return { send, failAll, page, group: kv.topic(topic).group("mail") };
    }

    it("once each, even if they fail again, and none that died after it asked", async ({
      expect,
    }) => {
      const { send, failAll, page } = await failingGroup("outage", 1_050);
      let redelivered = 0;
      const progress: string[] = [];
      await page.route("**/redrive", async (route) => {
        redelivered += await failAll();
        progress.push(await page.getByText("Keep this tab open.").innerText());
        await route.continue();
      });
      await press(page, "Redrive all");
      await page.getByText("1,050 dead letters of mail will be redelivered.").waitFor();
      await send(11);
      await failAll();
      await confirm(page);
      await page.getByText("Redrove 1,050 of 1,050 dead letters.").waitFor();
      expect(redelivered + (await failAll())).toBe(1_050);
      expect([progress.length, progress.at(-1)]).toEqual([
        11,
        expect.stringContaining("Redriving: 1,000 of 1,050"),
      ]);
      expect(await violations(page)).toEqual([]);
    });

    it("but discards only those that it has counted", async ({ expect }) => {
      const { send, failAll, page, group } = await failingGroup("counted", 50);
      await press(page, "Discard all");
      await page.getByText("50 dead letters of mail will be permanently deleted").waitFor();
      await send(3);
      await failAll();
      await confirm(page);
      await page.getByText("Discarded 50 of 50 dead letters.").waitFor();
      expect((await group.deadLetters()).deadLetters).toHaveLength(3);
    });

    it("or says how many, and why not the others", async () => {
      const { page, group } = await failingGroup("interrupted", 250);
      let requests = 0;
      await page.route("**/redrive", async (route) => {
        requests += 1;
        if (requests === 2) return await route.abort();
        if (requests === 4) await group.discard({ all: true });
        await route.continue();
      });
      await command(page, "Redrive all");
      const reloaded = page.waitForResponse(/dead-letters\?/);
      await dismissErrorDialog(page, "Stopped after redriving 100 of 250 dead letters.");
      await reloaded;
      await page.getByText("150 dead letters").first().waitFor();
      await command(page, "Redrive all");
      await page
        .getByText("Redrove 100 of 150 dead letters. The others were already gone")
        .waitFor();
    });
  });
});
