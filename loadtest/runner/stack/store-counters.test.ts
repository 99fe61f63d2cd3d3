import { once } from "node:events";
import { createServer } from "node:http";
import { Redis } from "ioredis";
import { describe, it, onTestFinished } from "vitest";
import type { StackFile } from "../../../local/stack/stack-file.ts";
import { startRedisServer } from "../../../local/testing/stores/redis-server.ts";
import { diffStoreCounters, readStoreCounters, type StoreReading } from "./store-counters.ts";

const main = (requests: number, commands: number | null, countedBy = "run-1"): StoreReading => ({
  id: "main",
  requests,
  commands,
  countedBy,
});

const postgres = (requests: number, commands: number | null): StoreReading => ({
  id: "postgres",
  requests,
  commands,
  countedBy: null,
});

/** A stack with one Redis on the given port, whose control endpoint returns these counters. */
async function fakeStack(port: number, counters: unknown): Promise<StackFile> {
  const control = createServer((_, answer) => answer.end(JSON.stringify({ counters })));
  control.listen(0, "127.0.0.1");
  await once(control, "listening");
  onTestFinished(() => void control.close());
  const address = control.address();
  const controlPort = typeof address === "object" ? address?.port : 0;
  return {
    url: "http://127.0.0.1:1",
    isolates: [],
    key: "key",
    tenant: "main",
    pid: process.pid,
    worker: { pid: process.pid },
    redis: {
      main: { id: "main", url: "http://127.0.0.1:1", token: "secret", port, pid: process.pid },
      nodes: [],
      shards: [],
    },
    postgres: { url: "postgres://127.0.0.1:1", sqlUrl: "http://127.0.0.1:1" },
    faults: { url: `http://127.0.0.1:${controlPort}` },
  };
}

describe("the stores' counters", () => {
  it("come from Redis itself, and are missing while it does not respond", async ({ expect }) => {
    const server = await startRedisServer({ args: ["--requirepass", "secret"] });
    onTestFinished(() => server.stop());
    const endpoints = { main: { requests: 7 }, postgres: { requests: 3, statements: 5 } };
    const stack = await fakeStack(server.port, endpoints);
    const client = new Redis({ port: server.port, password: "secret" });
    await client.set("k", "v");
    client.disconnect();

    const [redis, sql] = (await readStoreCounters(stack)) ?? [];
    expect(redis).toMatchObject({ id: "main", requests: 7, commands: 1 });
    expect(redis?.countedBy).toMatch(/^\w{40}$/);
    expect(sql).toEqual(postgres(3, 5));

    await server.kill();
    expect((await readStoreCounters(stack))?.[0]).toMatchObject({ requests: 7, commands: null });
    const again = await startRedisServer({
      port: server.port,
      args: ["--requirepass", "secret"],
    });
    onTestFinished(() => again.stop());
    expect((await readStoreCounters(stack))?.[0]?.countedBy).not.toBe(redis?.countedBy);
  });

  it("are the difference between two readings, omitting stores that received no requests", ({
    expect,
  }) => {
    const before = [main(10, 50), postgres(4, 7)];
    expect(diffStoreCounters(before, [main(25, 110), postgres(4, 7)])).toEqual([
      { id: "main", requests: 15, commands: 60 },
    ]);
    expect(diffStoreCounters(before, [main(25, 110), postgres(6, 10)])).toContainEqual({
      id: "postgres",
      requests: 2,
      commands: 3,
    });
  });

  it("count no commands if one of the readings lacks them", ({ expect }) => {
    const counts = [{ id: "main", requests: 15, commands: null }];
    expect(diffStoreCounters([main(10, null)], [main(25, 110)])).toEqual(counts);
    expect(diffStoreCounters([main(10, 50)], [main(25, null)])).toEqual(counts);
  });

  it("count no commands across a restart of the server, even if the new count is higher", ({
    expect,
  }) => {
    expect(diffStoreCounters([main(10, 50)], [main(25, 70, "run-2")])).toEqual([
      { id: "main", requests: 15, commands: null },
    ]);
  });

  it("are unknown if an endpoint restarted, is missing, or did not respond", ({ expect }) => {
    const both = [main(10, 50), postgres(4, 7)];
    expect(diffStoreCounters(both, [main(5, 60), postgres(9, 12)])).toBeNull();
    expect(diffStoreCounters(both, [main(25, 110)])).toBeNull();
    expect(diffStoreCounters([main(10, 50)], both)).toBeNull();
    expect(diffStoreCounters([main(10, 50)], [postgres(4, 7)])).toBeNull();
    expect(diffStoreCounters(null, both)).toBeNull();
    expect(diffStoreCounters(both, null)).toBeNull();
  });
});
