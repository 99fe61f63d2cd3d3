import { describe, it } from "vitest";
import { withStoreClock } from "../../../../local/testing/stores/store-clock.ts";
import { useDirectRedis } from "../../../../local/testing/stores/use-test-stores.ts";
import { UpstreamError } from "../../../../shared/kernel/errors.ts";
import type { WakeAction } from "../../../../shared/protocols/waiting/monitor.ts";
import type { RedisPort } from "../../../../shared/redis/port.ts";
import { consume } from "../../consume.ts";
import { createCalls, GROUP } from "../calls.ts";
import { createFixture, virtualTime } from "../fixture.ts";

const port = useDirectRedis();
const WAIT_MS = 20_000;
const RECEIVED = { messages: [{ payload: '"a"', deliveries: 1 }] };

interface Trouble {
  /** How the poll's wait ends, at which point there is a message. */
  readonly wake: WakeAction;
  /** How long the machine stalls while the next fetch is on its way. */
  readonly stallMs?: number;
  /** How many fetches in a row are stalled. */
  readonly stalls?: number;
  /** How long Redis is unreachable from then on. */
  readonly outageMs?: number;
}

/** A poll that may take 5 s in addition to its wait. */
async function pollThrough({ wake, stallMs = 0, stalls = 1, outageMs = 0 }: Trouble) {
  const time = virtualTime();
  const fixture = createFixture(port, time);
  const calls = createCalls(fixture);
  const topic = await calls.newTopic();
  await calls.newGroup(topic);

  let wokenAtMs: number | null = null;
  const store = withStoreClock(port, () => (wokenAtMs === null ? 0 : WAIT_MS + stalls * stallMs));
  const redis: RedisPort = {
    command: store.command,
    async script(...request) {
      if (wokenAtMs !== null && time.clock() < wokenAtMs + stalls * stallMs)
        await time.sleep(stallMs);
      if (wokenAtMs !== null && time.clock() < wokenAtMs + outageMs)
        throw new UpstreamError({
          dependency: "redis",
          fault: "unreachable",
          outcome: "not_applied",
        });
      return await store.script(...request);
    },
  };
  const context = fixture.request({ deadlineMs: WAIT_MS + 5_000 });
  const next = async (_: unknown, waitMs: number) => {
    await calls.produce(topic, ["a"]);
    await time.sleep(wake === "over" ? waitMs : WAIT_MS / 2);
    wokenAtMs = time.clock();
    return wake;
  };
  const options = { topic, group: GROUP, consumer: "ann", max: 1, waitMs: WAIT_MS };
  const monitor = { ...context.monitor, next };
  return await consume({ ...context, redis, monitor }, options, new AbortController().signal);
}

describe("a waiting poll", () => {
  it.for<[string, Trouble]>([
    ["a stall after a wake-up", { wake: "look", stallMs: 6_000 }],
    ["a stall in its last fetch", { wake: "over", stallMs: 3_000 }],
    ["two stalls in its last fetch", { wake: "over", stallMs: 2_500, stalls: 2 }],
    ["a short outage in its last fetch", { wake: "over", outageMs: 3_000 }],
    ["a short outage after a wake-up", { wake: "look", outageMs: 3_000 }],
    ["a short outage after the monitor restarts", { wake: "unknown", outageMs: 3_000 }],
  ])("receives its message despite %s", async ([, trouble], { expect }) => {
    expect(await pollThrough(trouble)).toMatchObject(RECEIVED);
  });

  it.for<[string, Trouble, string]>([
    ["a stall outlasts its deadline", { wake: "look", stallMs: 16_000 }, "timeout"],
    ["two fetches in a row expire", { wake: "look", stallMs: 6_000, stalls: 2 }, "timeout"],
    ["an outage outlasts one fetch", { wake: "look", outageMs: 6_000 }, "unreachable"],
  ])("fails if %s", async ([, trouble, fault], { expect }) => {
    await expect(pollThrough(trouble)).rejects.toMatchObject({ fault, outcome: "not_applied" });
  });
});
