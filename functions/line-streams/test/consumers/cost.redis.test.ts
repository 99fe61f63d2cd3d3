import type { Miniflare } from "miniflare";
import { afterAll, beforeAll, describe, it, vi } from "vitest";
import {
  bundleSource,
  withLongFirstAttempt,
} from "../../../../local/testing/processes/bundle-source.ts";
import {
  moduleWorker,
  QUIET,
  startMiniflare,
} from "../../../../local/testing/processes/miniflare.ts";
import { countCommands } from "../../../../local/testing/stores/store-costs.ts";
import { useTestStores } from "../../../../local/testing/stores/use-test-stores.ts";

const { redis, direct } = useTestStores("redis");
const PATIENT = { timeout: 20_000, interval: 10 };
let worker: Miniflare;

beforeAll(async () => {
  const contents = await bundleSource(
    'export { app as default, StreamMonitor } from "./cost-app.ts";',
    { dir: import.meta.dirname },
  );
  const app = {
    ...moduleWorker(withLongFirstAttempt(contents)),
    bindings: { UPSTASH_REDIS_REST_URL: redis.url, UPSTASH_REDIS_REST_TOKEN: redis.token },
    durableObjects: { OBJECTS: { className: "StreamMonitor", useSQLite: true } },
  };
  worker = startMiniflare([app], QUIET);
  await worker.ready;
});

afterAll(() => worker?.dispose());

async function act(path: string) {
  const response = await worker.dispatchFetch(`http://app/${path}`);
  return (await response.json()) as { handled: number; isAsleep: boolean };
}

const untilAsleep = (topic: string, handled = 0) =>
  vi.waitUntil(async () => {
    const state = await act(`state/${topic}/work`);
    return state.isAsleep && state.handled >= handled;
  }, PATIENT);

async function deliver(topic: string, action = "send"): Promise<void> {
  const { handled } = await act(`state/${topic}/work`);
  await act(`${action}/${topic}`);
  await untilAsleep(topic, handled + 1);
}

/** The consumer's last fetch, and the two maintenance rounds that see it fall silent. */
async function windDown(topic: string): Promise<void> {
  await act(`evict/${topic}/work`);
  await act(`ring/${topic}/work`);
  await untilAsleep(topic);
  await act(`evict/${topic}`);
  await act(`ring/${topic}`);
  await act(`ring/${topic}`);
  await act(`evict/${topic}/work`);
}

describe("a message to consumers() on a topic with a retention", () => {
  it.for([
    ["unordered", 24],
    ["ordered", 24],
  ] as const)("takes the commands in docs/costs.md: %s", async ([topic, delivery], { expect }) => {
    await deliver(topic);
    await windDown(topic);
    // The first send to a partition in a minute also checks, with 3 commands, whether there is something to trim.
    const counts = new Set<number>();
    for (let n = 0; n < 12; n += 1) counts.add(await countCommands(direct, () => deliver(topic)));
    // At most as often, the group's object verifies the topic's limits, with 1.
    for (const extra of [1, 3, 4]) counts.delete(delivery + extra);
    expect([...counts]).toEqual([delivery]);
    expect(await countCommands(direct, () => windDown(topic))).toBe(11);
    expect([0, 1, 3, 4].map((extra) => delivery + extra)).toContain(
      await countCommands(direct, () => deliver(topic)),
    );
  });

  it("takes no fetch until it is due, if another one is waiting", async ({ expect }) => {
    await act("remind/unordered");
    await deliver("unordered", "delay");
    const counts: number[] = [];
    for (let n = 0; n < 5; n += 1)
      counts.push(await countCommands(direct, () => deliver("unordered", "delay")));
    // The send takes 11, the fetch 15 and the acknowledgement 9. A stall can add a fetch.
    expect(Math.min(...counts)).toBe(35);
  });
});
