import { spawn } from "node:child_process";
import { once } from "node:events";
import { text } from "node:stream/consumers";
import { afterAll, beforeAll, describe, inject, it } from "vitest";
import {
  startWorkerProcesses,
  type WorkerProcesses,
} from "../../../local/testing/processes/worker-processes.ts";

let workers: WorkerProcesses;

beforeAll(async () => {
  workers = await startWorkerProcesses(inject("workerBindings"), [{}]);
});

afterAll(() => workers?.stop());

/** A process that hangs is killed. */
const ENDS_WITHIN_MS = 50_000;
/** A lease is rightly lost when the machine stalls for most of it, so a short one would test the machine. */
const TTL_MS = 10_000;
const HELPER = new URL(
  "../../../shared/client/patterns/distributed-lock/with-lock.ts",
  import.meta.url,
).href;

/**
 * Runs a program to completion in a dedicated Node.js process. The program can use `withLock`, `service`,
 * `optionsOf(owner)`, and `say`, which prints a line of JSON.
 */
async function run(program: string) {
  const source = `
    import { withLock } from ${JSON.stringify(HELPER)};
    const [url, key] = ${JSON.stringify([workers.urls[0], inject("apiKey")])};
    const space = "s-" + crypto.randomUUID();
    const service = { url, key, fetch, clock: () => performance.now(), random: Math.random };
    const optionsOf = (owner) => ({ space, name: "a", owner, ttlMs: ${TTL_MS} });
    const say = (value) => console.log(JSON.stringify(value));
    const timers = () => process.getActiveResourcesInfo().filter((name) => name === "Timeout").length;
    ${program}
  `;
  const child = spawn(process.execPath, ["--input-type=module", "--eval", source], {
    timeout: ENDS_WITHIN_MS,
  });
  const [[code], output, errors] = await Promise.all([
    once(child, "close"),
    text(child.stdout),
    text(child.stderr),
  ]);
  const lines = output.trim().split("\n");
  return { code, output: lines.map((line) => JSON.parse(line || "null")), errors };
}

// These tests run concurrently, because they wait for heartbeats.
describe.concurrent("`withLock` in a dedicated Node.js process", () => {
  it("keeps the lock over several heartbeats, and leaves no timer behind", async ({ expect }) => {
    const ended = await run(`
      let beats = 0;
      const counted = (url, init) => {
        if (url.endsWith("/heartbeat")) beats += 1;
        return fetch(url, init);
      };
      const isLost = await withLock({ ...service, fetch: counted }, optionsOf("ann"), async ({ signal }) => {
        // Nothing but the heartbeats keeps the process alive.
        await new Promise((done) => {
          const endsAtMs = Date.now() + ${(TTL_MS * 4) / 3};
          setInterval(() => beats >= 3 && Date.now() >= endsAtMs && done(), 50).unref();
          signal.addEventListener("abort", done);
        });
        return signal.aborted;
      });
      say({ isLost, isBeating: beats >= 3, timers: timers() });
    `);
    const output = [{ isLost: false, isBeating: true, timers: 0 }];
    expect(ended).toEqual({ code: 0, output, errors: "" });
  });

  it("signals the work when the service dies during a heartbeat, and throws", async ({
    expect,
  }) => {
    const ended = await run(`
      import { createServer } from "node:http";
      // Passes requests on until the second heartbeat arrives. Then it is gone.
      let beats = 0;
      const proxy = createServer(async (request, response) => {
        if (request.url.endsWith("/heartbeat") && ++beats === 2) {
          proxy.close();
          proxy.closeAllConnections();
          return;
        }
        const { method, headers: { authorization } } = request;
        const headers = { authorization, "content-type": "application/json", "kv-deadline-ms": "10000" };
        const body = Buffer.concat(await request.toArray());
        const reply = await fetch(url + request.url, { method, headers, body });
        response.writeHead(reply.status).end(await reply.text());
      });
      await new Promise((done) => proxy.listen(0, "127.0.0.1", done));
      const near = { ...service, url: "http://127.0.0.1:" + proxy.address().port };
      const reason = await withLock(near, optionsOf("ann"), async ({ signal }) => {
        await new Promise((done) => signal.addEventListener("abort", done));
      }).catch((error) => error.name);
      say({ reason, beats, timers: timers() });
    `);
    expect(ended).toEqual({
      code: 0,
      output: [{ reason: "LockLost", beats: 2, timers: 0 }],
      errors: "",
    });
  });

  it("throws what the work throws, and the next owner gets the lock at once", async ({
    expect,
  }) => {
    const ended = await run(`
      try {
        await withLock(service, { ...optionsOf("ann"), ttlMs: 60_000 }, () => { throw new Error("no water"); });
      } catch (error) {
        say(error.message);
      }
      // Bob gives up long before Ann's lease would expire.
      const impatient = { ...optionsOf("bob"), signal: AbortSignal.timeout(30_000) };
      say(await withLock(service, impatient, async () => "bob"));
    `);
    expect(ended).toEqual({ code: 0, output: ["no water", "bob"], errors: "" });
  });
});
