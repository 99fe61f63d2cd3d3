import { execFile } from "node:child_process";
import { once } from "node:events";
import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { connect } from "node:net";
import { join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { gzipSync } from "node:zlib";
import type { Miniflare } from "miniflare";
import { afterAll, beforeAll, describe, inject, it } from "vitest";
import { QUIET_WRANGLER_ENV } from "../../../local/command-support/shell-environment.ts";
import { COMPATIBILITY_DATE, startMiniflare } from "../../../local/testing/processes/miniflare.ts";

const ROOT = resolve(import.meta.dirname, "../../..");
const WORKER = fileURLToPath(new URL("./socket-worker.ts", import.meta.url));
const BODY_BYTES_MAX = 256 * 1024;
const KEY = `Authorization: Bearer ${inject("apiKey")}`;

let dir: string;
let miniflare: Miniflare;
let port: number;

beforeAll(async () => {
  await mkdir(join(ROOT, ".local"), { recursive: true });
  dir = await mkdtemp(join(ROOT, ".local/socket-test-"));
  const entry = join(dir, "entry.ts");
  await writeFile(
    entry,
    `export { socketWorker as default } from ${JSON.stringify(WORKER)};
export * from "../../functions/index.ts";\n`,
  );
  const wrangler = join(ROOT, "node_modules/wrangler/bin/wrangler.js");
  await promisify(execFile)(
    process.execPath,
    [wrangler, "deploy", entry, "--dry-run", "--outdir", join(dir, "out")],
    { cwd: ROOT, env: { ...process.env, ...QUIET_WRANGLER_ENV } },
  );
  const app = {
    name: "socket",
    modules: await modulesOf(join(dir, "out")),
    compatibilityDate: COMPATIBILITY_DATE,
    bindings: inject("workerBindings"),
    durableObjects: { METRICS_HUB: { className: "MetricsHub", useSQLite: true } },
    unsafeDirectSockets: [{ host: "127.0.0.1", port: 0 }],
  };
  miniflare = startMiniflare([app]);
  port = Number((await miniflare.unsafeGetDirectURL("socket")).port);
});

afterAll(async () => {
  await rm(dir, { recursive: true, force: true });
  await miniflare.dispose();
});

/** The entry first, then the scripts that it imports as text. */
async function modulesOf(out: string) {
  const texts = (await readdir(out)).filter((name) => /\.(?:lua|sql)$/.test(name));
  return await Promise.all(
    ["entry.js", ...texts].map(async (path) => ({
      type: path === "entry.js" ? ("ESModule" as const) : ("Text" as const),
      path,
      contents: await readFile(join(out, path), "utf8"),
    })),
  );
}

interface Reply {
  readonly status: number;
  readonly head: string;
  readonly body: string;
}

/** Sends bytes as they are and reads until the connection ends. */
async function speak(
  lines: readonly string[],
  ...body: readonly (string | Uint8Array)[]
): Promise<Reply> {
  const socket = connect(port, "127.0.0.1");
  await once(socket, "connect");
  socket.on("error", () => undefined);
  socket.write(`${[...lines, "Host: x", "Connection: close"].join("\r\n")}\r\n\r\n`);
  for (const part of body) socket.write(part);
  let text = "";
  socket.on("data", (chunk: Buffer) => {
    text += chunk.toString("latin1");
  });
  await new Promise((resolve) => socket.once("close", resolve));
  const end = text.indexOf("\r\n\r\n");
  return {
    status: Number(/^HTTP\/1\.1 (\d{3})/.exec(text)?.[1]),
    head: text.slice(0, end),
    body: text.slice(end + 4),
  };
}

const get = (path: string, ...headers: readonly string[]) =>
  speak([`GET ${path} HTTP/1.1`, KEY, ...headers]);

const codeOf = ({ body }: Reply) => /"code":"(\w+)"/.exec(body)?.[1];

const json = (sizeBytes: number) => `"${"x".repeat(sizeBytes - 2)}"`;

describe("the Worker on a socket", () => {
  describe("given a body", () => {
    const POST = ["POST /t/bodies HTTP/1.1", KEY, "Content-Type: application/json"];
    const announced = (text: string) => speak([...POST, `Content-Length: ${text.length}`], text);
    const chunked = (text: string) => {
      const size = 10_000;
      const parts = Array.from({ length: Math.ceil(text.length / size) }, (_, i) =>
        text.slice(i * size, (i + 1) * size),
      );
      return speak(
        [...POST, "Transfer-Encoding: chunked"],
        ...parts.map((part) => `${part.length.toString(16)}\r\n${part}\r\n`),
        "0\r\n\r\n",
      );
    };

    it("accepts bytes up to the limit, with or without Content-Length", async ({ expect }) => {
      for (const send of [announced, chunked]) {
        const reply = await send(json(BODY_BYTES_MAX));
        expect([reply.status, reply.body]).toEqual([200, `{"length":${BODY_BYTES_MAX - 2}}`]);
      }
    });

    it("decompresses it, which the runtime does not do", async ({ expect }) => {
      const packed = gzipSync(json(BODY_BYTES_MAX));
      const head = [...POST, "Content-Encoding: gzip", `Content-Length: ${packed.length}`];
      const reply = await speak(head, packed);
      expect([reply.status, reply.body]).toEqual([200, `{"length":${BODY_BYTES_MAX - 2}}`]);
      const broken = await speak(head, packed.fill(0, 100));
      expect([broken.status, codeOf(broken)]).toEqual([400, "bad_encoding"]);
    });

    it("returns 413 for one byte more, with or without Content-Length", async ({ expect }) => {
      for (const send of [announced, chunked]) {
        const reply = await send(json(BODY_BYTES_MAX + 1));
        expect([reply.status, codeOf(reply)]).toEqual([413, "too_large"]);
      }
    });

    it("returns 413 for a Content-Length that is too large, and for a body that is far too large", async ({
      expect,
    }) => {
      const alone = await speak([...POST, `Content-Length: ${2 ** 30}`]);
      expect([alone.status, codeOf(alone)]).toEqual([413, "too_large"]);
      const large = await announced(json(8 * 1024 * 1024));
      expect([large.status, codeOf(large)]).toEqual([413, "too_large"]);
    });

    it("responds to a late one at the deadline, and still reads the rest", async ({ expect }) => {
      const socket = connect(port, "127.0.0.1");
      let text = "";
      socket.on("data", (chunk) => {
        text += chunk;
      });
      const head = [...POST, "Host: x", "Kv-Deadline-Ms: 1", `Content-Length: ${BODY_BYTES_MAX}`];
      const body = json(BODY_BYTES_MAX);
      socket.write(`${head.join("\r\n")}\r\n\r\n${body.slice(0, 1)}`);
      await expect.poll(() => text).toMatch(/^HTTP\/1.1 504 .*content-length.*arrived late.*\}$/is);
      // Only a connection whose body was read to its end can serve another request.
      socket.write(`${body.slice(1)}GET /t/names/next HTTP/1.1\r\nHost: x\r\n${KEY}\r\n\r\n`);
      await expect.poll(() => text).toContain('{"name":"next"}');
      socket.destroy();
    });

    it("releases its memory when the client disconnects", async ({ expect }) => {
      // Together they would exceed the isolate's memory budget.
      const gone = Array.from({ length: 100 }, async () => {
        const socket = connect(port, "127.0.0.1");
        socket.on("error", () => undefined);
        const head = [...POST, "Host: x", `Content-Length: ${BODY_BYTES_MAX}`].join("\r\n");
        const half = json(BODY_BYTES_MAX / 2);
        await new Promise((resolve) => socket.write(`${head}\r\n\r\n${half}`, resolve));
        socket.destroy();
      });
      await Promise.all(gone);
      // The runtime may notice each of them a little later.
      let status = 503;
      while (status === 503) ({ status } = await announced(json(BODY_BYTES_MAX)));
      expect(status).toBe(200);
    });
  });

  it("rejects duplicate headers", async ({ expect }) => {
    const twice = (header: string, ...more: readonly string[]) =>
      get("/t/names/a", header, header, ...more);
    const deadline = await twice("Kv-Deadline-Ms: 500");
    expect([deadline.status, codeOf(deadline)]).toEqual([400, "bad_header"]);
    const key = await speak(["GET /t/names/a HTTP/1.1", KEY, KEY]);
    expect([key.status, codeOf(key)]).toEqual([401, "unauthorized"]);
    const body = ["POST /t/bodies HTTP/1.1", KEY, "Content-Length: 2"];
    const type = "Content-Type: application/json";
    const types = await speak([...body, type, type], '""');
    expect([types.status, codeOf(types)]).toEqual([415, "unsupported_media_type"]);
    const idempotency = "Idempotency-Key: k";
    const keys = await speak([...body, type, idempotency, idempotency], '""');
    expect([keys.status, codeOf(keys)]).toEqual([400, "bad_header"]);
    const lengths = await speak([...body, type, "Content-Length: 3"], '""');
    expect(lengths.status).toBe(400);
  });

  it("takes a URL of 8,192 characters and not one more", async ({ expect }) => {
    const start = "http://x/t/names/";
    const path = `/t/names/${"x".repeat(8_192 - start.length)}`;
    expect(codeOf(await get(path))).toBe("bad_name");
    const longer = await get(`${path}x`);
    expect([longer.status, codeOf(longer)]).toEqual([414, "uri_too_long"]);
    expect((await get(`/t/names/a?${"x".repeat(40_000)}`)).status).toBe(414);
  });

  it("rejects a path with invalid encoding", async ({ expect }) => {
    for (const bad of ["%", "%zz", "%ff", "a%C3"]) {
      const reply = await get(`/t/names/${bad}`);
      expect([bad, reply.status, codeOf(reply)]).toEqual([bad, 400, "bad_name"]);
      expect([bad, codeOf(await get(`/t/keys/${bad}`))]).toEqual([bad, "bad_key"]);
    }
    expect((await get("/t/keys/a%2Fb%25%3F%23%20")).body).toBe('{"key":"a/b%?# "}');
  });

  it("handles HEAD like GET, without a body", async ({ expect }) => {
    const reply = await speak(["HEAD /t/names/a HTTP/1.1", KEY]);
    expect([reply.status, reply.body]).toEqual([200, ""]);
    expect(reply.head).toMatch(/content-type: application\/json/i);
  });

  it("lists a path's allowed methods in response to an unknown one", async ({ expect }) => {
    for (const method of ["PUT", "PATCH", "PROPFIND"]) {
      const reply = await speak([`${method} /t/names/a HTTP/1.1`, KEY, "Content-Length: 0"]);
      expect([method, reply.status]).toEqual([method, 405]);
      expect(reply.head).toMatch(/allow: GET, HEAD, OPTIONS/i);
    }
  });

  it("responds with the documented headers", async ({ expect }) => {
    const { head } = await get("/t/names/a");
    for (const name of ["kv-request-id", "kv-cost", "server-timing", "x-content-type-options"]) {
      expect(head.toLowerCase()).toContain(`\r\n${name}: `);
    }
    expect(head.toLowerCase()).not.toContain("kv-problem");
  });
});
