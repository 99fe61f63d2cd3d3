import { expect, it, vi } from "vitest";
import { spyOnLog } from "../../../local/testing/spy-on-log.ts";
import { buildClient } from "../client.ts";
import type { Fetch } from "../platform/abortable.ts";
import { paginate } from "./pages.ts";

/** A listing whose only entry is on the page `foundOn`. Each page takes a second. */
function sparseListing(foundOn: number, deadlineMs?: number) {
  let nowMs = 0;
  const readPage = vi.fn(async (cursor: string | undefined, _deadlineMs: number | undefined) => {
    const index = Number(cursor ?? 0);
    nowMs += 1_000;
    return {
      names: index === foundOn ? ["found"] : [],
      cursor: index < 20 ? `${index + 1}` : null,
    };
  });
  const timing = { clock: () => nowMs, deadlineMs: 10_000 };
  const pages = paginate(timing, { deadlineMs }, readPage, (page) => page.names);
  return { pages, readPage, deadlines: () => readPage.mock.calls.map(([, ms]) => ms) };
}

it("skips empty pages within one deadline", async () => {
  const { pages, deadlines } = sparseListing(2);
  expect(await pages).toEqual({ names: ["found"], cursor: "3" });
  expect(deadlines()).toEqual([undefined, 9_000, 8_000]);
  expect(await sparseListing(99, 60_000).pages).toEqual({ names: [], cursor: null });
});

it("returns an empty page with its cursor after half of the deadline, and warns", async () => {
  const warn = spyOnLog("warn");
  expect(await sparseListing(20, 4_000).pages).toEqual({ names: [], cursor: "3" });
  expect(warn).toHaveBeenCalledExactlyOnceWith(expect.stringContaining("an empty page"));
});

it("spends no subrequests on empty pages in a Worker", async () => {
  vi.stubGlobal("WebSocketPair", {});
  const { pages } = sparseListing(2);
  vi.unstubAllGlobals();
  expect(await pages).toEqual({ names: [], cursor: "1" });
});

it("does not pass off a failure as an empty page", async () => {
  const { pages, readPage } = sparseListing(2);
  readPage.mockRejectedValue(new Error("Unavailable"));
  await expect(pages).rejects.toThrow("Unavailable");
});

it("gives each page of an iteration the full deadline", async () => {
  const { pages, deadlines } = sparseListing(20, 4_000);
  const names: string[] = [];
  for await (const name of pages) names.push(name);
  expect([names, deadlines()]).toEqual([["found"], Array(21).fill(4_000)]);
});

type Client = ReturnType<typeof buildClient>;
const POLICY = { name: "api", algorithm: "gcra", limit: 1, windowMs: 1_000 } as const;
const LISTINGS: Record<string, (kv: Client) => Promise<{ cursor: string | null }>> = {
  stores: (kv) => kv.stores(),
  topics: (kv) => kv.topics(),
  leaderboards: (kv) => kv.leaderboards(),
  sessionUsers: (kv) => kv.sessionUsers(),
  "store.list": (kv) => kv.store("a").list(),
  "ring.list": (kv) => kv.ring.list(),
  top: (kv) => kv.leaderboard("a").top(),
  retained: (kv) => kv.topic("a").retained(),
  delayed: (kv) => kv.topic("a").delayed(),
  waiting: (kv) => kv.topic("a").group("b").waiting(),
  inFlight: (kv) => kv.topic("a").group("b").inFlight(),
  deadLetters: (kv) => kv.topic("a").group("b").deadLetters(),
  "limiter.limited": (kv) => kv.limiter(POLICY).limited(),
  "rateLimit.limited": (kv) => kv.rateLimit("api").limited(),
};
const LIST_FIELDS = "stores topics boards users items entries messages deadLetters keys".split(" ");

it.for(Object.entries(LISTINGS))("%s follows the cursor of an empty page", async ([, list]) => {
  const fetch = vi.fn<Fetch>(async (url, { body }) => {
    const cursor = `${url} ${body}`.includes("second-page") ? null : "second-page";
    return Response.json({ ...Object.fromEntries(LIST_FIELDS.map((name) => [name, []])), cursor });
  });
  const kv = buildClient({ url: "http://127.0.0.1:1", key: "key", fetch, deadlineMs: 60_000 });
  expect([(await list(kv)).cursor, fetch.mock.calls.length]).toEqual([null, 2]);
});
