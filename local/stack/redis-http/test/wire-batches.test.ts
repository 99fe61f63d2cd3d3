import { afterAll, beforeAll, beforeEach, describe, it } from "vitest";
import { PIPELINE_COMMANDS_MAX } from "../wire/json-command.ts";
import { type Fixture, startFixture } from "./fixture.ts";

describe("batches through redis-http", () => {
  let fixture: Fixture;
  beforeAll(async () => {
    fixture = await startFixture();
  });
  afterAll(() => fixture.stop());
  beforeEach(async () => {
    await fixture.redis.flushall();
  });

  const pipeline = (commands: unknown, headers: Record<string, string> = {}) =>
    fixture.sendHttp({ path: "/pipeline", body: JSON.stringify(commands), headers });
  const transaction = (commands: unknown) =>
    fixture.sendHttp({ path: "/multi-exec", body: JSON.stringify(commands) });

  describe("pipelines", () => {
    it("returns 200 with one result per command, and a failing command does not affect the others", async ({
      expect,
    }) => {
      const response = await pipeline([
        ["SET", "a", "1"],
        ["LPUSH", "a", "x"],
        ["noSuch"],
        ["BLPOP", "a", 0],
        ["EVALSHA", "0000000000000000000000000000000000000000", 0],
        ["INCR", "a"],
      ]);
      expect(response.status).toBe(200);
      expect(response.json()).toEqual([
        { result: "OK" },
        { error: "WRONGTYPE Operation against a key holding the wrong kind of value" },
        { error: expect.stringMatching(/^ERR unknown command 'noSuch'/) },
        { error: expect.stringMatching(/^ERR Command is not available: 'BLPOP'/) },
        { error: expect.stringMatching(/^NOSCRIPT No matching script\.(?: Please use EVAL\.)?$/) },
        { result: 2 },
      ]);
    });

    it("runs 1,000 commands in order", async ({ expect }) => {
      const response = await pipeline(Array.from({ length: 1_000 }, () => ["INCR", "n"]));
      expect(response.json()).toEqual(
        Array.from({ length: 1_000 }, (_, index) => ({ result: index + 1 })),
      );
    });

    it("rejects a body that is not a list of commands, and applies nothing", async ({ expect }) => {
      const wrong: readonly [string, string][] = [
        ["", "EOF"],
        ["[", "ERR failed to parse pipeline request"],
        ['{"a":1}', "ERR failed to parse pipeline request"],
        ["[]", "ERR empty pipeline request"],
        ['["SET","a","1"]', "expected JSON array"],
        ['[["SET","a","1"],[]]', "ERR empty command"],
        ['[["SET","a","1"],["SET","b",null]]', "ERR null args are not supported"],
        ['[["SET","a",{"b":1}]]', 'ERR unsupported arg type: "{": json.Delim'],
        ['[["SET","a",[1]]]', 'ERR unsupported arg type: "[": json.Delim'],
        [
          `[${'["SET","a","1"],'.repeat(PIPELINE_COMMANDS_MAX)}["PING"]]`,
          "ERR at most 100000 commands in one request",
        ],
      ];
      for (const [body, error] of wrong) {
        const response = await fixture.sendHttp({ path: "/pipeline", body });
        expect([body, response.status, response.json()]).toEqual([body, 400, { error }]);
      }
      expect(await fixture.redis.dbsize()).toBe(0);
    });
  });

  describe("transactions", () => {
    it("keeps what succeeded when a command fails while running", async ({ expect }) => {
      const response = await transaction([
        ["SET", "a", "1"],
        ["LPUSH", "a", "x"],
        ["INCR", "a"],
      ]);
      expect(response.status).toBe(200);
      expect(response.json()).toEqual([
        { result: "OK" },
        { error: "WRONGTYPE Operation against a key holding the wrong kind of value" },
        { result: 2 },
      ]);
    });

    it("applies nothing when a command is rejected at queueing", async ({ expect }) => {
      const response = await transaction([["SET", "a", "1"], ["GET"]]);
      expect(response.status).toBe(400);
      expect(response.json()).toEqual({
        error: "EXECABORT Transaction discarded because of previous errors.",
      });
      expect(await fixture.redis.get("a")).toBeNull();
    });

    it("applies nothing when a command is not available", async ({ expect }) => {
      const response = await transaction([
        ["SET", "a", "1"],
        ["WATCH", "a"],
      ]);
      expect(response.status).toBe(400);
      expect(response.json()).toEqual({
        error: expect.stringMatching(/^ERR Command is not available: 'WATCH'/),
      });
      expect(await fixture.redis.get("a")).toBeNull();
    });

    it("never interleaves concurrent transactions and commands", async ({ expect }) => {
      const responses = await Promise.all(
        Array.from({ length: 60 }, (_, index) =>
          index % 3 === 2
            ? fixture.command("INCR", "shared")
            : transaction(Array.from({ length: 20 }, () => ["INCR", "shared"])),
        ),
      );
      const seen: number[] = [];
      for (const response of responses) {
        const json = response.json() as { result: number } | { result: number }[];
        const counts = [json].flat().map(({ result }) => result);
        counts.forEach((count, index) => {
          expect(count).toBe((counts[0] ?? 0) + index);
        });
        seen.push(...counts);
      }
      expect(seen.sort((a, b) => a - b)).toEqual(
        Array.from({ length: 40 * 20 + 20 }, (_, index) => index + 1),
      );
    });
  });
});
