/** @module `holdUntilBodyEnds` in workerd, with visitors on real connections. */
import { once } from "node:events";
import { type IncomingMessage, request } from "node:http";
import { text } from "node:stream/consumers";
import type { Miniflare } from "miniflare";
import { afterAll, beforeAll, expect, it } from "vitest";
import { bundleSource } from "../../../local/testing/processes/bundle-source.ts";
import { moduleWorker, QUIET, startMiniflare } from "../../../local/testing/processes/miniflare.ts";

/** An answer streams until the test calls `/finish`, or its signal is aborted. It then saves, with its fencing token. */
const APP = `import { Hono } from "hono";
  import { streamSSE } from "hono/streaming";
  import { patterns } from "../../library/index.ts";
  export { LockServer, SstableStore } from "../../../durable-objects/index.ts";

  const chats = {};
  const chatOf = (c) => (chats[c.req.param("id")] ??= { events: [], finished: 0, started: 0 });

  const answer = (c, held) => streamSSE(c, async (stream) => {
    const chat = chatOf(c);
    const turn = ++chat.started;
    chat.events.push("starts");
    await stream.writeSSE({ data: "first" });
    while (chat.finished < turn && !held.signal.aborted) {
      if (!c.req.query("silent")) await stream.writeSSE({ data: "word" });
      await scheduler.wait(20);
    }
    await stream.writeSSE({ data: "last" });
    const fenced = c.req.query("options").includes("holders") ? {} : { held };
    await patterns(c.env).store("chats").set(c.req.param("id") + turn, "saved", fenced);
    chat.events.push(held.signal.aborted ? "saves after " + held.signal.reason.name : "saves");
  });

  /** As with a proxied model call, the body is one of workerd's own streams, and ignores the signal. */
  function proxied(c) {
    const { readable, writable } = new IdentityTransformStream();
    const writer = writable.getWriter();
    const chat = chatOf(c);
    c.executionCtx.waitUntil((async () => {
      await writer.write(new TextEncoder().encode("first"));
      while (chat.finished === 0) await scheduler.wait(20);
      await writer.close();
    })());
    return new Response(readable, { status: 201, headers: { "X-Model": "small" } });
  }

  /** Like the AI SDK's, this stream is piped, ignores the signal, and saves when it is canceled. */
  const savingOnCancel = (c, held) => new Response(new ReadableStream({
    pull: (controller) => scheduler.wait(20).then(() => controller.enqueue("word")),
    async cancel() {
      await scheduler.wait(200);
      const chat = chatOf(c);
      const isFree = await patterns(c.env).lock(c.req.param("id"), () => true, { waitMs: 0 }).catch(() => false);
      await patterns(c.env).store("chats").set(c.req.param("id"), "saved", { held });
      chat.events.push(isFree ? "saves without the lock" : "saves");
    },
  }).pipeThrough(new TextEncoderStream()));

  export default new Hono()
    .get("/:id/events", (c) => c.json(chatOf(c).events))
    .get("/:id/finish", (c) => c.json(++chatOf(c).finished))
    .get("/:id/lock", async (c) => {
      const path = { space: "main", name: c.req.param("id") };
      return c.json((await patterns(c.env).request("GET /distributed-lock/{space}/locks/{name}", { path })).data);
    })
    .get("/:id/ask", (c) => {
      const { nested, piped, proxy, signal, options = "{}" } = c.req.query();
      const always = { holdUntilBodyEnds: true, ttlMs: 300_000, signal: signal && c.req.raw.signal };
      const work = (held) => (proxy ? proxied(c) : (piped ? savingOnCancel : answer)(c, held));
      const outer = nested ? (held) => held.lock(c.req.param("id") + "-inner", work, always) : work;
      return patterns(c.env).lock(c.req.param("id"), outer, { ...always, ...JSON.parse(options) });
    })
    .onError((error, c) => c.text(error.code, 409));`;

let worker: Miniflare;
let address: URL;

beforeAll(async () => {
  const app = {
    ...moduleWorker(await bundleSource(APP, { dir: import.meta.dirname })),
    durableObjects: {
      LOCK_SERVER: { className: "LockServer", useSQLite: true },
      SSTABLE_STORE: { className: "SstableStore", useSQLite: true },
    },
    unsafeDirectSockets: [{ port: 0 }],
  };
  worker = startMiniflare([app], QUIET);
  address = await worker.unsafeGetDirectURL(app.name);
});

afterAll(() => worker?.dispose());

function newChat() {
  const id = crypto.randomUUID();
  const get = async (path: string) =>
    await (await fetch(new URL(`/${id}/${path}`, address))).json();
  return {
    events: () => get("events"),
    finish: () => get("finish"),
    lock: () => get("lock"),
    /** Resolves with the headers, on a connection of its own. */
    async ask(query = "", options: object = {}): Promise<IncomingMessage> {
      const url = new URL(`/${id}/ask?options=${JSON.stringify(options)}&${query}`, address);
      const [response] = await once(request(url, { agent: false }).end(), "response");
      return response;
    },
  };
}

it("streams one answer at a time, and can reject the next while one is running", async () => {
  const chat = newChat();
  const first = await chat.ask();
  const others = [chat.ask().then(text), chat.ask().then(text)];
  await expect.poll(chat.lock).toMatchObject({ state: "held", waiting: 2 });
  expect(await text(await chat.ask("", { waitMs: 0 }))).toBe("held");
  for (let turn = 0; turn < 3; turn += 1) await chat.finish();
  for (const body of await Promise.all([text(first), ...others]))
    expect(body).toMatch(/^data: first\n.*data: last\n\n$/s);
  expect(await chat.events()).toEqual(["starts", "saves", "starts", "saves", "starts", "saves"]);
});

it("admits as many answers as the lock has holders", async () => {
  const chat = newChat();
  const ask = (options = {}) => chat.ask("", { holders: 2, ...options });
  const [first, second] = [await ask(), await ask()];
  expect((await ask({ waitMs: 0 })).statusCode).toBe(409);
  await chat.finish();
  const third = await ask();
  await chat.finish();
  await chat.finish();
  await Promise.all([first, second, third].map(text));
  expect(await chat.events()).toEqual(["starts", "starts", "saves", "starts", "saves", "saves"]);
});

// The lease lasts five minutes, so only a release can free these locks in time.
it.for([
  ["in the middle of an answer", ""],
  ["while the model is silent", "silent=1&signal=1"],
  ["under nested locks", "nested=1"],
] as const)("frees the lock, after saving, when the visitor leaves %s", async ([, query]) => {
  const chat = newChat();
  const response = await chat.ask(query);
  await once(response, "data");
  response.socket.resetAndDestroy();
  const next = await chat.ask(query, { waitMs: 20_000 });
  await expect.poll(chat.events).toEqual(["starts", "saves after AbortError", "starts"]);
  next.socket.resetAndDestroy();
});

it("passes on a proxied response, and releases the lock at its end", async () => {
  const chat = newChat();
  const response = await chat.ask("proxy=1");
  expect([response.statusCode, response.headers["x-model"]]).toEqual([201, "small"]);
  expect(await chat.lock()).toMatchObject({ state: "held" });
  await chat.finish();
  expect(await text(response)).toBe("first");
  await expect.poll(chat.lock).toMatchObject({ state: "free" });
});

it("cancels a proxied response that outlasts its visitor", { tags: ["exhaustive"] }, async () => {
  const chat = newChat();
  const response = await chat.ask("proxy=1&signal=1");
  await once(response, "data");
  response.socket.resetAndDestroy();
  await expect.poll(chat.lock, { timeout: 20_000 }).toMatchObject({ state: "free" });
  await chat.finish();
});

it("lets a stream save when it is canceled", { tags: ["exhaustive"] }, async () => {
  const chat = newChat();
  const response = await chat.ask("piped=1&signal=1");
  await once(response, "data");
  response.socket.resetAndDestroy();
  await expect.poll(chat.lock, { timeout: 20_000 }).toMatchObject({ state: "free" });
  await expect.poll(chat.events).toEqual(["saves"]);
});

it("holds the lock for a stream that outlasts `ttlMs`", { tags: ["exhaustive"] }, async () => {
  const ttlMs = 5_000;
  const chat = newChat();
  const body = text(await chat.ask("silent=1", { ttlMs }));
  expect(await text(await chat.ask("", { waitMs: ttlMs + 2_000 }))).toBe("held");
  await chat.finish();
  await body;
  expect(await chat.events()).toEqual(["starts", "saves"]);
});
