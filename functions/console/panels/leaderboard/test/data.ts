import type { Page } from "playwright-core";
import type { Client } from "../../../../../shared/client/index.ts";
import { choose, command, dismissErrorDialog, press, search } from "../../../test/data-steps.ts";
import { unwrap } from "../../../view/unwrap.ts";

export async function prepare(kv: Client): Promise<void> {
  const path = { board: "arena" };
  const board = { order: "desc", mode: "best", tie: "earliest", windows: ["daily"] } as const;
  await unwrap(kv.request("PUT /leaderboard/boards/{board}", { path, body: board }));
  const members = ["ann", "bob", "cid", ...Array.from({ length: 97 }, (_, index) => `p${index}`)];
  const submit = (scores: { member: string; score: number }[]) =>
    unwrap(kv.request("POST /leaderboard/boards/{board}/scores/batch", { path, body: { scores } }));
  await submit(members.map((member, index) => ({ member, score: 130 - index })));
  await submit([{ member: "pz", score: 0 }]);
}

export async function useData(page: Page): Promise<void> {
  await choose(page, "Boards", "arena");
  await page.getByRole("link", { name: "Today" }).click();
  await page.getByText(/This ranking ends in [\d.]+ (hour|minute|second)s?: /).waitFor();

  await search(page, "Members", "p");
  await page.getByText("97 in the first 100 begin with “p”. There may be more.").waitFor();
  await press(page, "Load more");
  await page.getByText("98 begin with “p”.").waitFor();

  await page.getByText("Rank friends").press("Enter");
  await page.getByLabel("Members, separated by commas").fill("cid, dan, bob");
  await page.keyboard.press("Enter");
  const friends = page.getByRole("region", { name: "Friends only" });
  await friends.getByRole("row", { name: "1 bob 129" }).waitFor();
  await friends.getByRole("row", { name: "2 cid 128" }).waitFor();
  await page.getByText("No score on this board: dan.").waitFor();

  await choose(page, "Members", "bob");
  await command(page, "Change the metadata", { Metadata: "red" });
  await dismissErrorDialog(page, "This is not valid JSON.");
  await command(page, "Change the metadata", { Metadata: '{"nickname":"Bob"}' });
  // Among the friends and the neighbours.
  await page.getByRole("row", { name: 'bob 129 {"nickname":"Bob"}' }).nth(1).waitFor();
}
