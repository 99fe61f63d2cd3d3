import { exports } from "cloudflare:workers";
import { describe, inject, it } from "vitest";
import { createHttpCalls, DEFINITION } from "./http-calls.ts";

const { call, newBoard, newName } = createHttpCalls(exports.default, inject("apiKey"));

describe("boards over HTTP", () => {
  it("are created once, and cannot be created again with another configuration", async ({
    expect,
  }) => {
    const board = newName();
    const body = { ...DEFINITION, windows: ["weekly", "daily"], rankMode: "competition" };
    const created = await call("PUT", board, { body });
    expect(created.status).toBe(201);
    expect(created.body).toEqual({
      board,
      ...body,
      windows: ["daily", "weekly"],
      revision: expect.any(String),
      createdAt: expect.any(Number),
    });
    expect(await call("PUT", board, { body })).toMatchObject({ status: 200, body: created.body });
    expect(await call("GET", board)).toMatchObject({ status: 200, body: created.body });
    const other = await call("PUT", board, { body: { ...body, tie: "latest", windows: [] } });
    expect(other).toMatchObject({
      status: 409,
      body: {
        code: "board_differs",
        outcome: "not_applied",
        errors: [
          { at: "body.tie", message: 'is "member" on the board' },
          { at: "body.windows", message: 'is ["daily","weekly"] on the board' },
        ],
      },
    });
  });

  it("with dense ranks have a rankMode that older clients recognize", async ({ expect }) => {
    const body = { ...DEFINITION, rankMode: "competition", dense: true };
    const board = newName();
    expect(await call("PUT", board, { body })).toMatchObject({ status: 201, body });
    expect(await call("PUT", board, { body: { ...body, dense: undefined } })).toMatchObject({
      status: 409,
      body: { errors: [{ at: "body.dense", message: "is true on the board" }] },
    });
    expect(await call("PUT", newName(), { body: { ...DEFINITION, dense: true } })).toMatchObject({
      status: 400,
      body: { errors: [{ at: "body.dense", message: "requires the rankMode competition" }] },
    });
  });

  it("accept a revision, which has no effect", async ({ expect }) => {
    const board = newName();
    const put = (revision: number, body: object) =>
      call("PUT", `${board}?revision=${revision}`, { body });
    const { status, body } = await put(1, DEFINITION);
    expect(status).toBe(201);
    expect(await put(2, DEFINITION)).toMatchObject({ status: 200, body });
    expect(await put(3, { ...DEFINITION, tie: "latest" })).toMatchObject({
      status: 409,
      body: { code: "board_differs" },
    });
  });

  it("are listed by name prefix, page by page", async ({ expect }) => {
    const prefix = `${newName()}:`;
    const names = ["a", "b", "c"].map((name) => `${prefix}${name}`);
    for (const name of names) await call("PUT", name, { body: DEFINITION });
    const listed: string[] = [];
    let cursor: string | null = "";
    while (cursor !== null) {
      const query: string = `?prefix=${prefix}&limit=2&cursor=${cursor}`;
      const page = await call("GET", query);
      // A page can be empty, if other tests have filled Redis.
      expect(page.body.boards.length).toBeLessThanOrEqual(2);
      listed.push(...page.body.boards.map(({ board }: { board: string }) => board));
      cursor = page.body.cursor;
    }
    expect(listed.sort()).toEqual(names);
    for (const query of ["prefix=*", "limit=0", "cursor=a", "page=2"]) {
      expect(await call("GET", `?${query}`), query).toMatchObject({ status: 400 });
    }
  });

  it("are reset and deleted", async ({ expect }) => {
    const board = await newBoard();
    await call("POST", `${board}/scores`, { body: { member: "ann", score: 1 } });
    expect(await call("POST", `${board}/reset`)).toMatchObject({
      status: 200,
      body: { removed: 1 },
    });
    expect(await call("DELETE", board)).toMatchObject({ status: 204, body: null });
    expect(await call("DELETE", board)).toMatchObject({ status: 204 });
    const gone = await call("POST", `${board}/reset`);
    expect(gone).toMatchObject({ status: 404, body: { code: "no_such_board" } });
    expect(await call("GET", board)).toMatchObject({ status: 404 });
  });
});

describe("scores over HTTP", () => {
  it("are submitted one by one and in batches", async ({ expect }) => {
    const board = await newBoard();
    const one = await call("POST", `${board}/scores`, { body: { member: "ann", score: 5 } });
    expect(one).toMatchObject({
      status: 200,
      body: { applied: true, previous: null, score: 5, rank: 1, total: 1 },
    });
    expect(one.headers.get("Kv-Cost")).toBe("trips=1, requests=1");
    const scores = [
      { member: "bob", score: 9 },
      { member: "ann", score: 3 },
    ];
    const batch = await call("POST", `${board}/scores/batch`, { body: { scores } });
    expect(batch.body).toEqual({
      results: [
        { applied: true, previous: null, score: 9, rank: 1, total: 2 },
        { applied: false, previous: 5, score: 5, rank: 2, total: 2 },
      ],
    });
  });

  it("get the same response again with the same idempotency key", async ({ expect }) => {
    const board = await newBoard({ mode: "increment" });
    const post = (score: number, key: string) =>
      call("POST", `${board}/scores`, {
        body: { member: "ann", score },
        headers: { "Idempotency-Key": key },
      });
    const first = await post(5, "key");
    expect(first.headers.has("Idempotency-Replayed")).toBe(false);
    const replay = await post(5, "key");
    expect(replay).toMatchObject({ status: 200, body: first.body });
    expect(replay.headers.get("Idempotency-Replayed")).toBe("true");
    expect(await post(6, "key")).toMatchObject({
      status: 422,
      body: { code: "idempotency_mismatch", outcome: "not_applied" },
    });
    await post(2 ** 53 - 1, "refused");
    const refusedAgain = await post(2 ** 53 - 1, "refused");
    expect(refusedAgain).toMatchObject({ status: 422, body: { code: "score_range" } });
    expect(refusedAgain.headers.get("Idempotency-Replayed")).toBe("true");
    expect(await post(5, "x".repeat(128))).toMatchObject({ status: 200, body: { score: 10 } });
    expect(await post(5, "x".repeat(129))).toMatchObject({
      status: 400,
      body: { code: "bad_header" },
    });
  });

  it("are rejected with the exact reason, and then nothing changes", async ({ expect }) => {
    const board = await newBoard({ mode: "increment" });
    await call("POST", `${board}/scores`, { body: { member: "ann", score: 1 } });
    const refusals: [unknown, number, string, string?][] = [
      ["{", 400, "malformed_json"],
      [[], 400, "bad_body"],
      [{ member: "ann" }, 400, "bad_body", "body.score"],
      [{ member: "ann", score: "1" }, 400, "bad_body", "body.score"],
      [{ member: "ann", score: null }, 400, "bad_body", "body.score"],
      [{ member: "ann", score: 1, extra: 1 }, 400, "bad_body"],
      [{ member: "a\nb", score: 1 }, 400, "bad_name", "body.member"],
      [{ member: "", score: 1 }, 400, "bad_name", "body.member"],
      [{ member: "..", score: 1 }, 400, "bad_name", "body.member"],
      [{ member: "é".repeat(129), score: 1 }, 400, "bad_name", "body.member"],
      ['{"member":"ann","score":1e400}', 422, "score_range", "body.score"],
      ['{"member":"ann","score":9007199254740992}', 422, "score_range", "body.score"],
      ['{"member":"ann","score":-9007199254740992}', 422, "score_range", "body.score"],
      ['{"member":"ann","score":0.5}', 422, "score_range", "body.score"],
      ['{"member":"ann","score":9007199254740990.5}', 422, "score_range", "body.score"],
      ['{"member":"ann","score":1e-400}', 422, "score_range", "body.score"],
      ['{"member":"ann","score":9007199254740991}', 422, "score_range", "body.score"],
      [{ member: "ann", score: 1, metadata: "x".repeat(1023) }, 413, "too_large", "body.metadata"],
      ['{"member":"ann","score":1,"metadata":1e999}', 400, "bad_body", "body.metadata"],
    ];
    for (const [body, status, code, at] of refusals) {
      const refused = await call("POST", `${board}/scores`, { body });
      const shown = JSON.stringify(body);
      expect(refused.status, shown).toBe(status);
      expect(refused.body, shown).toMatchObject({ code, status });
      expect(refused.headers.get("Content-Type"), shown).toBe("application/problem+json");
      if (at !== undefined) expect(refused.body.errors[0].at, shown).toBe(at);
    }
    const batch = {
      scores: [
        { member: "bob", score: 1 },
        { member: "ann", score: 2 ** 53 },
      ],
    };
    const refused = await call("POST", `${board}/scores/batch`, { body: batch });
    expect(refused.body).toMatchObject({
      errors: [{ at: "body.scores.1.score" }],
      outcome: "not_applied",
    });
    expect((await call("GET", `${board}/top`)).body).toEqual({
      entries: [{ rank: 1, member: "ann", score: 1 }],
      total: 1,
      cursor: null,
    });
  });

  it("are accepted up to the limits of batches, names and metadata", async ({ expect }) => {
    const board = await newBoard();
    const scores = (size: number) => ({
      scores: Array.from({ length: size }, (_, i) => ({ member: `m${i}`, score: i })),
    });
    const batch = (size: number) => call("POST", `${board}/scores/batch`, { body: scores(size) });
    expect((await batch(100)).body.results.length).toBe(100);
    expect(await batch(101)).toMatchObject({ status: 400, body: { code: "bad_body" } });
    expect(await batch(0)).toMatchObject({ status: 400 });
    const longest = { member: "é".repeat(128), score: 999, metadata: "x".repeat(1022) };
    expect((await call("POST", `${board}/scores`, { body: longest })).status).toBe(200);
    const [entry] = (await call("GET", `${board}/top?limit=1`)).body.entries;
    expect(entry).toEqual({ rank: 1, ...longest });
  });
});

describe("rankings over HTTP", () => {
  it("are read by page, by position, by member and around a member", async ({ expect }) => {
    const board = await newBoard({ windows: ["daily"] });
    const scores = [..."abcdefg"].map((member, i) => ({ member, score: 100 - i }));
    await call("POST", `${board}/scores/batch`, { body: { scores } });
    const entries = scores.map((score, i) => ({ rank: i + 1, ...score }));
    const first = (await call("GET", `${board}/top?limit=3`)).body;
    expect(first).toEqual({ entries: entries.slice(0, 3), total: 7, cursor: expect.any(String) });
    const rest = await call("GET", `${board}/top?cursor=${first.cursor}&limit=1000`);
    expect(rest.body).toEqual({ entries: entries.slice(3), total: 7, cursor: null });
    const range = await call("GET", `${board}/range?from=2&to=3&window=daily`);
    const endsAt = expect.any(Number);
    expect(range.body).toEqual({ entries: entries.slice(1, 3), total: 7, endsAt });
    const rank = await call("GET", `${board}/members/c`);
    expect(rank.body).toEqual({ rank: 3, member: "c", score: 98, total: 7 });
    const around = await call("GET", `${board}/members/a/around?radius=1`);
    expect(around.body).toEqual({ entries: entries.slice(0, 3), total: 7 });
    const ranks = await call("POST", `${board}/members/ranks`, { body: { members: ["g", "x"] } });
    expect(ranks.body).toEqual({
      entries: [
        { member: "g", rank: 7, score: 94 },
        { member: "x", rank: null, score: null },
      ],
    });
  });

  it("validate the query and name the invalid field", async ({ expect }) => {
    const board = await newBoard({ windows: ["daily"] });
    const query: [string, number, string?][] = [
      ["top?limit=1", 200],
      ["top?limit=1000", 200],
      ["top?limit=0", 400, "query.limit"],
      ["top?limit=1001", 400, "query.limit"],
      ["top?limit=x", 400, "query.limit"],
      ["top?limit=1&limit=2", 400, "query.limit"],
      ["top?page=2", 400, "query"],
      ["top?cursor=nonsense", 400, "query.cursor"],
      ["top?window=yearly", 400, "query.window"],
      ["top?window=daily&period=previous", 200],
      ["top?period=previous", 400, "query.period"],
      ["top?window=weekly", 422],
      ["range", 200],
      ["range?from=901", 200],
      ["range?from=1&to=1000", 200],
      ["range?from=1&to=1001", 400, "query.to"],
      ["range?from=5&to=4", 400, "query.to"],
      ["range?from=0", 400, "query.from"],
      ["members/ann/around?radius=0", 404],
      ["members/ann/around?radius=499", 404],
      ["members/ann/around?radius=500", 400, "query.radius"],
      ["members/ann/around?radius=-1", 400, "query.radius"],
      ["members/a%0Ab", 400, "path.member"],
    ];
    for (const [path, status, at] of query) {
      const reply = await call("GET", `${board}/${path}`);
      expect(reply.status, path).toBe(status);
      if (at !== undefined) expect(reply.body.errors[0].at, path).toBe(at);
    }
    const ranks = (size: number) =>
      call("POST", `${board}/members/ranks`, {
        body: { members: Array.from({ length: size }, (_, i) => `m${i}`) },
      });
    expect((await ranks(100)).status).toBe(200);
    expect((await ranks(101)).status).toBe(400);
  });

  it("report whether the board, the member or the window is missing", async ({ expect }) => {
    const board = await newBoard();
    const codeOf = async (path: string) => (await call("GET", path)).body.code;
    expect(await codeOf(`${board}/members/nobody`)).toBe("no_such_member");
    expect(await codeOf(`${board}/members/nobody/around`)).toBe("no_such_member");
    expect(await codeOf(`${newName()}/members/nobody`)).toBe("no_such_board");
    expect(await codeOf(`${newName()}/top`)).toBe("no_such_board");
    expect(await codeOf(`${board}/top?window=daily`)).toBe("no_such_window");
  });

  it("no longer show a removed member", async ({ expect }) => {
    const board = await newBoard();
    await call("POST", `${board}/scores`, {
      body: { member: "ann", score: 1, metadata: { a: 1 } },
    });
    expect((await call("DELETE", `${board}/members/ann`)).status).toBe(204);
    expect((await call("GET", `${board}/members/ann`)).status).toBe(404);
    expect((await call("DELETE", `${newName()}/members/ann`)).body).toMatchObject({
      code: "no_such_board",
      outcome: "not_applied",
    });
  });
});
