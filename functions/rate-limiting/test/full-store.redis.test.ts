import { sha1 } from "@noble/hashes/legacy.js";
import { bytesToHex, utf8ToBytes } from "@noble/hashes/utils.js";
import { describe, it } from "vitest";
import { stoppedTime } from "../../../local/testing/faults/stopped-time.ts";
import { useTestStores } from "../../../local/testing/stores/use-test-stores.ts";
import type { RedisPort } from "../../../shared/redis/port.ts";
import { checkByName } from "../check.ts";
import { deletePolicy, readPolicy } from "../policies.ts";
import { ALGORITHMS } from "../policy.ts";
import { redisStore } from "../redis/redis-store.ts";
import { settleUsage } from "../settle-usage.ts";
import { readUsage, resetUsage } from "../usage.ts";
import { createCalls } from "./calls.ts";
import { createFixture, MONTH_MS } from "./fixture.ts";

const { redis, direct } = useTestStores("redis");

/** A store that fills up in the middle of each script: it rejects every SET but the first. */
function fullAfterOneSet(port: RedisPort): RedisPort {
  const front = `
local store, sets = redis, 0
local redis = setmetatable({}, { __index = store })
function redis.call(name, ...)
  if name == 'SET' then sets = sets + 1 end
  if name == 'SET' and sets > 1 then error({ err = 'ERR DB capacity quota exceeded' }) end
  return store.call(name, ...)
end
function redis.pcall(...)
  local is_done, reply = pcall(redis.call, ...)
  return is_done and reply or { err = 'ERR DB capacity quota exceeded' }
end`.replaceAll("\n", " ");
  return {
    command: (args, options) => port.command(args, options),
    script(script, keys, args, options) {
      const source = script.source.replace("\n", `\n${front}\n`);
      const changed = { ...script, source, sha1: bytesToHex(sha1(utf8ToBytes(source))) };
      return port.script(changed, keys, args, options);
    },
  };
}

describe("a store that is full", () => {
  it("never reports a policy as deleted while it still exists", async ({ expect }) => {
    const fixture = createFixture(redis, stoppedTime());
    const name = await createCalls(fixture).newPolicy({ algorithm: "fixed-window" });
    const access = fixture.request();
    const full = { ...access, store: redisStore(fullAfterOneSet(access.redis), fixture.space) };
    await expect(deletePolicy(full, name)).rejects.toMatchObject({ fault: "refused" });
    expect(await readPolicy(fixture.request(), name)).not.toBeNull();
  });

  it("never records a settlement that it has rejected", async ({ expect }) => {
    const fixture = createFixture(redis, stoppedTime());
    const calls = createCalls(fixture);
    const name = await calls.newPolicy({ limit: 10, windowMs: MONTH_MS });
    await calls.check(name, "ann", 6);
    const policy = await readPolicy(fixture.request(), name);
    if (policy === null) throw new Error("no policy");
    const access = fixture.request();
    const full = { ...access, store: redisStore(fullAfterOneSet(access.redis), fixture.space) };
    const settlement = { policy, key: "ann", units: -4 };
    await expect(settleUsage(full, settlement, "job-1")).rejects.toMatchObject({
      fault: "refused",
    });
    expect(await readUsage(fixture.request(), policy, "ann")).toMatchObject({ remaining: 4 });
    const settled = { isReplay: false, units: -4, facts: { remaining: 8 } };
    expect(await settleUsage(fixture.request(), settlement, "job-1")).toMatchObject(settled);
  });

  it("resets a key even if it cannot record that", async ({ expect, onTestFinished }) => {
    const fixture = createFixture(redis, stoppedTime());
    const calls = createCalls(fixture);
    const name = await calls.newPolicy({ limit: 10, windowMs: MONTH_MS });
    await calls.check(name, "ann", 6);
    const policy = await readPolicy(fixture.request(), name);
    if (policy === null) throw new Error("no policy");
    await direct.acl("SETUSER", "default", "-set");
    onTestFinished(async () => void (await direct.acl("SETUSER", "default", "+@all")));
    await resetUsage(fixture.request(), policy, "ann");
    expect(await readUsage(fixture.request(), policy, "ann")).toMatchObject({ remaining: 10 });
  });

  it("rejects checks and settlements before they begin", async ({ expect }) => {
    const fixture = createFixture(redis, stoppedTime());
    const calls = createCalls(fixture);
    const definition = { limit: 10, windowMs: MONTH_MS } as const;
    const names: string[] = [];
    for (const algorithm of ALGORITHMS) {
      names.push(await calls.newPolicy({ ...definition, algorithm }));
    }
    names.push(await calls.newPolicy(definition));
    const [gcra = "", other = ""] = [names[0], names.at(-1)];
    for (const name of names) await calls.check(name, "ann", 3);
    const policies = await Promise.all(names.map((name) => readPolicy(fixture.request(), name)));

    await direct.config("SET", "maxmemory", "1");
    const rejected = { fault: "refused", outcome: "not_applied" };
    const both = [gcra, other].map((policy) => ({ policy, key: "ann", cost: 1 }));
    await expect(checkByName(fixture.request(), both)).rejects.toMatchObject(rejected);
    for (const [i, name] of names.entries()) {
      const policy = policies[i];
      if (!policy) throw new Error("no policy");
      await expect(calls.check(name), name).rejects.toMatchObject(rejected);
      const settlement = settleUsage(fixture.request(), { policy, key: "ann", units: -1 }, null);
      await expect(settlement).rejects.toMatchObject(rejected);
    }

    await direct.config("SET", "maxmemory", "0");
    for (const [i, name] of names.entries()) {
      const policy = await readPolicy(fixture.request(), name);
      expect(policy).toEqual(policies[i]);
      if (!policy) throw new Error("no policy");
      const usage = await readUsage(fixture.request(), policy, "ann");
      expect(usage, policy.algorithm).toMatchObject({ remaining: 7 });
    }
  });
});
