/**
 * @module
 * Definitions in a cold isolate: one request per call, and the same results as in a warm one. Each `env` object is a new
 * isolate.
 */
import { beforeAll, beforeEach, describe, it, type Mock, vi } from "vitest";
import { spyOnLog } from "../../../local/testing/spy-on-log.ts";
import { countCommands, countRoundTrips } from "../../../local/testing/stores/store-costs.ts";
import { useTestStores } from "../../../local/testing/stores/use-test-stores.ts";
import type {
  Leaderboard,
  LeaderboardDefinition,
} from "../../../shared/client/patterns/leaderboard/methods.ts";
import { partitionOfKey } from "../../../shared/protocols/line-streams/topic-config.ts";
import { inOtherIsolate } from "../../../shared/testing/other-isolate.ts";
import { leaderboard } from "../../leaderboard/index.ts";
import { lineStreams } from "../../line-streams/index.ts";
import { rateLimiting } from "../../rate-limiting/index.ts";
import { patternsOf } from "../patterns-of.ts";

const { redis, direct } = useTestStores("redis");
const patterns = patternsOf(leaderboard, lineStreams, rateLimiting);

const cold = () =>
  patterns(
    inOtherIsolate({ UPSTASH_REDIS_REST_URL: redis.url, UPSTASH_REDIS_REST_TOKEN: redis.token }),
  );

async function counted<Result>(work: () => PromiseLike<Result>) {
  let result: Result | undefined;
  const requests = await countRoundTrips(redis, async () => {
    result = await work();
  });
  return { result, requests };
}

let warn: Mock;
beforeEach(() => {
  warn = spyOnLog("warn");
  // The clock stands still, ahead of the store's, so that no write expires and is counted again as a retry.
  vi.useFakeTimers({ toFake: ["Date", "performance"], now: Date.now() + 30_000 });
  return () => {
    vi.useRealTimers();
  };
});

describe("a board in a cold isolate", () => {
  const BOARD = "/leaderboard/boards/{board}";
  const WINDOWS = ["daily", "monthly"] as const;
  const CALLS: readonly ((board: Leaderboard) => PromiseLike<unknown>)[] = [
    (board) => board.submit("ada", 5, { metadata: 1 }),
    (board) => board.submitAll([5, -2, 0].map((score, n) => ({ member: `m${n}`, score }))),
    (board) => board.submit("ada", 3),
    (board) => board.top({ limit: 2 }).then(({ entries, total }) => ({ entries, total })),
    (board) => board.rank("m1"),
    (board) => board.rank("nobody"),
    (board) => board.around("m0", { radius: 1 }),
    (board) => board.among(["m2", "ada", "nobody"]),
    (board) => board.remove("m0"),
  ];
  const WINDOW_CALLS = WINDOWS.map((window) => (board: Leaderboard) => board.top({ window }));

  /** Stores the board as another deployment would, so this process has not seen the definition. */
  async function existing({ windows = [], ...definition }: LeaderboardDefinition) {
    const board = crypto.randomUUID();
    const body = { ...definition, windows: [...windows] };
    await cold().request(`PUT ${BOARD}`, { path: { board }, body });
    return board;
  }

  beforeAll(async () => {
    // The first call of a script sends its source.
    const board = cold().leaderboard("scripts", { mode: "set" });
    for (const call of CALLS) await call(board);
  });

  it.for<[LeaderboardDefinition, "with" | "without"]>([
    [{ mode: "increment" }, "without"],
    [{ mode: "best", order: "asc", tie: "member", windows: WINDOWS }, "without"],
    [{ mode: "set", rankMode: "competition", dense: true, windows: WINDOWS }, "without"],
    [{ mode: "best", tie: "latest", timeZone: "Asia/Tokyo" }, "without"],
    [{ mode: "increment", windows: WINDOWS, timeZone: "Pacific/Kiritimati" }, "with"],
  ])("takes one request per call: %j, %s a definition", async ([definition, how], { expect }) => {
    const warm = cold().leaderboard(crypto.randomUUID(), definition);
    const board = await existing(definition);
    for (const [n, call] of [...CALLS, ...(definition.windows ? WINDOW_CALLS : [])].entries()) {
      // With another revision, the definition is new to this process.
      const given = how === "with" ? { ...definition, revision: n + 1 } : undefined;
      const seen = await counted(() => call(cold().leaderboard(board, given)));
      expect(seen, `${call}`).toEqual({ result: await call(warm), requests: 1 });
    }
  });

  // At any time, one of these zones is on a different date than UTC.
  it.for(["Pacific/Kiritimati", "Etc/GMT+12"])(
    "uses the days of %s without a definition too",
    async (timeZone, { expect }) => {
      const definition = { mode: "set", windows: WINDOWS, timeZone } as const;
      const board = await existing(definition);
      await cold().leaderboard(board).submit("ada", 1);
      const page = await cold().leaderboard(board).top({ window: "daily" });
      expect(page.entries).toHaveLength(1);
      expect(page).toEqual(await cold().leaderboard(board, definition).top({ window: "daily" }));
    },
  );

  it("is not stored again", async ({ expect }) => {
    const name = await existing({ mode: "best" });
    for (const member of ["ada", "bob"]) await cold().leaderboard(name).submit(member, 1);
    const board = cold().leaderboard(name, { mode: "best" });
    expect(await countCommands(direct, async () => await board.top({ limit: 1 }))).toBe(5);
  });

  it("is created by its first submits, in three requests", async ({ expect }) => {
    const board = cold().leaderboard(crypto.randomUUID(), { mode: "increment" });
    const seen = await counted(() => Promise.all([1, 2, 3].map((n) => board.submit("ada", n))));
    expect([seen.requests, seen.result?.at(-1)?.score]).toEqual([3, 6]);
  });

  it.for([
    [{ mode: "increment" }, "board_differs"],
    [{ mode: "set", windows: ["hourly"] }, "bad_body"],
    [{ mode: "set", revision: 0 }, "bad_query"],
  ] as const)("rejects every call with %j, and changes nothing", async (row, { expect }) => {
    const [definition, code] = row;
    const board = await existing({ mode: "set" });
    await cold().leaderboard(board).submit("m0", 9);
    for (const call of CALLS) {
      const other = cold().leaderboard(board, definition as LeaderboardDefinition);
      await expect(Promise.resolve(call(other)), `${call}`).rejects.toMatchObject({ code });
    }
    const { entries } = await cold().leaderboard(board).top();
    expect(entries).toEqual([{ rank: 1, member: "m0", score: 9 }]);
  });

  it("never writes to a board that was recreated with another definition", async ({ expect }) => {
    const path = { board: crypto.randomUUID() };
    const board = cold().leaderboard(path.board, { mode: "set" });
    await board.submit("ada", 1);
    await cold().request(`DELETE ${BOARD}`, { path });
    await cold().request(`PUT ${BOARD}`, { path, body: { mode: "best" } });
    await expect(board.submit("ada", 2)).rejects.toMatchObject({ code: "board_differs" });
  });

  it("is not created without a definition, and has only its own windows", async ({ expect }) => {
    for (const call of CALLS) {
      const failing = Promise.resolve(call(cold().leaderboard("missing")));
      await expect(failing).rejects.toMatchObject({ code: "no_such_board" });
    }
    const board = cold().leaderboard(await existing({ mode: "set", windows: WINDOWS }));
    const failing = board.rank("ada", { window: "weekly" });
    await expect(failing).rejects.toMatchObject({ code: "no_such_window" });
  });
});

describe("a topic in a cold isolate", () => {
  const TOPIC = "/line-streams/topics/{topic}";
  const KEYS = ["a", "b", "c", "d", "e"];

  async function existing(body: { partitions?: number; maxLength?: number }) {
    const topic = crypto.randomUUID();
    await cold().request(`PUT ${TOPIC}`, { path: { topic }, query: { revision: 2 }, body });
    return topic;
  }

  beforeAll(async () => {
    const topic = cold().topic("scripts");
    await topic.send(1);
    await topic.send(1, { delayMs: 60_000 });
  });

  it.for([1, 7, 64])("sends to %i partitions in one request", async (partitions, { expect }) => {
    const topic = await existing({ partitions, maxLength: 99 });
    const limits = { maxLength: 99, revision: 2 };
    const definitions = [undefined, limits, { ...limits, partitions }];
    for (const definition of definitions) {
      for (const delayMs of [undefined, 60_000]) {
        const messages = KEYS.map((key) => ({ key, payload: key, delayMs }));
        const seen = await counted(() => cold().topic(topic, definition).sendAll(messages));
        expect([seen.requests, seen.result?.map(({ partition }) => partition)]).toEqual([
          1,
          KEYS.map((key) => partitionOfKey(key, partitions)),
        ]);
      }
    }
    expect(await cold().topic(topic).stats()).toMatchObject({ length: 15, delayed: 15 });
  });

  it("warns if only the number of partitions differs", async ({ expect }) => {
    await cold()
      .topic(await existing({ partitions: 2 }), { partitions: 8, revision: 2 })
      .send(1);
    expect(warn).toHaveBeenCalledWith(expect.stringContaining("8 does not apply"));
  });

  it("spreads messages without a key, and applies the stored limits", async ({ expect }) => {
    const topic = await existing({ partitions: 2, maxLength: 1 });
    for (let n = 0; n < 30; n += 1) await cold().topic(topic).send(n);
    expect((await cold().topic(topic).stats()).partitions).toEqual([1, 1]);
  });

  it("sends under the limits of the highest revision, or not at all", async ({ expect }) => {
    const topic = await existing({ partitions: 1, maxLength: 1 });
    const send = (maxLength: number, revision: number) =>
      cold()
        .topic(topic, { maxLength, revision })
        .sendAll([{ payload: 1 }, { payload: 2 }]);
    await expect(send(5, 1)).rejects.toMatchObject({ code: "too_large" });
    await expect(send(-1, 3)).rejects.toMatchObject({ code: "bad_body" });
    await send(5, 3);
    expect(await cold().topic(topic).stats()).toMatchObject({ length: 2 });
  });

  it("rejects every call with an invalid definition", async ({ expect }) => {
    const topic = cold().topic(await existing({}), { maxLength: -1, revision: 3 });
    const calls = [() => topic.stats(), () => topic.cancel("k"), () => topic.send(1)];
    for (const call of [...calls, ...calls]) {
      await expect(call(), `${call}`).rejects.toMatchObject({ code: "bad_body" });
    }
  });

  it.for(["send", "group"])("is recreated with its definition by a %s", async (by, { expect }) => {
    const path = { topic: crypto.randomUUID() };
    const topic = cold().topic(path.topic, { partitions: 2 });
    expect((await counted(() => topic.send(1))).requests).toBe(3);
    await cold().request(`DELETE ${TOPIC}`, { path });
    await (by === "send" ? topic.send(2) : topic.group("g", { ordered: false }).deadLetters());
    expect((await cold().topic(path.topic).stats()).partitions).toHaveLength(2);
  });

  it("lets an empty definition create a group, but never override one", async ({ expect }) => {
    const path = { topic: await existing({}), group: "g" };
    const topic = cold().topic(path.topic);
    await topic.group("g", {}).deadLetters();
    await topic.group("g", { maxDeliveries: 9 }).deadLetters();
    await topic.group("g", { from: undefined }).deadLetters();
    const { data } = await cold().request(`GET ${TOPIC}/groups/{group}`, { path });
    expect(data?.maxDeliveries).toBe(9);
  });

  it.for([{ maxDeliveries: 9 }, { from: "latest" }] as const)(
    "lets an empty definition lose the race to create a group against %j",
    async (body, { expect, onTestFinished }) => {
      const path = { topic: await existing({}), group: "g" };
      const { fetch } = globalThis;
      const spy = vi.spyOn(globalThis, "fetch").mockImplementationOnce(async (...request) => {
        const noSuchGroup = await fetch(...request);
        await cold().request(`PUT ${TOPIC}/groups/{group}`, { path, query: { revision: 1 }, body });
        return noSuchGroup;
      });
      onTestFinished(() => spy.mockRestore());
      await cold().topic(path.topic).group("g", {}).deadLetters();
      const { data } = await cold().request(`GET ${TOPIC}/groups/{group}`, { path });
      expect(data).toMatchObject(body);
    },
  );
});

const topicOf = (size: number) => ({ retentionMs: size * 3_600_000 });
const policyOf = (limit: number) =>
  ({ algorithm: "gcra", limit, windowMs: 3_600_000, onError: "closed" }) as const;

describe.for([
  {
    kind: "topic",
    commands: 9,
    settingsOf: topicOf,
    use: (kv: ReturnType<typeof cold>, name: string, revision: number) =>
      kv.topic(name, { ...topicOf(10), revision }).send(1),
    put: (topic: string, size: number, query: { revision?: number }) =>
      cold().request("PUT /line-streams/topics/{topic}", {
        path: { topic },
        query,
        body: topicOf(size),
      }),
    get: (topic: string) => cold().request("GET /line-streams/topics/{topic}", { path: { topic } }),
  },
  {
    kind: "policy",
    commands: 6,
    settingsOf: policyOf,
    use: (kv: ReturnType<typeof cold>, name: string, revision: number) =>
      kv.rateLimit(name, { ...policyOf(10), revision }).check("ada"),
    put: (policy: string, size: number, query: { revision?: number }) =>
      cold().request("PUT /rate-limiting/policies/{policy}", {
        path: { policy },
        query,
        body: policyOf(size),
      }),
    get: (policy: string) =>
      cold().request("GET /rate-limiting/policies/{policy}", { path: { policy } }),
  },
])("the definition of a $kind", ({ commands, settingsOf, use, put, get }) => {
  let name: string;
  const passAMinute = () => {
    vi.advanceTimersByTime(60_000);
  };

  beforeEach(async () => {
    name = crypto.randomUUID();
    await use(cold(), "scripts", 1);
  });

  it("is not stored again, on first use or a minute later", async ({ expect }) => {
    await put(name, 10, { revision: 2 });
    const kv = cold();
    const cost = () => counted(() => countCommands(direct, () => use(kv, name, 2)));
    expect(await cost()).toEqual({ requests: 1, result: commands });
    passAMinute();
    expect(await cost()).toEqual({ requests: 1, result: commands });
  });

  it.for([{}, { revision: 1 }])(
    "raises the revision of equal settings: %j",
    async (query, { expect }) => {
      await put(name, 10, query);
      const revision = (query.revision ?? 0) + 1;
      await use(cold(), name, revision);
      expect((await get(name)).data).toMatchObject({ definitionRevision: revision });
    },
  );

  it("warns of a higher stored revision", async ({ expect }) => {
    await put(name, 10, { revision: 3 });
    await use(cold(), name, 2);
    expect(warn).toHaveBeenCalledWith(expect.stringContaining("stored with revision 3"));
  });

  it("is restored a minute after old code has recreated it", async ({ expect }) => {
    const kv = cold();
    await use(kv, name, 2);
    await direct.flushall();
    await put(name, 5, { revision: 1 });
    passAMinute();
    await use(kv, name, 2);
    expect((await get(name)).data).toMatchObject(settingsOf(10));
  });

  it("leaves an operator's change", async ({ expect }) => {
    const kv = cold();
    await use(kv, name, 1);
    await put(name, 5, {});
    passAMinute();
    await use(kv, name, 1);
    expect((await get(name)).data).toMatchObject(settingsOf(5));
  });
});
