import { spawn } from "node:child_process";
import { once } from "node:events";
import { text } from "node:stream/consumers";
import { afterAll, beforeAll, describe, inject, it } from "vitest";
import {
  startWorkerProcesses,
  type WorkerProcesses,
} from "../../../local/testing/processes/worker-processes.ts";
import { createClient, type Message } from "../index.ts";
import { CLIENT_TOUR } from "./client-tour.ts";

const CLIENT = new URL("../index.ts", import.meta.url).href;
/** A process that hangs is killed. */
const ENDS_WITHIN_MS = 50_000;

let workers: WorkerProcesses;
let service: { readonly url: string; readonly key: string };

beforeAll(async () => {
  workers = await startWorkerProcesses(inject("workerBindings"), [{}]);
  service = { url: `${workers.urls[0]}`, key: inject("apiKey") };
});
afterAll(() => workers?.stop());

/** Runs a program that uses the client as a third party would. */
function start(source: string) {
  const program = source.replaceAll('"edge-kv-patterns/client"', JSON.stringify(CLIENT));
  return spawn(process.execPath, ["--input-type=module-typescript", "--eval", program], {
    env: { ...process.env, URL: service.url, KEY: service.key },
    timeout: ENDS_WITHIN_MS,
  });
}

describe("a program with the client", () => {
  it("prints the output given in its comments", async ({ expect }) => {
    const output = [...CLIENT_TOUR.matchAll(/console\.log\(.*\); \/\/ (.*)$/gm)];
    const child = start(CLIENT_TOUR);
    const [[code], printed, errors] = await Promise.all([
      once(child, "close"),
      text(child.stdout),
      text(child.stderr),
    ]);
    expect([code, errors]).toEqual([0, ""]);
    expect(printed.trim().split("\n")).toEqual(output.map(([, line]) => line));
    expect(output.length).toBeGreaterThan(3);
  });

  it("keeps its message and its lock while it computes for longer than their leases", async ({
    expect,
  }) => {
    // The heartbeat thread must use the escaped names.
    const path = { topic: `c/${crypto.randomUUID()}`, group: "g|1" };
    const lock = { space: path.topic, name: "a|1" };
    const kv = createClient(service);
    const topic = kv.topic(path.topic);
    await topic.group(path.group, { from: "earliest", visibilityMs: 10_000 }).deadLetters();
    await topic.send(1);
    const child = start(`
      import { createClient } from "edge-kv-patterns/client";
      const kv = createClient({ url: process.env.URL, key: process.env.KEY });
      const stop = new AbortController();
      await kv.topic("${path.topic}").group("${path.group}").consume((message, { aborted }) =>
        kv.lock("${lock.name}", async ({ signal }) => {
          console.log("begins");
          // Blocks the thread like a computation, without using a core.
          Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 22_500);
          await new Promise((resolve) => setTimeout(resolve, 100));
          console.log(JSON.stringify({ isLost: aborted || signal.aborted, endedAtMs: Date.now() }));
          stop.abort();
        }, { space: "${lock.space}" }),
        { signal: stop.signal },
      );
    `);
    const errors = text(child.stderr);
    await once(child.stdout, "data");
    const stop = new AbortController();
    const seen: Message[] = [];
    const others = kv
      .topic(path.topic)
      .group(path.group)
      .consume(
        async (message) => {
          seen.push(message);
        },
        { signal: stop.signal },
      );
    const takenAtMs = kv.lock(lock.name, async () => Date.now(), { space: lock.space });
    const { isLost, endedAtMs } = JSON.parse(await text(child.stdout));
    stop.abort();
    await others;
    expect([isLost, seen]).toEqual([false, []]);
    expect(await takenAtMs).toBeGreaterThanOrEqual(endedAtMs);
    expect((await errors).match(/event loop was blocked for \d+ ms/g)).toHaveLength(1);
  });

  it("leaves its message to another consumer when it is killed", async ({ expect }) => {
    const path = { topic: `c-${crypto.randomUUID()}`, group: "g" };
    const kv = createClient(service);
    await kv.request("PUT /line-streams/topics/{topic}/groups/{group}", {
      path,
      body: { from: "earliest", visibilityMs: 1_000, maxDeliveries: 5 },
    });
    await kv.request("POST /line-streams/topics/{topic}/messages", { path, body: { payload: 1 } });
    const child = start(`
      import { createClient } from "edge-kv-patterns/client";
      const kv = createClient({ url: process.env.URL, key: process.env.KEY });
      await kv.topic("${path.topic}").group("${path.group}").consume(async () => {
        console.log("taken");
        await new Promise(() => setInterval(() => {}, 1_000));
      });
    `);
    await once(child.stdout, "data");
    child.kill("SIGKILL");
    const stop = new AbortController();
    const seen: Message[] = [];
    await kv
      .topic(path.topic)
      .group(path.group)
      .consume(
        async (message) => {
          seen.push(message);
          stop.abort();
        },
        { signal: stop.signal },
      );
    expect(seen).toMatchObject([{ payload: 1, deliveries: 2 }]);
  });
});
