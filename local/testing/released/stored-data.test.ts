/** Starts this version on the data of each recorded release, reads it, and goes on working with it. */
import { statSync } from "node:fs";
import { afterAll, beforeAll, describe, it } from "vitest";
import type { Client } from "../../../shared/client/index.ts";
import { VERSION } from "../../../shared/version.ts";
import { callRedis } from "../processes/stack-calls.ts";
import { freeBases, type StartedStack, startStack } from "../processes/started-stack.ts";
import { useTempDir } from "../temp-dir.ts";
import {
  clientOf,
  ERASED_STORE,
  GROUP,
  HALF_RESTORED_STORE,
  IMPORT,
  keyValuePatterns,
  OUTBOX,
  PAUSED_GROUP,
  PROFILE,
  RAISED_RULE,
  REDRIVEN_GROUP,
  RESOURCE,
  RULE,
  type Sample,
  STALE_FOR_A_DAY,
  TIMERS,
} from "./sample.ts";
import { fixturePath, recordedVersions, restoreFixture } from "./stored-data.ts";

it("has a small fixture of the latest release", ({ expect }) => {
  expect(recordedVersions(), "Run: npm run record-release").toContain(VERSION);
  expect(statSync(fixturePath(VERSION)).size).toBeLessThan(1e6);
});

describe.for(recordedVersions())("the data of %s", (version) => {
  const dataDir = useTempDir();
  let sample: Sample;
  let running: StartedStack;
  let kv: Client;

  beforeAll(async () => {
    sample = await restoreFixture(fixturePath(version), dataDir);
    running = await startStack({ bases: await freeBases(), dataDir });
    kv = clientOf(running.stack);
  });
  afterAll(() => running?.stop());

  /** Reads a field of the quorum's record `profile` on every node, because a round may prepare on any two. */
  const quorumFields = (field: string) =>
    Promise.all(
      running.stack.redis.nodes.map(async (node) => {
        const record = String(await callRedis(node, "KEYS", "*quorum-consistency*profile*"));
        return await callRedis(node, "HGET", record, field);
      }),
    );

  // The following tests read and replace this record.
  if (version !== "0.9.0") {
    it("quorum-consistency has a record with an idle promise", async ({ expect }) => {
      const idle = await quorumFields("idle");
      const node = idle.findIndex((ballot) => ballot !== null);
      const promised = (await quorumFields("promised"))[node];
      expect(promised).toBeTypeOf("string");
      expect(idle[node]).toBe(promised);
    });
  }

  if (!["0.9.0", "0.10.0"].includes(version)) {
    it("quorum-consistency has a record with a lease", async ({ expect }) => {
      expect(await quorumFields("lease")).toContainEqual(expect.stringMatching(/^\d+ \d+ [a-z]+$/));
    });

    it("cache-aside serves an expired value while it refreshes it", async ({ expect }) => {
      const rate = () => kv.cached("rate", () => 4, STALE_FOR_A_DAY);
      expect(await rate()).toBe(3);
      await expect.poll(rate).toBe(4);
    });
  }

  it.for([
    "bloom-sstable",
    "cache-aside",
    "coordinator-ring",
    "quorum-consistency",
    "sharding-replica",
  ] as const)("%s has its values, versions and deletions", async (id, { expect }) => {
    const values = keyValuePatterns(kv)[id];
    const ifVersion = sample.versions[id];
    expect(await values.entry("profile")).toMatchObject({ value: PROFILE, version: ifVersion });
    expect(await values.getMany(["deleted", "visits"])).toEqual([null, 7]);
    const keys: string[] = [];
    for await (const { key } of values.list()) keys.push(key);
    expect(keys.sort()).toEqual(["profile", "visits"]);
    const written = await values.set("profile", "new", { ifVersion: `${ifVersion}` });
    expect(written.version).not.toBe(ifVersion);
    expect(await values.get("profile")).toBe("new");
  });

  it("bloom-sstable sends the messages of a batch, and stays intact", async ({ expect }) => {
    const users = kv.store("users");
    const send = [{ topic: "visits", payload: "counted" }];
    await users.batch([], { increments: [{ key: "visits" }], send });
    await expect
      .poll(() => kv.topic("visits").retained())
      .toMatchObject({ messages: [{ payload: "counted" }] });
    expect(await users.get("visits")).toBe(8);
    const { data } = await kv.request("POST /bloom-sstable/stores/{store}/verify", {
      path: { store: "users" },
    });
    expect(data).toMatchObject({ corrupt: [], cursor: null });
  });

  it("cache-aside serves a cached value until it is forgotten", async ({ expect }) => {
    const price = () => kv.cached("price", () => 15, { ttlMs: 86_400_000 });
    expect(await price()).toBe(12);
    await kv.forget("price");
    expect(await price()).toBe(15);
  });

  it("distributed-lock rejects an older fencing token, and grants a newer one", async ({
    expect,
  }) => {
    const stale = { path: RESOURCE, body: { fence: sample.fence - 1 } };
    const { error } = await kv.request(
      "POST /distributed-lock/{space}/fences/{resource}/check",
      stale,
    );
    expect(error).toMatchObject({ code: "stale_fence", highest: sample.fence });
    expect(await kv.lock("invoices", (held) => held.fence)).toBeGreaterThan(sample.fence);
  });

  it("rate-limiting has its policy, and goes on counting", async ({ expect }) => {
    expect(await kv.rateLimit("stored").check("ann")).toMatchObject({ limit: 10, remaining: 6 });
    expect(await kv.limiter({ name: "inline", ...RULE }).check("ann")).toMatchObject({
      remaining: 5,
    });
  });

  it("leaderboard adds to its scores, and remembers who was first", async ({ expect }) => {
    const arena = kv.leaderboard("arena");
    await arena.submit("bob", 25);
    expect((await arena.top()).entries).toMatchObject([
      { rank: 1, member: "bob", score: 30 },
      { rank: 2, member: "zoe", score: 20 },
      { rank: 3, member: "ann", score: 20 },
    ]);
  });

  const readSession = async (Cookie: string) => {
    const Authorization = `Bearer ${running.stack.key}`;
    const headers = { Authorization, Cookie, "Kv-Deadline-Ms": "10000" };
    return (await fetch(`${running.stack.url}/session-store/session`, { headers })).json();
  };

  const poll = async (path: typeof GROUP) => {
    const { data } = await kv.request("POST /line-streams/topics/{topic}/groups/{group}/poll", {
      path,
      body: { consumer: "new", max: 9, waitMs: 0 },
    });
    return data?.messages;
  };

  if (!["0.9.0", "0.10.0", "0.11.0", "0.12.0"].includes(version)) {
    it("line-streams keeps a group paused until it is resumed", async ({ expect }) => {
      const topic = kv.topic(PAUSED_GROUP.topic);
      expect(await poll(PAUSED_GROUP)).toEqual([]);
      expect((await topic.stats()).groups).toMatchObject([{ pausedAt: expect.any(Number) }]);
      await topic.group(PAUSED_GROUP.group).resume();
      expect(await poll(PAUSED_GROUP)).toMatchObject([{ payload: "held", deliveries: 1 }]);
    });
  }

  if (!["0.9.0", "0.10.0", "0.11.0", "0.12.0", "0.13.0"].includes(version)) {
    it("bloom-sstable sends its pending message once the topic has room", async ({ expect }) => {
      const path = { store: OUTBOX.store };
      const { data } = await kv.request("GET /bloom-sstable/stores/{store}/stats", { path });
      expect(data?.outbox).toMatchObject([{ topic: OUTBOX.topic, messages: 1 }]);
      const handled: unknown[] = [];
      const stop = new AbortController();
      const group = kv.topic(OUTBOX.topic).group(OUTBOX.group);
      const consuming = group.consume(({ payload }) => handled.push(payload), {
        signal: stop.signal,
      });
      try {
        // The message is old, so the store retries promptly only while it gets calls.
        const callStore = () =>
          kv
            .store(OUTBOX.store)
            .get("invoice")
            .then(() => handled);
        await expect
          .poll(callStore, { timeout: 120_000, interval: 500 })
          .toEqual(["first", "unsent"]);
      } finally {
        stop.abort();
        await consuming;
      }
    });
  }

  if (version.localeCompare("0.17.0", "en", { numeric: true }) >= 0) {
    it("rate-limiting keeps an operator's change while the code is unchanged", async ({
      expect,
    }) => {
      const { limit } = RAISED_RULE;
      expect(await kv.rateLimit("raised", RULE).check("ann")).toMatchObject({ limit });
    });

    it("line-streams delivers a redriven message", async ({ expect }) => {
      expect(await poll(REDRIVEN_GROUP)).toMatchObject([{ payload: "redriven", deliveries: 1 }]);
    });

    it("session-store accepts a cookie that ends with the browser", async ({ expect }) => {
      expect(sample.browserCookie).toContain("=1b+");
      await expect
        .poll(() => readSession(`${sample.browserCookie}`))
        .toMatchObject({ userId: "zoe" });
    });
  }

  if (version.localeCompare("0.18.0", "en", { numeric: true }) >= 0) {
    it("bloom-sstable has its timers, and sends them", async ({ expect }) => {
      const { store, topic, keys } = TIMERS;
      for (const key of keys) {
        const entry = await kv.store(store).entry(key);
        expect(entry?.timer).toEqual({ topic, at: entry?.value });
        const input = { path: { store }, body: { key } };
        const { data } = await kv.request("POST /bloom-sstable/stores/{store}/timers/send", input);
        expect(data).toMatchObject({ sent: 1 });
      }
      const sentKeys = async () => {
        const { messages } = await kv.topic<{ key: string }>(topic).retained();
        return new Set(messages.map(({ payload }) => payload.key));
      };
      await expect.poll(sentKeys).toEqual(new Set(keys));
    });

    it("bloom-sstable remembers an erased store and an unfinished import", async ({ expect }) => {
      const begin = async (store: string) => {
        const input = { path: { store }, body: { ...IMPORT, run: "second", ifNew: true } };
        return (await kv.request("PUT /bloom-sstable/stores/{store}/import", input)).data;
      };
      expect(await begin(ERASED_STORE)).toMatchObject({ kind: "erased" });
      expect(await begin(HALF_RESTORED_STORE)).toMatchObject({
        earlier: { run: IMPORT.run, isComplete: false },
      });
    });
  }

  // The next test shows that the pause has lost nothing.
  it("line-streams pauses and resumes a group that has never been paused", async ({ expect }) => {
    const topic = kv.topic(GROUP.topic);
    const { groups } = await topic.stats();
    expect(groups.map(({ pausedAt }) => pausedAt)).toEqual([undefined]);
    await topic.group(GROUP.group).pause();
    expect(await poll(GROUP)).toEqual([]);
    expect((await topic.stats()).groups).toMatchObject([
      { pausedAt: expect.any(Number), lag: 1, pending: 1, dead: 1 },
    ]);
    await topic.group(GROUP.group).resume();
  });

  it("line-streams has each message in the state in which it was left", async ({ expect }) => {
    const topic = kv.topic(GROUP.topic);
    const group = topic.group(GROUP.group);
    expect(await topic.cancel("reminder")).toMatchObject({ cancelled: 1 });
    expect((await group.deadLetters()).deadLetters).toMatchObject([
      { payload: "dead", lastError: "no such user" },
    ]);
    await group.redrive();
    await topic.send("new");
    const handled = new Set<unknown>();
    const stop = new AbortController();
    const consuming = group.consume(({ payload }) => handled.add(payload), { signal: stop.signal });
    try {
      await expect.poll(() => [...handled].sort()).toEqual(["dead", "new", "pending", "unread"]);
    } finally {
      stop.abort();
      await consuming;
    }
  });

  it("session-store accepts the cookie until the user is signed out", async ({ expect }) => {
    const read = () => readSession(sample.cookie);
    await expect.poll(read).toMatchObject({ userId: "ann", data: PROFILE, cart: { pen: 2 } });
    expect(await kv.sessions("ann").list()).toMatchObject([{ device: "phone" }]);
    await kv.sessions("ann").endAll();
    await expect.poll(read).toMatchObject({ code: "no_session" });
  });
});
