import { beforeEach, expect, it } from "vitest";
import { useTestStores } from "../../local/testing/stores/use-test-stores.ts";
import { deadlineAfter } from "../kernel/deadline.ts";
import { UpstreamError } from "../kernel/errors.ts";
import { storeTraffic } from "../kernel/store-calls/store-traffic.ts";
import { MAX_REQUEST_SIZE } from "./classify-error.ts";
import { combineScripts } from "./combine-scripts.ts";
import type { RedisPort, RedisReply } from "./port.ts";
import { defineScript } from "./script.ts";
import { upstashDatabase } from "./upstash.ts";

const stores = useTestStores("redis");
let port: RedisPort;

beforeEach(() => {
  const scope = { traffic: storeTraffic(Date.now), deadline: deadlineAfter(Date.now, 50_000) };
  const own = upstashDatabase(stores.redis, Date.now).port(scope);
  port = {
    ...own,
    script: (script, keys, args) => own.script(script, keys, args, { timeoutMs: 50_000 }),
  };
});

const define = (body: string) =>
  defineScript<string[], string[], RedisReply>(
    `#!lua flags=allow-key-locking\n${body}\n`,
    (reply) => reply,
  );
const echo = define("if #ARGV > 0 then return { KEYS, ARGV } end");
const push = define("return redis.call('RPUSH', KEYS[1], 1)");

it("gives each call its own keys, arguments and reply, in few commands", async () => {
  let commands = 0;
  const redis = combineScripts({
    ...port,
    script(...call) {
      commands += 1;
      return port.script(...call);
    },
  });
  const calls = Array.from({ length: 60 }, (_, at) => ({
    keys: Array<string>(at % 3).fill(`key-${at}`),
    args: Array<string>(at % 4).fill(`${at}`),
  }));
  const [length, ...replies] = await Promise.all([
    push(redis, ["list"], []),
    ...calls.map(({ keys, args }) => echo(redis, keys, args)),
  ]);
  expect(replies).toEqual(calls.map(({ keys, args }) => (args.length > 0 ? [keys, args] : null)));
  expect({ length, commands }).toEqual({ length: 1, commands: 4 });
});

it("fails a loop with an unknown outcome, and then only the call that is at fault", async () => {
  await define("return redis.call('INCR', KEYS[1])")(port, ["text"], []);
  const redis = combineScripts(port);
  const pushBoth = () => Promise.allSettled(["fine", "text"].map((key) => push(redis, [key], [])));
  const failed = { reason: { outcome: "unknown" } };
  expect(await pushBoth()).toMatchObject([failed, failed]);
  expect(await pushBoth()).toMatchObject([{ value: 2 }, failed]);
});

it("does not report a loop as unapplied if its response is too large", async () => {
  const limited: RedisPort = {
    ...port,
    async script(...call) {
      await port.script(...call);
      const rejection = { fault: "refused", outcome: "not_applied" } as const;
      throw new UpstreamError({ ...rejection, dependency: "redis", storeCode: MAX_REQUEST_SIZE });
    },
  };
  await expect(push(combineScripts(limited), ["large"], [])).rejects.toMatchObject({
    outcome: "unknown",
  });
});
