import { describe, inject, it } from "vitest";
import { removeTopic } from "../delete.ts";
import { listTopics, putTopic } from "../topics.ts";
import { createStand, type Stand } from "./fixture.ts";

const DEFINITION = { partitions: 1, maxLength: null, retentionMs: null };

async function standWith(names: readonly string[]): Promise<Stand> {
  const stand = createStand(inject("redis"));
  for (const name of names) await putTopic(stand.request(), name, DEFINITION);
  return stand;
}

const page = (stand: Stand, { prefix = "", limit = 100, after = "" } = {}) =>
  listTopics(stand.request(), { prefix, limit, after });

describe("the list of topics", () => {
  it("has every topic in one of its pages, sorted", async ({ expect }) => {
    const names = ["b", "a:2", "a", "B", "a~1"];
    const stand = await standWith(names);
    const listed: string[] = [];
    let after: string | null = "";
    while (after !== null) {
      const { topics, next } = await page(stand, { limit: 2, after });
      listed.push(...topics);
      after = next;
    }
    expect(listed).toEqual([...names].sort());
  });

  it("ends with a page that is full", async ({ expect }) => {
    const stand = await standWith(["a", "b"]);
    expect(await page(stand, { limit: 2 })).toEqual({ topics: ["a", "b"], next: null });
  });

  it("has only topics that begin with the prefix", async ({ expect }) => {
    const stand = await standWith(["mail", "mails:eu", "my-mail", "Mail"]);
    expect((await page(stand, { prefix: "mail" })).topics).toEqual(["mail", "mails:eu"]);
  });

  it("has no deleted topic, and none of another deployment", async ({ expect }) => {
    await standWith(["other"]);
    const stand = await standWith(["a", "b"]);
    await removeTopic(stand.request(), "a");
    expect((await page(stand)).topics).toEqual(["b"]);
  });

  it("has topics as version 543c6cd stored them", async ({ expect }) => {
    const stand = await standWith([]);
    const { redis } = stand.request();
    const { topics, topic } = stand.keys("old");
    await redis.command(["HSET", topic, "config", "1 r 1 4 - -"]);
    await redis.command(["SADD", topics, "old"]);
    expect((await page(stand)).topics).toEqual(["old"]);
  });

  it("knows what an earlier version has created and deleted beside this one", async ({
    expect,
  }) => {
    const stand = await standWith(["a", "b", "c"]);
    const { redis } = stand.request();
    const { topics } = stand.keys("x");
    await redis.command(["SREM", topics, "b"]);
    await redis.command(["SADD", topics, "d"]);
    for (let times = 0; times < 2; times += 1) {
      expect((await page(stand)).topics).toEqual(["a", "c", "d"]);
      await stand.settled();
    }
    expect(await page(stand, { prefix: "d" })).toEqual({ topics: ["d"], next: null });
  });

  it("goes on behind any name, also one that is no topic any more", async ({ expect }) => {
    const stand = await standWith(["a", "b:1", "b:2", "c"]);
    expect((await page(stand, { after: "a~" })).topics).toEqual(["b:1", "b:2", "c"]);
    expect((await page(stand, { after: "a", prefix: "b" })).topics).toEqual(["b:1", "b:2"]);
    expect((await page(stand, { after: "c", prefix: "b" })).topics).toEqual([]);
  });
});
