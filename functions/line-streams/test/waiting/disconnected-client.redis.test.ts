import { createHash } from "node:crypto";
import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, describe, inject, it } from "vitest";
import {
  startWorkerProcesses,
  type WorkerProcesses,
} from "../../../../local/testing/processes/worker-processes.ts";
import { createHttpCalls } from "../http-calls.ts";

const KEY = "key";
let workers: WorkerProcesses;
let calls: ReturnType<typeof createHttpCalls>;

beforeAll(async () => {
  const { url, token } = inject("redis");
  const sha256 = createHash("sha256").update(KEY).digest("hex");
  const apiKeys = [{ id: "k", sha256, tenant: "t", scopes: ["read", "write", "admin"] }];
  workers = await startWorkerProcesses(
    {
      INSTANCE: `gone-${Date.now()}`,
      UPSTASH_REDIS_REST_URL: url,
      UPSTASH_REDIS_REST_TOKEN: token,
      API_KEYS: JSON.stringify(apiKeys),
    },
    [{}],
  );
  const [origin = ""] = workers.urls;
  const fetcher = {
    fetch: (path: string, init: RequestInit) =>
      fetch(new URL(path.replace("http://worker", ""), origin), init),
  };
  calls = createHttpCalls(fetcher, KEY);
});

afterAll(() => workers.stop());

const LAST_DELIVERY = { visibilityMs: 60_000, maxDeliveries: 1 };

/** Sends a request without waiting for its response. */
async function client(method: string, path: string, body = ""): Promise<Socket> {
  const { hostname, port } = new URL(workers.urls[0] ?? "");
  const socket = connect(Number(port), hostname);
  await once(socket, "connect");
  const headers = [
    "Host: worker",
    `Authorization: Bearer ${KEY}`,
    "Content-Type: application/json",
    `Content-Length: ${body.length}`,
  ];
  socket.write(
    `${method} /line-streams/topics/${path} HTTP/1.1\r\n${headers.join("\r\n")}\r\n\r\n`,
  );
  socket.write(body);
  return socket;
}

async function hasConsumer(topic: string): Promise<boolean> {
  const { body } = await calls.call("GET", `${topic}/stats`);
  return body.groups[0].consumers.length === 1;
}

describe("a client whose process has died while it waited", () => {
  const waits: Readonly<Record<string, (group: string) => Promise<Socket>>> = {
    "with a poll": (group) =>
      client("POST", `${group}/poll`, JSON.stringify({ consumer: "dead", max: 9, waitMs: 20_000 })),
    "with a subscription": (group) => client("GET", `${group}/subscribe?consumer=dead`),
  };
  const cases = Object.entries(waits).flatMap(([how, wait]) =>
    [200, 5].map((pauseMs) => ({ how, wait, pauseMs })),
  );
  for (const { how, wait, pauseMs } of cases) {
    it(`${how} takes no message that comes ${pauseMs} ms later`, async ({ expect }) => {
      const topic = await calls.topicWithGroup(LAST_DELIVERY);
      const group = `${topic}/groups/g`;
      const socket = await wait(group);
      await expect.poll(() => hasConsumer(topic), { interval: 5 }).toBe(true);
      await sleep(pauseMs);
      socket.destroy();
      await sleep(pauseMs);
      await calls.call("POST", `${topic}/messages`, { body: { payload: "work" } });
      const { body } = await calls.poll(topic, { consumer: "alive", waitMs: 10_000 });
      expect(body.messages).toMatchObject([{ payload: "work", deliveries: 1 }]);
    });
  }
});
