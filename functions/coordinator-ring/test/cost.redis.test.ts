import { beforeAll, describe, it } from "vitest";
import { RingRows } from "../../../durable-objects/coordinator-ring/ring-rows.ts";
import { memorySql } from "../../../local/testing/stores/memory-sql.ts";
import { countCommands } from "../../../local/testing/stores/store-costs.ts";
import { useDirectRedis, useTestStores } from "../../../local/testing/stores/use-test-stores.ts";
import { RingFixture, type RingWorker } from "./fixture.ts";

const { redis: server, direct: counter } = useTestStores("redis");
const redis = useDirectRedis(server);
let worker: RingWorker;

beforeAll(async () => {
  const fixture = new RingFixture(redis, () => new RingRows(memorySql()));
  await fixture.settle();
  worker = fixture.worker();
  await worker.put("warm", "1");
  await worker.put("warm", null);
  await worker.get("warm");
  await worker.list(ALL);
});

/** Round trips, requests, and commands, including those inside scripts. */
async function costOf(call: () => Promise<unknown>): Promise<readonly number[]> {
  const commands = await countCommands(counter, async () => {
    await call();
    // The copy for the slowest node may still be in flight. This connection handles it first.
    await redis.command(["PING"]);
  });
  const { trips, requests } = worker.traffic.spent();
  return [trips, requests, commands];
}

function putFor(key: string, ttlMs: number) {
  const content = { valueBase64: "MQ==", contentType: "" };
  const op = { id: `brief${ttlMs}`, body: "", nonce: "" };
  return worker.send({ key, content, ttlMs, op, condition: { kind: "none" } });
}

const ALL = { prefix: "", after: null, limit: 100 };
const MANY = Array.from({ length: 10 }, (_, at) => `many-${at}`);

describe("a call with a cached map", () => {
  it("costs the round trips, requests and commands in docs/costs.md", async ({ expect }) => {
    const absent = { kind: "absent" } as const;
    expect({
      create: await costOf(() => worker.put("key", "1")),
      replace: await costOf(() => worker.put("key", "2")),
      read: await costOf(() => worker.get("key")),
      readNothing: await costOf(() => worker.get("never")),
      createIfAbsent: await costOf(() => worker.put("other", "1", absent)),
      refused: await costOf(() => worker.put("key", "3", absent)),
      delete: await costOf(() => worker.put("key", null)),
      createExpiring: await costOf(() => putFor("brief", 60_000)),
      readExpiring: await costOf(() => worker.get("brief")),
      replaceExpiring: await costOf(() => putFor("brief", 0)),
      firstReadOfExpired: await costOf(() => worker.get("brief")),
      readExpired: await costOf(() => worker.get("brief")),
      mget: await costOf(() => worker.getAll(MANY)),
      list: await costOf(() => worker.list(ALL)),
    }).toEqual({
      create: [2, 3, 21],
      replace: [2, 3, 16],
      read: [1, 2, 6],
      readNothing: [1, 2, 6],
      createIfAbsent: [2, 3, 21],
      refused: [2, 3, 11],
      delete: [2, 3, 19],
      createExpiring: [2, 3, 21],
      readExpiring: [1, 2, 7],
      replaceExpiring: [2, 3, 16],
      firstReadOfExpired: [3, 5, 26],
      readExpired: [1, 2, 6],
      mget: [1, 3, 43],
      list: [1, 3, 1_027],
    });
  });
});
