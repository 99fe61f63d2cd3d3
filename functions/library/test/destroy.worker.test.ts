/** @module Lists and destroys boards, topics and groups, over both transports. */
import { env } from "cloudflare:workers";
import { describe, expect, it } from "vitest";
import { type Kv, originalName, patterns } from "../index.ts";
import { all, BOARD, clientOf, GROUP, newName, TRANSPORTS } from "./transports.ts";

const TOPIC = { partitions: 2, retentionMs: 86_400_000 };
/** Stored as a hash. */
const LONG = "ü".repeat(60);

interface Kind {
  create(kv: Kv, name: string): Promise<unknown>;
  open(kv: Kv, name: string): Pick<ReturnType<Kv["topic"]>, "destroy">;
  /** The number of scores or messages, or the error's code. */
  size(kv: Kv, name: string): Promise<unknown>;
}

const codeOf = ({ code }: { code: string }) => code;
const length = (kv: Kv, name: string) =>
  kv
    .topic(name)
    .stats()
    .then((stats) => stats.length, codeOf);

const KINDS = {
  board: {
    create: (kv, name) => kv.leaderboard(name, BOARD).submit("ann", 1),
    open: (kv, name) => kv.leaderboard(name),
    size: (kv, name) =>
      kv
        .leaderboard(name)
        .top()
        .then(({ total }) => total, codeOf),
  },
  topic: {
    create: (kv, name) => kv.topic(name, TOPIC).send(1),
    open: (kv, name) => kv.topic(name),
    size: length,
  },
  group: {
    async create(kv, name) {
      await kv.topic(name, TOPIC).send(1);
      await kv.topic(name).group(name, GROUP).waiting();
    },
    open: (kv, name) => kv.topic(name).group(name),
    size: (kv, name) =>
      all(kv.topic(name).group(name).waiting()).then((found) => found.length, codeOf),
  },
} satisfies Record<string, Kind>;

async function storedTopic(kv: Kv, prefix: string) {
  const listed = await kv.request("GET /line-streams/topics", { query: { prefix } });
  const path = { topic: `${listed.data?.topics[0]?.topic}` };
  return (await kv.request("GET /line-streams/topics/{topic}", { path })).data;
}

describe.for(Object.entries(TRANSPORTS))("%s", ([, transport]) => {
  const kv = transport();

  describe.for(Object.entries(KINDS))("destroy of a %s", ([kind, { create, open, size }]) => {
    it("spares similar names and other tenants, and can be repeated", async () => {
      const start = newName();
      const name = `${start}|a`;
      const similar = [start, `${start}=7Ca`, `${name}:b`];
      const stranger = patterns(env, { tenant: "other", deadlineMs: 30_000 });
      await Promise.all([create(stranger, name), ...[name, ...similar].map((n) => create(kv, n))]);
      await open(kv, name).destroy();
      await open(kv, name).destroy({ deadlineMs: 30_000 });
      expect(await size(kv, name)).toBe(`no_such_${kind}`);
      const spared = [size(stranger, name), ...similar.map((other) => size(kv, other))];
      expect(await Promise.all(spared)).toEqual([1, 1, 1, 1]);
    });

    it("rejects any argument but its options", async () => {
      const name = newName();
      await create(kv, name);
      for (const argument of ["ann", undefined, ["ann"], { key: "ann" }]) {
        await expect(open(kv, name).destroy(argument as never)).rejects.toMatchObject({
          code: "usage_error",
          detail: expect.stringContaining(`destroy erases the whole ${kind}`),
        });
      }
      expect(await size(kv, name)).toBe(1);
    });
  });

  it("destroy neither stores nor compares a definition", async () => {
    const name = newName();
    await KINDS.board.create(kv, name);
    await kv.leaderboard(name, { mode: "best" }).destroy();
    expect(await KINDS.board.size(kv, name)).toBe("no_such_board");
    await kv.topic(name, TOPIC).group("g", GROUP).destroy();
    expect(await length(kv, name)).toBe("no_such_topic");
  });

  it("a read with a definition recreates a destroyed board", async () => {
    const name = newName();
    await KINDS.board.create(kv, name);
    await kv.leaderboard(name).destroy();
    expect(await kv.leaderboard(name, BOARD).rank("ann")).toBeNull();
    expect(await KINDS.board.size(kv, name)).toBe(0);
  });

  it.for(["", LONG])("a send recreates a destroyed topic with its definition: %s", async (end) => {
    const prefix = newName();
    const topic = kv.topic(prefix + end, TOPIC);
    await topic.send(1);
    for await (const listed of kv.topics({ prefix })) await listed.topic.destroy();
    await topic.send(2);
    expect(await storedTopic(kv, prefix)).toMatchObject(TOPIC);
    expect(await length(kv, prefix + end)).toBe(1);
  });

  it("lists the names that the methods take, with handles that reach hashed ones too", async () => {
    const start = newName();
    const prefix = `${start}|`;
    for (const name of [start, `${prefix}a`, `${prefix}b`, prefix + LONG])
      await Promise.all([KINDS.board.create(kv, name), KINDS.topic.create(kv, name)]);
    const boards = await all(kv.leaderboards({ prefix, limit: 2 }));
    const topics = await all(kv.topics({ prefix, limit: 2 }));
    const names = [null, `${prefix}a`, `${prefix}b`];
    expect(new Set(boards.map(({ name }) => name))).toEqual(new Set(names));
    expect(topics.map(({ name }) => name)).toEqual(names);
    for (const { leaderboard } of boards) await leaderboard.destroy();
    for (const { topic } of topics) await topic.destroy();
    const rest = { prefix: start };
    const remaining = await all(kv.leaderboards(rest));
    expect(new Set(remaining.map(({ name }) => name))).toEqual(new Set([start]));
    expect(await kv.topics(rest)).toMatchObject({ topics: [{ name: start }], cursor: null });
  });

  it.for(["leaderboards", "topics"] as const)("%s rejects a bare prefix", async (method) => {
    await expect(kv[method]("inbox:" as never)).rejects.toThrow(`${method} takes its options as`);
  });

  it("a listed topic with a hashed name escapes the names of its groups", async () => {
    const prefix = newName();
    const topic = kv.topic(prefix + LONG, TOPIC);
    await topic.group("a|b", GROUP).waiting();
    const groups = async () => (await topic.stats()).groups.map(({ group }) => originalName(group));
    expect(await groups()).toEqual(["a|b"]);
    for await (const listed of kv.topics({ prefix })) await listed.topic.group("a|b").destroy();
    expect(await groups()).toEqual([]);
  });

  it.for(["topic", "group"] as const)(
    "a waiting consumer with a definition outlives the destruction of its %s",
    async (kind) => {
      const topic = kv.topic(newName(), TOPIC);
      const group = topic.group("g", GROUP);
      const [stop, seen] = [new AbortController(), [] as unknown[]];
      await topic.send("before");
      const consuming = group.consume(({ payload }) => seen.push(payload), {
        signal: stop.signal,
        onError() {},
      });
      await expect
        .poll(async () => seen.length === 1 && (await topic.stats()).groups[0]?.pending)
        .toBe(0);
      await { topic, group }[kind].destroy();
      await topic.send("after");
      // A new group starts at the earliest message that the topic retains.
      const expected = ["after", "before", ...(kind === "group" ? ["before"] : [])];
      await expect.poll(() => seen.toSorted()).toEqual(expected);
      stop.abort();
      await consuming;
    },
  );

  it.for(["board", "topic"] as const)("writers outlive the destruction of a %s", async (kind) => {
    const { create, open, size } = KINDS[kind];
    const name = newName();
    const write = async () => {
      // Only a destruction between a definition and its write can fail the write.
      for (let count = 0; count < 5; count += 1)
        await create(kv, name).catch((error) => expect(error.code).toBe(`no_such_${kind}`));
    };
    await create(kv, name);
    await Promise.all([write(), write(), open(kv, name).destroy()]);
    await open(kv, name).destroy();
    await create(kv, name);
    expect(await size(kv, name)).toBe(1);
  });
});

it.for<readonly [string, (kv: Kv, name: string) => Promise<unknown>]>([
  ["board.destroy", (kv, name) => kv.leaderboard(name).destroy()],
  ["board.setMetadata", (kv, name) => kv.leaderboard(name).setMetadata("ann", 1)],
  ["topic.destroy", (kv, name) => kv.topic(name).destroy()],
  ["group.destroy", (kv, name) => kv.topic(name).group("g").destroy()],
])("%s is not retried after a lost response", async ([, write]) => {
  let requests = 0;
  const losing = clientOf(env, (deliver) => async (url, init) => {
    requests += 1;
    await (await deliver(url, init)).text();
    throw new TypeError("Network connection lost.");
  });
  await expect(write(losing, newName())).rejects.toMatchObject({ outcome: "unknown" });
  expect(requests).toBe(1);
});
