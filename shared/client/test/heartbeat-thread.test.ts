import { spawn } from "node:child_process";
import { once } from "node:events";
import { writeFile } from "node:fs/promises";
import { createServer, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { afterAll, beforeAll, beforeEach, describe, it } from "vitest";
import { createTempDir } from "../../../local/testing/temp-dir.ts";

const THREAD_MODULE = new URL("../platform/heartbeat-thread.ts", import.meta.url).href;

let server: Server;
let origin: string;
let seen: string[] = [];
let onSeen = () => {};

beforeAll(async () => {
  server = createServer((request, response) => {
    seen.push(`${request.method} ${request.url}`);
    onSeen();
    response.writeHead(307, { Location: "/elsewhere" }).end();
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
});
afterAll(() => void server.close());
beforeEach(() => {
  seen = [];
});

interface Program {
  readonly heldMs?: number;
  readonly options?: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
  /** Code that runs before the program holds a lease. */
  readonly before?: string;
  /** Code that runs while it holds the lease. Default: block until a request has arrived here. */
  readonly after?: string;
}

const BLOCKED = 'process.getBuiltinModule("node:fs").readFileSync(0);';

/** Runs a program that holds a lease, and reports whether it had a heartbeat thread. */
async function run({
  heldMs = 1_000,
  options = [],
  env = {},
  before = "",
  after = BLOCKED,
}: Program) {
  const program = `
    ${before}
    import(${JSON.stringify(THREAD_MODULE)}).then(async ({ newHeartbeatThread }) => {
      const heartbeatThread = newHeartbeatThread({ url: ${JSON.stringify(origin)}, key: "key" });
      const input = { path: { space: "s", name: "n" }, body: { lease: "l" } };
      const isThere = heartbeatThread("a", ${heldMs}, "POST /distributed-lock/{space}/locks/{name}/heartbeat", input);
      ${after}
      console.log(isThere);
    });
  `;
  const child = spawn(process.execPath, [...options, "--eval", program], {
    env: { ...process.env, NODE_OPTIONS: "", ...env },
    timeout: 30_000,
  });
  onSeen = () => void child.stdin.end();
  const [printed, errors, [code]] = await Promise.all([
    text(child.stdout),
    text(child.stderr),
    once(child, "close"),
  ]);
  return { printed: printed.trim(), errors, code };
}

const HEARTBEAT = "POST /distributed-lock/s/locks/n/heartbeat";

describe("the heartbeat thread", () => {
  it("sends only to the service, and lets the process exit", async ({ expect }) => {
    expect(await run({})).toEqual({ printed: "true", errors: "", code: 0 });
    expect(new Set(seen)).toEqual(new Set([HEARTBEAT]));
  });

  it("renews a lease whose duration is not a round number", async ({ expect }) => {
    expect(await run({ heldMs: 1_025 })).toMatchObject({ code: 0 });
    expect(seen).toContain(HEARTBEAT);
  });

  it("also runs as an ES module", async ({ expect }) => {
    const env = { NODE_OPTIONS: "--input-type=module" };
    expect(await run({ env })).toEqual({ printed: "true", errors: "", code: 0 });
    expect(seen).toContain(HEARTBEAT);
  });

  it("uses the proxy that the program uses", async ({ expect }) => {
    const env = { HTTP_PROXY: origin };
    expect(await run({ options: ["--use-env-proxy"], env })).toMatchObject({ code: 0 });
    // The server is also the proxy. Only a request to a proxy has the origin in its request line.
    expect(new Set(seen)).toEqual(new Set([`POST ${origin}/distributed-lock/s/locks/n/heartbeat`]));
  });

  it("does not end the process when it fails", async ({ expect }) => {
    const folder = createTempDir();
    const file = join(folder, "preloaded.cjs");
    const fails = `if (!require("node:worker_threads").isMainThread) throw new Error("only once");`;
    await writeFile(file, fails);
    const env = { NODE_OPTIONS: `--require=${file}` };
    const after = `await new Promise((ended) => process.on("worker", (thread) => thread.on("exit", ended).ref()));`;
    expect(await run({ env, after })).toEqual({ printed: "true", errors: "", code: 0 });
  });

  it("is absent in an older Node, without an error", async ({ expect }) => {
    const before = "delete process.getBuiltinModule;";
    expect(await run({ before, after: "" })).toEqual({ printed: "false", errors: "", code: 0 });
    expect(seen).toEqual([]);
  });
});
