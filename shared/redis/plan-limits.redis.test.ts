import { describe, it } from "vitest";
import { spyOnLog } from "../../local/testing/spy-on-log.ts";
import { useTestStores } from "../../local/testing/stores/use-test-stores.ts";
import { type Attempts, attemptWrite, type WriteAttempt } from "../kernel/attempts.ts";
import { deadlineAfter } from "../kernel/deadline.ts";
import { storeTraffic } from "../kernel/store-calls/store-traffic.ts";
import { sleep } from "../kernel/time.ts";
import { integer } from "./reply.ts";
import { defineScript } from "./script.ts";
import { upstashDatabase } from "./upstash.ts";

const USED_UP = "ERR max requests limit exceeded. Limit: 500000, Usage: 500006.";
const RATE_LIMITED = "Your database has been temporarily rate-limited, please contact support.";
const FULL = "ERR DB capacity quota exceeded";

const { redis: stores } = useTestStores("redis");

const requests = () => Object.values(stores.http.counters())[0]?.requests ?? 0;

/** A database with a manual clock, and a function that writes to it. */
function connect() {
  let nowMs = 0;
  const clock = () => nowMs;
  const database = upstashDatabase({ url: stores.url, token: stores.token }, clock);
  const deadline = deadlineAfter(clock, 10_000);
  const port = database.port({ traffic: storeTraffic(clock), deadline });
  const attempts: Attempts = { deadline, clock, random: Math.random, sleep };
  const incr = async ({ timeoutMs }: Pick<WriteAttempt, "timeoutMs">) => {
    await port.command(["INCR", "k"], { timeoutMs });
    return { kind: "done" as const };
  };
  return {
    database,
    port,
    pass(ms: number) {
      nowMs += ms;
    },
    write: () => attemptWrite("redis", attempts, incr),
  };
}

describe("a plan limit", () => {
  const limits = [
    [USED_UP, 400, "MAX_REQUESTS"],
    ["ERR This database has reached current Fixed plan limits.", 403, "MAX_REQUESTS"],
    [RATE_LIMITED, 400, "RATE_LIMITED"],
    [`ERR ${RATE_LIMITED}`, 400, "RATE_LIMITED"],
    [FULL, 400, "OOM"],
    ["ERR max request size exceeded", 413, "MAX_REQUEST_SIZE"],
  ] as const;
  for (const [message, status, storeCode] of limits) {
    it(`is final, and nothing was applied: ${message}`, async ({ expect }) => {
      const { write, database } = connect();
      stores.faults.add({ target: "main", kind: "error", status, message });
      const before = requests();
      await expect(write()).rejects.toMatchObject({
        fault: "refused",
        outcome: "not_applied",
        storeCode,
      });
      expect(requests() - before).toBe(1);
      expect(database.outage.state()).toBe("up");
    });
  }

  it("that has been lifted does not fail the next call", async ({ expect }) => {
    const { database, port } = connect();
    stores.faults.add({
      target: "main",
      kind: "error",
      status: 400,
      message: RATE_LIMITED,
      count: 1,
    });
    await expect(port.command(["PING"])).rejects.toMatchObject({ storeCode: "RATE_LIMITED" });
    const clock = () => 0;
    const next = { traffic: storeTraffic(clock), deadline: deadlineAfter(clock, 10_000) };
    expect(await database.port(next).command(["PING"], { timeoutMs: 10_000 })).toBe("PONG");
  });

  it("on commands is probed once a second by a call that has met it", async ({ expect }) => {
    const { database, port, pass, write } = connect();
    stores.faults.add({ target: "main", kind: "error", status: 400, message: USED_UP, count: 1 });
    const before = requests();
    for (let calls = 0; calls < 3; calls += 1) {
      await expect(port.command(["PING"])).rejects.toMatchObject({ storeCode: "MAX_REQUESTS" });
    }
    expect([requests() - before, database.isUsedUp()]).toEqual([1, true]);
    pass(1_000);
    expect((await write()).reply).toEqual({ kind: "done" });
    expect([requests() - before, database.isUsedUp()]).toEqual([2, false]);
  });

  it.for([
    [RATE_LIMITED, "RATE_LIMITED", true],
    [FULL, "OOM", false],
  ] as const)(
    "is remembered for a second: %s",
    async ([message, storeCode, isUsedUp], { expect }) => {
      const { database, port, pass } = connect();
      stores.faults.add({ target: "main", kind: "error", status: 400, message, count: 1 });
      await expect(port.command(["PING"])).rejects.toMatchObject({ storeCode });
      expect([database.recentLimit(), database.isUsedUp()]).toEqual([storeCode, isUsedUp]);
      pass(1_000);
      expect(database.recentLimit()).toBeNull();
    },
  );
});

describe("an unrecognized error", () => {
  it("is logged without the request's data, and is not passed to the caller", async ({
    expect,
  }) => {
    const warn = spyOnLog("warn");
    const { port } = connect();
    for (const message of [FULL, `Region is in maintenance: cart:ann, ${stores.token}`]) {
      stores.faults.add({ target: "main", kind: "error", status: 503, message, count: 1 });
      await expect(port.command(["SET", "cart:ann", "socks"])).rejects.not.toThrow("maintenance");
    }
    expect(warn.mock.calls.flat()).toEqual([
      `The Redis database ${new URL(stores.url).origin} returned an error: Region is in maintenance: *** ***`,
    ]);
  });
});

describe("a store that fills up in the middle of a script", () => {
  const run = async (last: string) => {
    const source = `#!lua flags=allow-key-locking\nredis.call('SET', KEYS[1], 1)\n${last}\n`;
    await defineScript<[string], [], number>(source, integer)(connect().port, ["half"], []);
  };

  it("has applied nothing if the script itself reports the error", async ({ expect }) => {
    const undone = run(`redis.call('DEL', KEYS[1]) return { err = '${FULL}' }`);
    await expect(undone).rejects.toMatchObject({ storeCode: "OOM", outcome: "not_applied" });
  });

  it("may have applied a part if the script was aborted", async ({ expect }) => {
    const stopped = run(`error({ err = '${FULL}' })`);
    await expect(stopped).rejects.toMatchObject({ storeCode: "OOM", outcome: "unknown" });
  });
});
