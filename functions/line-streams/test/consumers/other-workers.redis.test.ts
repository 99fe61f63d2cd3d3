/** Sends from Workers that do not have the consumers' code. */
import type { Miniflare } from "miniflare";
import { afterAll, beforeAll, expect, inject, it } from "vitest";
import { bundleSource } from "../../../../local/testing/processes/bundle-source.ts";
import {
  moduleWorker,
  QUIET,
  startMiniflare,
} from "../../../../local/testing/processes/miniflare.ts";

const PROGRAM = `
  import { patternsOf } from "edge-kv-patterns";
  import { lineStreams } from "edge-kv-patterns/line-streams";
  export default {
    async fetch(request, env) {
      const { topic, payload } = await request.json();
      const sent = patternsOf(lineStreams)(env).topic(topic).send(payload, { deadlineMs: 30_000 });
      return new Response(await sent.then(() => "sent", (error) => error.code + ": " + error.message));
    },
  };`;
const CONSUMERS = `
  import { consumers } from "edge-kv-patterns/consumers";
  const as = (group) => ({ payload }, env) => env.TEST.fetch("http://test", { method: "POST", body: group + " " + payload });
  consumers({ first: { mails: as("mails") }, shared: { mails: as("mails") } });
  export const StreamMonitor = consumers({ shared: { bills: as("bills") } });`;
/** Declares only one of the topic's groups, as an older version would. */
const PARTIAL = `
  import { consumers } from "edge-kv-patterns/consumers";
  consumers({ shared: { mails() {} } });`;
const OWN_CLASS = `export { StreamMonitor } from "edge-kv-patterns/durable-objects";`;

const handled: string[] = [];
const PATIENT = { timeout: 15_000 };
let workers: Miniflare;

beforeAll(async () => {
  const { url, token } = inject("redis");
  const bindings = {
    INSTANCE: `w${crypto.randomUUID().slice(0, 8)}`,
    UPSTASH_REDIS_REST_URL: url,
    UPSTASH_REDIS_REST_TOKEN: token,
  };
  const TEST = async (request: { text(): Promise<string> }) =>
    new Response(`${handled.push(await request.text())}`);
  const own = { className: "StreamMonitor", useSQLite: true };
  const bound = { STREAM_MONITOR: { ...own, scriptName: "owner" } };
  const worker = async (name: string, code: string, durableObjects = {}) => ({
    ...moduleWorker(await bundleSource(code + PROGRAM, { dir: import.meta.dirname })),
    name,
    bindings,
    durableObjects,
    serviceBindings: { TEST },
  });
  const all = await Promise.all([
    worker("owner", CONSUMERS, { STREAM_MONITOR: own }),
    worker("bound", "", bound),
    worker("partial", PARTIAL, bound),
    worker("unbound", ""),
    worker("separate", OWN_CLASS, { STREAM_MONITOR: own }),
  ]);
  workers = startMiniflare(all, QUIET);
  await workers.ready;
}, 60_000);
afterAll(() => workers?.dispose());

async function send(from: string, topic: string): Promise<string> {
  const worker = await workers.getWorker(from);
  const body = JSON.stringify({ topic, payload: from });
  return await (await worker.fetch("http://worker", { method: "POST", body })).text();
}

it("a Worker that binds the owner's class delivers even a topic's first message", async () => {
  expect(await send("bound", "first")).toBe("sent");
  await expect.poll(() => handled, PATIENT).toContain("mails bound");
});

it("a Worker that declares only some of the groups wakes the others too", async () => {
  expect(await send("owner", "shared")).toBe("sent");
  await expect
    .poll(() => handled, PATIENT)
    .toEqual(expect.arrayContaining(["mails owner", "bills owner"]));
  expect(await send("partial", "shared")).toBe("sent");
  await expect.poll(() => handled, PATIENT).toContain("bills partial");
});

it.for(["unbound", "separate"])(
  "the Worker %s cannot send to a topic with handlers",
  async (from) => {
    expect(await send("owner", "first")).toBe("sent");
    expect(await send(from, "first")).toMatch(
      /^not_configured: .*cannot wake the group first\.mails/,
    );
    expect(await send(from, "without-handlers")).toBe("sent");
  },
);
