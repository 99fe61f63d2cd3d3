import { exports } from "cloudflare:workers";
import { describe, inject, it } from "vitest";
import { TIES } from "../board-config.ts";

/** Sorted by UTF-8 bytes. Some contain characters that are special in a path, a record or a sorted set. */
const MEMBERS = [
  " ",
  "%2F",
  "0000000000000001:ann",
  "100%",
  "a b",
  "a/b?c#d",
  "all;5 1 all;",
  "ann+shop@example.com",
  "auth0|62c1e0f5a3",
  "e\u0301",
  "é",
  "é".repeat(128),
  "\uffee",
  "🚗",
];

const HEADERS = {
  Authorization: `Bearer ${inject("apiKey")}`,
  "Content-Type": "application/json",
};

async function call(method: string, path: string, body?: unknown) {
  const reply = await exports.default.fetch(`http://worker/leaderboard/boards/${path}`, {
    method,
    headers: HEADERS,
    ...(body === undefined ? {} : { body: JSON.stringify(body) }),
  });
  const text = await reply.text();
  return { status: reply.status, body: text === "" ? null : JSON.parse(text) };
}

describe("members with ids from other systems", () => {
  for (const tie of TIES) {
    it(`are ranked, read and removed like any other, with tie ${tie}`, async ({ expect }) => {
      const board = `foreign-${tie}-${Date.now()}`;
      await call("PUT", board, { order: "desc", mode: "set", tie, windows: ["daily"] });
      const scores = MEMBERS.map((member) => ({ member, score: 7, metadata: { member } }));
      expect((await call("POST", `${board}/scores/batch`, { scores })).status).toBe(200);
      const members = tie === "latest" ? MEMBERS.toReversed() : MEMBERS;
      const entries = members.map((member, i) => ({
        rank: i + 1,
        member,
        score: 7,
        metadata: { member },
      }));

      const read: unknown[] = [];
      for (let cursor = ""; read.length < MEMBERS.length;) {
        const page = await call("GET", `${board}/top?limit=1&window=daily${cursor}`);
        read.push(...page.body.entries);
        cursor = `&cursor=${page.body.cursor}`;
      }
      expect(read).toEqual(entries);
      const ranks = await call("POST", `${board}/members/ranks`, { members });
      expect(ranks.body.entries).toEqual(
        entries.map(({ member, rank, score }) => ({ member, rank, score })),
      );
      for (const [i, member] of members.entries()) {
        const path = `${board}/members/${encodeURIComponent(member)}`;
        expect((await call("GET", path)).body, member).toMatchObject({ rank: i + 1, member });
        const around = await call("GET", `${path}/around?radius=0`);
        expect(around.body.entries, member).toEqual([entries[i]]);
      }
      for (const [i, member] of members.entries()) {
        const path = `${board}/members/${encodeURIComponent(member)}`;
        expect((await call("DELETE", path)).status, member).toBe(204);
        const { total } = (await call("GET", `${board}/top`)).body;
        expect(total, member).toBe(MEMBERS.length - i - 1);
      }
    });
  }

  it("are distinguished under the same idempotency key", async ({ expect }) => {
    const board = `foreign-key-${Date.now()}`;
    await call("PUT", board, { order: "desc", mode: "set", tie: "member" });
    const submit = async (member: string) => {
      const reply = await exports.default.fetch(
        `http://worker/leaderboard/boards/${board}/scores`,
        {
          method: "POST",
          headers: { ...HEADERS, "Idempotency-Key": "k" },
          body: JSON.stringify({ member, score: 1 }),
        },
      );
      return [reply.status, reply.headers.get("Idempotency-Replayed")];
    };
    expect(await submit("ann shop")).toEqual([200, null]);
    expect(await submit("ann shop")).toEqual([200, "true"]);
    expect(await submit("ann%20shop")).toEqual([422, null]);
  });

  it("keep all their digits in metadata", async ({ expect }) => {
    const board = `foreign-metadata-${Date.now()}`;
    await call("PUT", board, { order: "desc", mode: "set", tie: "member" });
    const url = `http://worker/leaderboard/boards/${board}`;
    const body = '{"member":"ann","score":1,"metadata":{"steamId":76561198012345679}}';
    const init = { method: "POST", headers: { ...HEADERS, "Idempotency-Key": "k" }, body };
    expect((await exports.default.fetch(`${url}/scores`, init)).status).toBe(200);
    const again = await exports.default.fetch(`${url}/scores`, init);
    expect(again.headers.get("Idempotency-Replayed")).toBe("true");
    const top = await exports.default.fetch(`${url}/top`, { headers: HEADERS });
    expect(await top.text()).toContain('"metadata":{"steamId":76561198012345679}');
  });
});
