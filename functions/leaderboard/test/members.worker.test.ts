import { exports } from "cloudflare:workers";
import { describe, inject, it } from "vitest";
import { createHttpCalls } from "./http-calls.ts";

const { call, newBoard, newName } = createHttpCalls(exports.default, inject("apiKey"));

describe("a new nickname", () => {
  it("is shown at once, without a new score", async ({ expect }) => {
    const board = await newBoard({ windows: ["weekly"] });
    const scores = [
      { member: "ann", score: 5, metadata: { name: "Ann" } },
      { member: "bob", score: 9 },
    ];
    await call("POST", `${board}/scores/batch`, { body: { scores } });
    const name = '{"metadata":{"name":"Queen Ann","steamId":76561198012345679}}';
    const renamed = await call("PATCH", `${board}/members/ann`, { body: name });
    expect(renamed.status).toBe(204);
    const { text, body } = await call("GET", `${board}/top?window=weekly`);
    expect(body.entries[1]).toMatchObject({ rank: 2, score: 5, metadata: { name: "Queen Ann" } });
    expect(text).toContain('"steamId":76561198012345679');
  });

  it("is rejected with the exact reason", async ({ expect }) => {
    const board = await newBoard();
    await call("POST", `${board}/scores`, { body: { member: "ann", score: 5 } });
    const refusals: [string, unknown, number, string, string?][] = [
      [`${board}/members/dan`, { metadata: 1 }, 404, "no_such_member"],
      [`${newName()}/members/ann`, { metadata: 1 }, 404, "no_such_board"],
      [`${board}/members/ann`, {}, 400, "bad_body", "body.metadata"],
      [`${board}/members/ann`, { metadata: 1, score: 2 }, 400, "bad_body"],
      [`${board}/members/ann`, '{"metadata":1e999}', 400, "bad_body", "body.metadata"],
      [`${board}/members/ann`, { metadata: "x".repeat(1_023) }, 413, "too_large", "body.metadata"],
      [`${board}/members/a%0Ab`, { metadata: 1 }, 400, "bad_name", "path.member"],
    ];
    for (const [path, body, status, code, at] of refusals) {
      const refused = await call("PATCH", path, { body });
      expect([refused.status, refused.body.code], path).toEqual([status, code]);
      if (status === 404) expect(refused.body.outcome).toBe("not_applied");
      if (at !== undefined) expect(refused.body.errors[0].at).toBe(at);
    }
    expect((await call("GET", `${board}/top`)).body.entries).toEqual([
      { rank: 1, member: "ann", score: 5 },
    ]);
  });
});

describe("a ranking of friends", () => {
  it("ranks only them, and lists those without a score", async ({ expect }) => {
    const board = await newBoard({ rankMode: "competition", windows: ["daily"] });
    const scores = [..."abcdefg"].map((member, i) => ({ member, score: 100 - (i >> 1) }));
    await call("POST", `${board}/scores/batch`, { body: { scores } });
    await call("PATCH", `${board}/members/e`, { body: { metadata: { name: "Eve" } } });
    const rank = (members: readonly string[], query = "") =>
      call("POST", `${board}/rank-among${query}`, { body: { members } });
    const friends = await rank(["zoe", "f", "e", "b", "g", "e", "yan"]);
    expect(friends.body).toEqual({
      entries: [
        { rank: 1, member: "b", score: 100 },
        { rank: 2, member: "e", score: 98, metadata: { name: "Eve" } },
        { rank: 2, member: "f", score: 98 },
        { rank: 4, member: "g", score: 97 },
      ],
      unknown: ["zoe", "yan"],
    });
    const today = await rank(["g", "a"], "?window=daily");
    expect(today.body).toMatchObject({ entries: [{ member: "a" }, { member: "g" }], unknown: [] });
    expect(today.body.endsAt).toBeGreaterThan(Date.now() - 1_000);
    const yesterday = await rank(["a"], "?window=daily&period=previous");
    expect(yesterday.body).toMatchObject({ entries: [], unknown: ["a"] });
  });

  it("is read for 1 to 100 members of a board and window that exist", async ({ expect }) => {
    const board = await newBoard();
    const statusOf = async (members: number, path = `${board}/rank-among`) => {
      const body = { members: Array.from({ length: members }, (_, i) => `m${i}`) };
      const { status, body: output } = await call("POST", path, { body });
      return status === 200 ? 200 : `${status} ${output.code}`;
    };
    expect(await statusOf(100)).toBe(200);
    expect(await statusOf(101)).toBe("400 bad_body");
    expect(await statusOf(0)).toBe("400 bad_body");
    expect(await statusOf(1, `${newName()}/rank-among`)).toBe("404 no_such_board");
    expect(await statusOf(1, `${board}/rank-among?window=daily`)).toBe("422 no_such_window");
  });
});

describe("entries restored from a backup", () => {
  it("are written into one ranking, preserving 17-digit ids in their metadata", async ({
    expect,
  }) => {
    const board = await newBoard({ windows: ["daily"], mode: "increment" });
    const { body } = await call("GET", `${board}/top?window=daily`);
    const restore = (sent: object | string) => call("POST", `${board}/restore`, { body: sent });
    const all = '{"scores":[{"member":"ann","score":5,"metadata":{"id":76561198012345679}}]}';
    expect((await restore(all)).status).toBe(204);
    expect((await restore(all)).status).toBe(204);
    const today = { scores: [{ member: "ann", score: 2 }], window: "daily", endsAt: body.endsAt };
    expect((await restore(today)).status).toBe(204);
    const top = await call("GET", `${board}/top`);
    expect(top.text).toContain('"score":5,"metadata":{"id":76561198012345679}');
    const daily = await call("GET", `${board}/top?window=daily`);
    expect(daily.body.entries).toMatchObject([{ member: "ann", score: 2 }]);
  });

  it.for([
    { order: "desc", tie: "earliest" },
    { order: "asc", tie: "member" },
  ] as const)("replace only the score in ifScore: $order, $tie", async (definition, { expect }) => {
    const board = await newBoard(definition);
    const steps = [
      { ifScore: 0, score: 5, status: 412 },
      { ifScore: null, score: 5, status: 204 },
      // A retry, whose first attempt was applied.
      { ifScore: null, score: 5, status: 204 },
      { ifScore: null, score: 6, status: 412 },
      { ifScore: 5, score: 0, status: 204 },
      { ifScore: 0, score: Number.MAX_SAFE_INTEGER, status: 204 },
      { ifScore: Number.MAX_SAFE_INTEGER, score: 7, status: 204 },
      { ifScore: -7, score: 8, status: 412 },
    ];
    for (const { ifScore, score, status } of steps) {
      const body = { scores: [{ member: "ann", score }], ifScore };
      expect(
        (await call("POST", `${board}/restore`, { body })).status,
        `${ifScore} to ${score}`,
      ).toBe(status);
    }
    expect((await call("GET", `${board}/top`)).body.entries).toMatchObject([{ score: 7 }]);
  });

  it("are rejected with the exact reason", async ({ expect }) => {
    const board = await newBoard({ windows: ["daily"] });
    const scores = [{ member: "ann", score: 5 }];
    const refusals: [object | string, number, string, string?][] = [
      [{ scores, endsAt: 1 }, 400, "bad_body", "body.endsAt"],
      [{ scores, window: "daily" }, 400, "bad_body", "body.endsAt"],
      [{ scores, ifScore: 1 }, 412, "score_changed"],
      [{ scores, ifScore: 1, mode: "best" }, 400, "bad_body", "body.ifScore"],
      [{ scores: [...scores, ...scores], ifScore: 1 }, 400, "bad_body", "body.ifScore"],
      [{ scores: [] }, 400, "bad_body", "body.scores"],
      [{ scores, window: "daily", endsAt: 86_400_000 }, 422, "no_such_period"],
      [{ scores, window: "weekly", endsAt: 86_400_000 }, 422, "no_such_window"],
      ['{"scores":[{"member":"ann","score":1.5}]}', 422, "score_range", "body.scores.0.score"],
    ];
    for (const [sent, status, code, at] of refusals) {
      const refused = await call("POST", `${board}/restore`, { body: sent });
      expect([refused.status, refused.body.code], JSON.stringify(sent)).toEqual([status, code]);
      if (at !== undefined) expect(refused.body.errors[0].at).toBe(at);
    }
    const alone = await call("POST", `${board}/restore`, { body: { scores, window: "daily" } });
    expect(alone.body.detail).toBe("body.endsAt must be sent together with window.");
    const missing = await call("POST", `${newName()}/restore`, { body: { scores } });
    expect([missing.status, missing.body.code]).toEqual([404, "no_such_board"]);
    expect((await call("GET", `${board}/top`)).body.entries).toEqual([]);
  });
});
