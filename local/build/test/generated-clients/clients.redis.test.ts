/**
 * @module
 * Generates the Python and Go clients with the commands of `docs/service.md`, and runs them against the service.
 */
import { execFile } from "node:child_process";
import { copyFileSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { beforeAll, describe, expect, inject, it } from "vitest";
import { createClient } from "../../../../shared/client/index.ts";
import { ROOT } from "../../../command-support/install-location.ts";
import { bundleSource } from "../../../testing/processes/bundle-source.ts";
import { moduleWorker, QUIET, startMiniflare } from "../../../testing/processes/miniflare.ts";
import { useTempDir } from "../../../testing/temp-dir.ts";

const PAGE = readFileSync(join(ROOT, "docs/service.md"), "utf8");
/** Covers downloading a generator, and compiling it and the client. */
const SETUP_TIMEOUT_MS = 1_800_000;

/** Fits neither a 32-bit integer nor a 32-bit float. */
const LARGE = 2 ** 40 + 1;
const VALUE = { text: "Grüße", count: LARGE };

const CLASSES = {
  LIMIT_COUNTER: "LimitCounter",
  LOCK_SERVER: "LockServer",
  METRICS_HUB: "MetricsHub",
  QUORUM_KEEPER: "QuorumKeeper",
  RING_COORDINATOR: "RingCoordinator",
  SHARD_DIRECTORY: "ShardDirectory",
  SSTABLE_STORE: "SstableStore",
  STREAM_MONITOR: "StreamMonitor",
};

/** The service with long deadlines, the library on the same data, and two path prefixes that inject faults. */
const APP = `
import { Hono } from "hono";
import service from "./functions/index.ts";
import { patterns } from "./functions/library/index.ts";
export * from "./functions/index.ts";

const library = (c) => patterns(c.env, { tenant: "test", deadlineMs: 50_000 });
const stores = (kv) => [kv.store("shared"), kv.ring, kv.quorum, kv.shards];

function serve(c, path = c.req.path, init = c.req.raw) {
  const request = new Request(Object.assign(new URL(c.req.url), { pathname: path }), init);
  request.headers.set("Kv-Deadline-Ms", "10000");
  return service.fetch(request, c.env, c.executionCtx);
}

const app = new Hono();
app.put("/library", async (c) => {
  const value = await c.req.json();
  await library(c).items.set("library", value);
  for (const store of stores(library(c))) {
    await store.set("library/json", value);
    await store.set("library/bytes", Uint8Array.of(0, 255));
  }
  return c.text("written");
});
app.get("/library/:name", async (c) => {
  const name = c.req.param("name");
  const read = (key) => Promise.all(stores(library(c)).map((store) => store.get(name + key)));
  return c.json({
    json: [...(await read("/json")), await library(c).items.get(name)],
    bytes: (await read("/bytes")).map((bytes) => Array.from(bytes)),
  });
});

const seen = new Set();
app.all("/lose-responses/*", async (c) => {
  const response = await serve(c, c.req.path.replace("/lose-responses", ""));
  if (seen.has(c.req.path) || /(poll|ack)$/.test(c.req.path)) return response;
  seen.add(c.req.path);
  return c.text("Bad gateway", 502);
});
app.all("/lose-lease/*", async (c) => {
  const path = c.req.path.replace("/lose-lease", "");
  if (!path.endsWith("/heartbeat")) return serve(c, path);
  const init = { method: "POST", headers: c.req.raw.headers, body: await c.req.text() };
  const response = await serve(c, path, init);
  await serve(c, path.replace(/heartbeat$/, "release"), init);
  return response;
});
app.all("*", (c) => serve(c));
export default app;`;

let url: string;

beforeAll(async () => {
  const app = {
    ...moduleWorker(await bundleSource(APP, { dir: ROOT })),
    bindings: { ...inject("workerBindings"), INSTANCE: "generated-clients" },
    durableObjects: Object.fromEntries(
      Object.entries(CLASSES).map(([name, className]) => [name, { className, useSQLite: true }]),
    ),
  };
  const worker = startMiniflare([app], QUIET);
  url = (await worker.ready).origin;
  return () => worker.dispose();
});

beforeAll(async () => {
  const response = await fetch(`${url}/library`, { method: "PUT", body: JSON.stringify(VALUE) });
  expect(await response.text()).toBe("written");
});

/** Returns the first code block below a heading of the page. */
function codeBelow(heading: string): string {
  const code = new RegExp(`^#+ ${heading}$.*?^\`{3}\\w+\n(.*?)^\`{3}`, "ms").exec(PAGE)?.[1];
  if (code === undefined) throw new Error(`The page has no code below "${heading}".`);
  return code;
}

async function run(script: string, { cwd }: { cwd: string }): Promise<string> {
  const env = { ...process.env, URL: url, KEY: inject("apiKey") };
  const { stdout } = await promisify(execFile)("bash", ["--norc", "-ec", script], { cwd, env });
  return stdout;
}

/** Returns a directory with the tour, in which `commands` have generated a client. */
function useClient(tour: string, commands: readonly string[]): string {
  const cwd = useTempDir();
  beforeAll(async () => {
    copyFileSync(join(import.meta.dirname, tour), join(cwd, tour));
    const download = codeBelow("Other languages");
    await run([download, ...commands].join("\n"), { cwd });
  }, SETUP_TIMEOUT_MS);
  return cwd;
}

async function expectTourWorked(name: "python" | "go", output: string): Promise<void> {
  const kv = createClient({ url, key: inject("apiKey") });
  const { data: lock } = await kv.request("GET /distributed-lock/{space}/locks/{name}", {
    path: { space: name, name },
  });
  expect(lock?.fence).toBeGreaterThan(2 ** 32);
  const keyValue = [VALUE, "00ff", "not_found"];
  expect(JSON.parse(output)).toEqual({
    "bloom-sstable": keyValue,
    "cache-aside": [VALUE, "not_found"],
    "coordinator-ring": keyValue,
    "distributed-lock": ["ada", "held"],
    leaderboard: [LARGE, "no_such_board"],
    "line-streams": [VALUE, "no_such_group"],
    "quorum-consistency": keyValue,
    "rate-limiting": [5, "no_such_policy"],
    "session-store": ["ada", "no_session"],
    "sharding-replica": keyValue,
    counter: LARGE,
    fence: lock?.fence,
    loaded: VALUE,
  });
  expect(await (await fetch(`${url}/library/${name}`)).json()).toEqual({
    json: Array(5).fill(VALUE),
    bytes: Array(4).fill([...Buffer.from("12")]),
  });
}

describe("the generated Python client", () => {
  const cwd = useClient("tour.py", [codeBelow("Python")]);

  it("works with all ten patterns, and shares values with the library", async () => {
    await expectTourWorked("python", await run(".venv/bin/python tour.py", { cwd }));
  });

  describe("in the manual's program", () => {
    const DONE = "packed mug\npacked pen\nacknowledged\n";
    const runProgram = (fault = "") => run(`URL=$URL${fault} .venv/bin/python program.py`, { cwd });
    beforeAll(() =>
      writeFileSync(join(cwd, "program.py"), codeBelow("Retry, renew and acknowledge")),
    );

    it("processes its message", async () => {
      expect(await runProgram()).toBe(DONE);
    });

    it("applies each write once when responses are lost", async () => {
      expect(await runProgram("/lose-responses")).toBe(DONE);
    });

    it("stops without acknowledging when it loses its lease", async () => {
      await expect(runProgram("/lose-lease")).rejects.toMatchObject({
        stdout: "packed mug\n",
        stderr: expect.stringContaining("CallFailed: ('not_held', 'not_applied')"),
      });
    });
  });
});

describe("the generated Go client", () => {
  // Without -trimpath, the build cache would miss in each new directory.
  const cwd = useClient("tour.go", ["go mod init tour", codeBelow("Go"), "go build -trimpath"]);

  it("works with all ten patterns, and shares values with the library", async () => {
    await expectTourWorked("go", await run("./tour", { cwd }));
  });
});
