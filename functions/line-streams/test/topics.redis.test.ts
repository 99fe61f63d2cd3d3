import { describe, inject, it } from "vitest";
import { deleteTopic } from "../delete.ts";
import { listTopics, putTopic } from "../topics.ts";
import { createFixture, type Fixture } from "./fixture.ts";

const DEFINITION = { partitions: 1, maxLength: null, retentionMs: null };

async function fixtureWith(names: readonly string[]): Promise<Fixture> {
  const fixture = createFixture(inject("redis"));
  for (const name of names) await putTopic(fixture.request(), name, DEFINITION);
  return fixture;
}

const page = (fixture: Fixture, { prefix = "", limit = 100, after = "" } = {}) =>
  listTopics(fixture.request(), { prefix, limit, after });

describe("the list of topics", () => {
  it("contains every topic on one of its pages, sorted", async ({ expect }) => {
    const names = ["b", "a:2", "a", "B", "a~1"];
    const fixture = await fixtureWith(names);
    const listed: string[] = [];
    let after: string | null = "";
    while (after !== null) {
      const { topics, next } = await page(fixture, { limit: 2, after });
      listed.push(...topics);
      after = next;
    }
    expect(listed).toEqual([...names].sort());
  });

  it("ends with a page that is full", async ({ expect }) => {
    const fixture = await fixtureWith(["a", "b"]);
    expect(await page(fixture, { limit: 2 })).toEqual({ topics: ["a", "b"], next: null });
  });

  it("contains only topics that begin with the prefix", async ({ expect }) => {
    const fixture = await fixtureWith(["mail", "mails:eu", "my-mail", "Mail"]);
    expect((await page(fixture, { prefix: "mail" })).topics).toEqual(["mail", "mails:eu"]);
  });

  it("omits deleted topics and those of other deployments", async ({ expect }) => {
    await fixtureWith(["other"]);
    const fixture = await fixtureWith(["a", "b"]);
    await deleteTopic(fixture.request(), "a");
    expect((await page(fixture)).topics).toEqual(["b"]);
  });

  it("includes topics stored by version 543c6cd", async ({ expect }) => {
    const fixture = await fixtureWith([]);
    const redis = fixture.inspect();
    const { topics, topic } = fixture.keys("old");
    await redis.command(["HSET", topic, "config", "1 r 1 4 - -"]);
    await redis.command(["SADD", topics, "old"]);
    expect((await page(fixture)).topics).toEqual(["old"]);
  });

  it("reflects what an earlier version has concurrently created and deleted", async ({
    expect,
  }) => {
    const fixture = await fixtureWith(["a", "b", "c"]);
    const redis = fixture.inspect();
    const { topics } = fixture.keys("x");
    await redis.command(["SREM", topics, "b"]);
    await redis.command(["SADD", topics, "d"]);
    for (let times = 0; times < 2; times += 1) {
      expect((await page(fixture)).topics).toEqual(["a", "c", "d"]);
      await fixture.settled();
    }
    expect(await page(fixture, { prefix: "d" })).toEqual({ topics: ["d"], next: null });
  });

  it("continues after any name, even that of a deleted topic", async ({ expect }) => {
    const fixture = await fixtureWith(["a", "b:1", "b:2", "c"]);
    expect((await page(fixture, { after: "a~" })).topics).toEqual(["b:1", "b:2", "c"]);
    expect((await page(fixture, { after: "a", prefix: "b" })).topics).toEqual(["b:1", "b:2"]);
    expect((await page(fixture, { after: "c", prefix: "b" })).topics).toEqual([]);
  });
});
