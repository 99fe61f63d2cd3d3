/**
 * @module
 * Runs each method of the library in a Worker and over HTTP. Each scenario has its own assertions, and all its results
 * and errors must be the same on both transports.
 */
import { describe, expect, it } from "vitest";
import { type Kv, KvError, type Values } from "../index.ts";
import { all, BOARD, clientOf, GROUP, newName, POLICY, TRANSPORTS } from "./transports.ts";

type Story = (kv: Kv, name: string) => Promise<void>;

const refused = (call: Promise<unknown>, problem: object) =>
  expect(call).rejects.toMatchObject(problem);

const leaderboard: Story = async (kv, name) => {
  await refused(kv.leaderboard(name).submit("ada", 1), {
    code: "no_such_board",
    outcome: "not_applied",
  });
  const board = kv.leaderboard(name, { ...BOARD, windows: ["monthly"] });
  const once = { idempotencyKey: "match-1", metadata: { since: new Date(0) } };
  expect(await board.submit("ada", 5, once)).toMatchObject({ score: 5, rank: 1 });
  expect(await board.submit("ada", 5, once)).toMatchObject({ score: 5 });
  const scores = ["bo", "cy", "di"].map((member, score) => ({ member, score }));
  expect(await board.submitAll(scores)).toHaveLength(3);
  const ada = { member: "ada", metadata: { since: "1970-01-01T00:00:00.000Z" } };
  expect(await board.top({ limit: 1 })).toMatchObject({ entries: [ada], total: 4 });
  expect((await all(board.top({ limit: 3 }))).map(({ member }) => member)).toEqual([
    "ada",
    "di",
    "cy",
    "bo",
  ]);
  expect(await board.rank("cy")).toMatchObject({ rank: 3, score: 1 });
  expect((await board.around("di", { radius: 1 }))?.entries).toHaveLength(3);
  expect(await board.among(["bo", "x"], { window: "monthly" })).toMatchObject({
    unknown: ["x"],
    endsAt: expect.any(Number),
  });
  expect(await board.remove("cy")).toBeUndefined();
  expect([await board.rank("cy"), await board.around("cy")]).toEqual([null, null]);
  await refused(board.submit("ada", 6, once), {
    code: "idempotency_mismatch",
    idempotencyKey: "match-1",
  });
  await refused(board.submit("ada", 0.5), { code: "score_range" });
  await refused(board.submit("ada", 1, { tag: 1 } as never), { code: "usage_error" });
  await refused(board.submit("ada", 1, { idempotencyKey: "a b" }), { code: "bad_header" });
  await refused(board.top({ limit: 0 }), { code: "bad_query", errors: [{ at: "query.limit" }] });
  await refused(all(board.top({ window: "daily" })), { code: "no_such_window" });
  await refused(board.rank(""), { code: "bad_path" });
  await refused(kv.leaderboard(name, BOARD).top(), { code: "board_differs" });
  expect(await board.setMetadata("bo", { nickname: "Bo" })).toEqual({ applied: true });
  expect(await board.setMetadata("cy", null)).toEqual({ applied: false });
  expect((await board.among(["bo"])).entries).toMatchObject([{ metadata: { nickname: "Bo" } }]);
  const listed = await all(kv.leaderboards({ prefix: name }));
  expect(new Set(listed.map((one) => one.name))).toEqual(new Set([name]));
  expect(await board.destroy()).toBeUndefined();
  await refused(kv.leaderboard(name).setMetadata("bo", 1), { code: "no_such_board" });
};

const schoolBoard: Story = async (kv, name) => {
  const definition = {
    ...BOARD,
    rankMode: "competition",
    dense: true,
    windows: ["daily"],
  } as const;
  const board = kv.leaderboard(name, { ...definition, timeZone: "Asia/Tokyo" });
  await board.submitAll([9, 7, 7, 5].map((score, i) => ({ member: `pupil-${i}`, score })));
  expect((await all(board.top({ limit: 2 }))).map(({ rank }) => rank)).toEqual([1, 2, 2, 3]);
  const { endsAt = 0 } = await board.top({ window: "daily" });
  expect(new Date(endsAt).toISOString()).toMatch(/T15:00:00/);
  await refused(kv.leaderboard(name, definition).top(), {
    errors: [{ at: "body.timeZone" }],
    code: "board_differs",
  });
  await refused(kv.leaderboard(name, { ...BOARD, timeZone: "Mars" }).top(), { code: "bad_body" });
};

const rateLimit: Story = async (kv, name) => {
  await refused(kv.rateLimit(name).check("ada"), { code: "no_such_policy" });
  const limit = kv.rateLimit(name, POLICY);
  expect(await limit.check("ada", { cost: 2 })).toMatchObject({ allowed: true, remaining: 1 });
  expect(await limit.check("ada", { cost: 2 })).toMatchObject({ allowed: false });
  expect(await limit.settle("ada", 1)).toMatchObject({ settled: 1, remaining: 0 });
  expect(await all(limit.limited())).toMatchObject([{ key: "ada" }]);
  await refused(limit.limited({ cursor: "x" }), { code: "bad_query" });
  expect(await limit.reset("ada")).toBeUndefined();
  expect(await limit.usage("ada")).toMatchObject({ remaining: 3 });
  const { reservation = "" } = await limit.reserve("ada", 3, { ttlMs: 60_000 });
  expect(await limit.reserve("ada", 1)).toMatchObject({ allowed: false });
  expect(await limit.settle("ada", 1, { reservation })).toMatchObject({ settled: 1, remaining: 2 });
  await refused(limit.check("ada", { cost: 4 }), { code: "cost_too_high" });
  await limit.check("..");
  expect(await limit.usage("..")).toMatchObject({ remaining: 2 });
};

const limiter: Story = async (kv, name) => {
  const limit = kv.limiter({ name, algorithm: "quota", limit: 3, period: "month" });
  expect(await limit.check("ada", { cost: 2 })).toMatchObject({ allowed: true, remaining: 1 });
  expect(await limit.check({ user: "ada" }, { cost: 2 })).toMatchObject({ allowed: false });
  expect(await limit.settle({ apiKey: "k" }, 3)).toMatchObject({ settled: 3, remaining: 0 });
  expect(await all(limit.limited())).toMatchObject([{ key: { apiKey: "k" } }]);
  expect(await limit.reset("ada")).toBeUndefined();
  const { reservation = "" } = await limit.reserve("ada", 3, { ttlMs: 60_000 });
  expect(await limit.settle("ada", 1, { reservation })).toMatchObject({ settled: 1, remaining: 2 });
  expect(await limit.usage("ada")).toMatchObject({ remaining: 2 });
  await refused(limit.check("ada", { cost: 4 }), { code: "cost_too_high" });
  const window = kv.limiter({ name, algorithm: "fixed-window", limit: 1, windowMs: 1_000 });
  await refused(window.reserve("ada", 1), { code: "not_reservable" });
};

const lock: Story = async (kv, name) => {
  const fence = await kv.lock(name, async ({ fence }) => {
    await refused(
      kv.lock(name, () => "twice", { waitMs: 0 }),
      { code: "held" },
    );
    return fence;
  });
  expect(await kv.lock([name, `${name}-2`], (held) => held.fence > fence)).toBe(true);
  const two = { holders: 2, waitMs: 0 };
  expect(await kv.lock(name, () => kv.lock(name, () => "both", two), two)).toBe("both");
  await refused(
    kv.lock("", () => 1),
    { code: "bad_name" },
  );
};

const topic: Story = async (kv, name) => {
  const orders = kv.topic<{ order: number }>(name, { retentionMs: 86_400_000 });
  await refused(
    orders.group("mails").consume(() => {}),
    { code: "no_such_group" },
  );
  const mails = orders.group("mails", { ...GROUP, ordered: true });
  await orders.send({ order: 1 }, { key: "a" });
  const sent = await orders.sendAll([2, 3].map((order) => ({ key: "a", payload: { order } })));
  expect(sent).toHaveLength(2);
  const stop = new AbortController();
  const got: number[] = [];
  const work = ({ payload }: { payload: { order: number } }) => {
    got.push(payload.order);
    if (payload.order < 3) throw new Error("cannot");
    stop.abort();
  };
  await mails.consume(work, { signal: stop.signal, retryMs: 0, onError() {} });
  expect(got).toEqual([1, 2, 3]);
  const dead = await all(mails.deadLetters({ limit: 1 }));
  expect(dead.map(({ payload }) => payload.order)).toEqual([1, 2]);
  expect(await mails.redrive({ ids: [`${dead[0]?.id}`] })).toEqual({ redriven: 1 });
  expect((await orders.stats()).groups).toMatchObject([{ group: "mails", dead: 1 }]);
  expect(dead[1]?.lastError).toBe("Error: cannot");
  expect(await mails.discard({ ids: [] })).toEqual({ discarded: 0 });
  expect(await mails.discard({ all: true })).toEqual({ discarded: 1 });
  await orders.send({ order: 4 }, { key: "a", delayMs: 86_400_000, idempotencyKey: "remind/4" });
  expect(await orders.cancel("remind/4")).toEqual({ cancelled: 1, tooLate: 0 });
  expect(await orders.cancel("remind/5")).toBeNull();
  await refused(orders.cancel("remind 4"), { code: "bad_body" });
  expect(await orders.stats()).toMatchObject({ delayed: 0 });
  expect(await mails.pause()).toEqual({ paused: true });
  const key = "ann+b &é/%20";
  const reminder = await orders.send({ order: 5 }, { key, delayMs: 86_400_000 });
  expect(await all(orders.delayed({ key }))).toMatchObject([reminder]);
  expect(await orders.deliverNow(reminder)).toEqual({ applied: true });
  await refused(orders.deliverNow({ id: "1-0-0" }), { code: "bad_body" });
  const waiting = await all(mails.waiting({ key }));
  expect(waiting.map(({ payload }) => payload.order)).toEqual([5]);
  expect(await all(orders.retained({ key, since: "2020-01-01T00:00:00Z" }))).toEqual(waiting);
  await refused(orders.retained({ since: "yesterday" }), { code: "bad_query" });
  expect(await all(mails.inFlight({ key }))).toEqual([]);
  expect(await mails.retryNow({ id: "1-0-0", deliveries: 1, nextAttemptAt: 1 })).toEqual({
    applied: false,
  });
  expect(await mails.resume()).toEqual({ paused: false });
  await refused(kv.topic(name).send("x".repeat(5 * 1024 * 1024)), { code: "too_large" });
  expect(await mails.destroy()).toBeUndefined();
  expect(await kv.topics({ prefix: name })).toMatchObject({ topics: [{ name }], cursor: null });
  await refused(kv.topics({ limit: 1_001 }), { code: "bad_query" });
  expect(await orders.destroy()).toBeUndefined();
  await refused(kv.topic(name).stats(), { code: "no_such_topic" });
};

const sessions: Story = async (kv, userId) => {
  for (const device of ["phone", "desk", "tv"]) {
    await clientOf().request("POST /session-store/sessions", { body: { userId, device } });
  }
  const open = kv.sessions(userId);
  const users = await all(kv.sessionUsers());
  expect(users.filter((user) => user.userId === userId)).toMatchObject([{ sessions: 3 }]);
  const [first] = await open.list();
  expect(await open.end(`${first?.publicId}`)).toBeUndefined();
  expect(await open.endAll()).toEqual({ ended: 2 });
  expect(await open.list()).toEqual([]);
};

const cached: Story = async (kv, id) => {
  let loads = 0;
  const read = () => kv.cached(id, async () => ++loads);
  expect([await read(), await read()]).toEqual([1, 1]);
  await kv.forget(id);
  expect(await read()).toBe(2);
  await refused(
    kv.cached("", async () => 1),
    { code: "bad_path" },
  );
};

function values(of: (kv: Kv) => Values<object>): Story {
  return async (kv, key) => {
    const keys = of(kv);
    expect([await keys.get(key), await keys.entry(key)]).toEqual([null, null]);
    const { version } = await keys.set(key, { n: "ä" }, { ifAbsent: true });
    expect(await keys.entry(key)).toEqual({ value: { n: "ä" }, version });
    await refused(keys.set(key, 1, { ifAbsent: true }), { code: "precondition_failed" });
    await keys.set(key, 0, { ifVersion: version });
    await refused(keys.delete(key, { ifVersion: version }), { code: "precondition_failed" });
    expect(await keys.update<number>(key, (count) => (count ?? -5) + 1)).toBe(1);
    await keys.set(key, "1");
    expect(await keys.get(key)).toBe("1");
    expect(await keys.getMany([key, `${key}-missing`, key])).toEqual(["1", null, "1"]);
    expect(await all(keys.list({ prefix: key }))).toMatchObject([{ key, value: "1" }]);
    expect(await keys.delete(key)).toBeUndefined();
    expect(await keys.get(key)).toBeNull();
    await refused(keys.set(key, "ä".repeat(200_000)), { code: "too_large" });
  };
}

function watched(of: (kv: Kv) => Kv["ring"]): Story {
  return async (kv, name) => {
    await values((own) => of(own).typed())(kv, name);
    const [keys, key, stop] = [of(kv), `watched:${name}`, new AbortController()];
    const seen: unknown[] = [];
    const listener = async (value: unknown) => {
      seen.push(value);
      if (seen.length === 1) await keys.set(key, { beta: true });
      else if (seen.length === 2) await keys.delete(key);
      else stop.abort();
    };
    await keys.watch(key, listener, { signal: stop.signal });
    expect(seen).toEqual([null, { beta: true }, null]);
    await refused(keys.watch(name, listener), { code: "bad_key" });
  };
}

const batch: Story = async (kv, name) => {
  const bank = kv.store(name);
  const open = (key: string) => ({ put: { key, value: 100, ifAbsent: true } });
  const { version } = await bank.batch([open("ann"), open("bob")]);
  await refused(bank.batch([open("cid"), open("bob")]), { status: 412, problem: { key: "bob" } });
  const close = [
    { put: { key: "ann", value: { sum: "200 €" }, ifVersion: version } },
    { delete: { key: "bob", ifVersion: version } },
  ];
  const once = { idempotencyKey: "close-1" };
  expect(await bank.batch(close, once)).toEqual(await bank.batch(close, once));
  const left = [await bank.get("ann"), await bank.get("bob"), await bank.get("cid")];
  expect(left).toEqual([{ sum: "200 €" }, null, null]);
  expect([
    await bank.increment("n"),
    await bank.increment("n", { by: 2, ttlMs: 60_000.5 }),
  ]).toEqual([1, 3]);
  expect([await bank.increment("n", once), await bank.increment("n", once)]).toEqual([4, 4]);
  expect([await bank.increment("other", once), await bank.get("n")]).toEqual([1, 4]);
  await refused(bank.increment("n", { ...once, by: 2 }), { code: "idempotency_mismatch" });
  await refused(bank.increment("ann"), { code: "not_a_number", outcome: "not_applied" });
  const doubled = await bank.transaction(async (tx) => {
    tx.set("n", 2 * Number(await tx.get("n")));
    return await tx.get("n");
  });
  expect([doubled, await bank.get("n")]).toEqual([8, 8]);
  const earlier = await kv.lock(name, (held) => held);
  await kv.lock(name, async (held) => void (await bank.batch([open("cid")], { held })));
  await refused(bank.batch([{ delete: { key: "cid" } }], { held: earlier }), {
    code: "stale_fence",
  });
  await bank.set("ann:logo", Uint8Array.of(0, 255));
  expect(await bank.get("ann:logo")).toEqual(Uint8Array.of(0, 255));
  expect(await bank.clear({ prefix: "ann" })).toEqual({ deleted: 2, cursor: null });
  expect(await kv.stores({ prefix: name })).toMatchObject({ stores: [{ name }], cursor: null });
  await bank.destroy();
  await refused(bank.set("ann", 1), { code: "store_destroyed" });
};

const request: Story = async (kv, name) => {
  const path = { store: name, key: "logo" };
  const bytes = Uint8Array.of(0, 255, 128);
  const headers = { "Content-Type": "image/png" };
  await kv.request("PUT /bloom-sstable/stores/{store}/keys/{key}", { path, headers, body: bytes });
  const { data } = await kv.request("GET /bloom-sstable/stores/{store}/keys/{key}", { path });
  expect(data?.headers.get("Content-Type")).toBe("image/png");
  expect(new Uint8Array((await data?.arrayBuffer()) ?? [])).toEqual(bytes);
  await kv.leaderboard(name, BOARD).submit("ada", 1);
  const board = { path: { board: name } };
  const reset = await kv.request("POST /leaderboard/boards/{board}/reset", board);
  expect([reset.data, reset.response?.status]).toEqual([{ removed: 1 }, 200]);
  const { error } = await kv.request("GET /leaderboard/boards/{board}", { path: { board: "a b" } });
  expect(error).toMatchObject({ code: "bad_name", errors: [{ at: "path.board" }] });
};

const STORIES = {
  leaderboard,
  schoolBoard,
  rateLimit,
  limiter,
  lock,
  topic,
  sessions,
  cached,
  batch,
  request,
  items: values((kv) => kv.items.typed()),
  ring: watched((kv) => kv.ring),
  quorum: watched((kv) => kv.quorum),
  shards: watched((kv) => kv.shards),
  store: values((kv) => kv.store("objects")),
};

/** These fields differ from run to run, so only their type is compared. */
const BY_CHANCE =
  /^(id|publicId|version|cursor|fence|proof|highest|holder|reservation|consumer|device|idempotencyKey|\w+(At|Ms))$/;

/** Runs a scenario. Returns each call's result, the names of all methods, and the names of those that were called. */
async function heard(story: Story, kv: Kv) {
  const name = newName();
  const [told, offered, called] = [[] as string[], new Set<string>(), new Set<string>()];
  const tell = (method: string, what: unknown) => {
    const text = JSON.stringify(what, (key, value) => (BY_CHANCE.test(key) ? typeof value : value));
    // Other tests also take fencing tokens and sign in, and their keys affect which page of a scan contains ours.
    const isShared =
      method === "leaderboards" ||
      method === "sessionUsers" ||
      (method === "lock" && typeof what === "number") ||
      (method.endsWith(".limited") && "cursor" in Object(what));
    told.push(`${method}: ${isShared ? "" : text}`.replaceAll(name, "NAME"));
  };
  const watched = (object: object, place: string): object =>
    Object.fromEntries(
      Object.entries(object).map(([key, member]) => {
        if (typeof member !== "function") return [key, watched(member, `${key}.`)];
        offered.add(place + key);
        const method = (...given: unknown[]) => {
          called.add(place + key);
          const result = member(...given);
          if (!(result instanceof Promise))
            return watched(result, key === "typed" ? place : `${key}.`);
          result.then(
            (data) => tell(place + key, data),
            (error) => tell(place + key, { isOurs: error instanceof KvError, ...error }),
          );
          return result;
        };
        return [key, method];
      }),
    );
  await story(watched(kv, "") as Kv, name);
  return { told, offered, called };
}

describe("the library's methods", () => {
  const [offered, called] = [new Set<string>(), new Set<string>()];

  it.for(Object.entries(STORIES))(
    "give the same results and errors in a Worker and over HTTP: %s",
    async ([, story]) => {
      const inside = await heard(story, TRANSPORTS["in a Worker"]());
      const outside = await heard(story, TRANSPORTS["over HTTP"]());
      expect(inside.told).toEqual(outside.told);
      expect(inside.told.join()).not.toContain('"isOurs":false');
      for (const method of inside.offered) offered.add(method);
      for (const method of inside.called) called.add(method);
    },
  );

  it("are all covered by these scenarios", () => {
    expect(offered.size).toBeGreaterThan(45);
    expect([...offered].filter((method) => !called.has(method))).toEqual([]);
  });
});
