import { env } from "cloudflare:workers";
import { describe, inject, it } from "vitest";
import * as z from "zod";
import { ValueTooLarge } from "../../../shared/protocols/records/write-types.ts";
import { endpoint } from "../endpoint.ts";
import { json } from "../reply.ts";
import { withReplyMemory } from "../request/reply-memory.ts";
import { createTestService, type TestResponse } from "./app-fixture.ts";

const spec = { summary: "", replies: {} } as const;

/** The large reads that have started. They finish when `open` resolves. */
const reads = { now: 0, most: 0, open: Promise.resolve() };

const routes = [
  endpoint(
    "POST /texts",
    {
      ...spec,
      operation: "test.text",
      scope: "write",
      mutates: true,
      body: z.strictObject({ text: z.string(), isBroken: z.boolean().optional() }),
    },
    (call) => {
      const { text, isBroken } = call.body;
      if (isBroken) throw new Error("broken");
      return json({ length: text.length }, 200);
    },
  ),
  endpoint(
    "GET /replies/{size}",
    {
      ...spec,
      operation: "test.reply",
      scope: "read",
      mutates: false,
      params: z.strictObject({ size: z.coerce.number() }),
    },
    async (call) => {
      const { size } = call.params;
      const reply = await withReplyMemory(call, { copies: 2, sizeOf: () => size }, async () => {
        reads.now += 1;
        reads.most = Math.max(reads.most, reads.now);
        await reads.open;
        reads.now -= 1;
        return { size };
      });
      return json(reply, 200);
    },
  ),
  endpoint(
    "GET /limited",
    { ...spec, operation: "test.limited", scope: "read", mutates: false },
    async (call) => {
      const limits: (number | null)[] = [];
      const size = { copies: 2, canLimit: true, sizeOf: () => 100_000 };
      await withReplyMemory(call, size, async (bytesMax) => {
        limits.push(bytesMax ?? null);
        if (bytesMax !== undefined) throw new ValueTooLarge();
      });
      return json({ limits }, 200);
    },
  ),
];

const { call, works } = createTestService({ env, key: inject("apiKey"), routes });

/** The default bound is 4 MiB. */
const LARGE = 4_000_000;

function post(body: BodyInit): Promise<TestResponse> {
  const headers = { "Content-Type": "application/json" };
  return call("/t/texts", { method: "POST", headers, body });
}

const bodyOf = (characters: number) => JSON.stringify({ text: "x".repeat(characters) });

/** A request whose client has sent all but the last two bytes. */
async function held(characters: number) {
  const bytes = new TextEncoder().encode(bodyOf(characters));
  let controller: ReadableStreamDefaultController<Uint8Array> | undefined;
  let answer = Promise.resolve<TestResponse | null>(null);
  await new Promise<unknown>((isRead) => {
    const pull = (one: ReadableStreamDefaultController<Uint8Array>) => {
      if (controller !== undefined) return isRead(null);
      controller = one;
      one.enqueue(bytes.slice(0, -2));
    };
    answer = post(new ReadableStream<Uint8Array>({ pull }, { highWaterMark: 0 }));
    answer.then(isRead, isRead);
  });
  return {
    answer,
    finish() {
      controller?.enqueue(bytes.slice(-2));
      controller?.close();
      return answer;
    },
    breakOff: () => controller?.error(new Error("the client is gone")),
  };
}

/** Holds large requests open until the next one is rejected. */
async function filled() {
  const requests: Awaited<ReturnType<typeof held>>[] = [];
  for (;;) {
    const refusal = await post(bodyOf(LARGE));
    if (refusal.status === 503) return { requests, refusal };
    requests.push(await held(LARGE));
  }
}

describe("requests with large bodies", () => {
  it("are rejected when they exhaust the isolate's memory, and small ones are not", async ({
    expect,
  }) => {
    const { requests, refusal } = await filled();
    expect(requests.length).toBeGreaterThan(0);
    expect([refusal.code, refusal.headers.get("Retry-After")]).toEqual(["overloaded", "1"]);
    expect(refusal.json()).toMatchObject({ outcome: "not_applied", retryable: true });
    expect((await post(bodyOf(50_000))).status).toBe(200);
    for (const request of requests) expect((await request.finish())?.status).toBe(200);
    expect((await post(bodyOf(LARGE))).status).toBe(200);
  });

  it("release their memory however they end", async ({ expect }) => {
    const before = (await filled()).requests;
    for (const request of before) request.breakOff();
    await Promise.all(before.map(({ answer }) => answer));
    const broken = JSON.stringify({ text: "x".repeat(LARGE), isBroken: true });
    for (const body of [broken, broken.slice(1), bodyOf(LARGE).replace("text", "other")]) {
      for (const _ of [...before, 1]) expect((await post(body)).status).toBeOneOf([400, 500]);
    }
    const after = (await filled()).requests;
    expect(after.length).toBe(before.length);
    for (const request of after) await request.finish();
  });

  it("run to completion when their clients disconnect", async ({ expect }) => {
    const { finish } = await held(LARGE);
    const [last] = works.slice(-1);
    let isOver = false;
    void last?.then(() => {
      isOver = true;
    });
    await Promise.resolve();
    expect(isOver).toBe(false);
    await finish();
    await last;
  });
});

describe("large replies", () => {
  const read = (size: number, deadlineMs = 10_000) =>
    call(`/t/replies/${size}`, { headers: { "Kv-Deadline-Ms": `${deadlineMs}` } });

  it("are assumed until the first reply turns out to be small", async ({ expect }) => {
    let open = () => {};
    reads.open = new Promise((resolve) => {
      open = resolve;
    });
    const answers = Array.from({ length: 150 }, () => read(10));
    const before = works.length;
    expect((await read(10, 200)).code).toBe("overloaded");
    // It polled for memory several times, and those attempts left nothing behind.
    expect(works.length - before).toBeLessThan(3);
    open();
    for (const answer of answers) expect((await answer).status).toBe(200);
    expect(reads.most).toBeLessThan(150);
  });

  it("are read again if a first, limited read withholds them", async ({ expect }) => {
    expect((await call("/t/limited")).json()).toEqual({ limits: [65_536, null] });
    expect((await call("/t/limited")).json()).toEqual({ limits: [null] });
  });

  it("are read by as many requests at once as there is memory for, and the others wait", async ({
    expect,
  }) => {
    expect((await read(4_000_000)).status).toBe(200);
    reads.most = 0;
    let open = () => {};
    reads.open = new Promise((resolve) => {
      open = resolve;
    });
    const answers = Array.from({ length: 20 }, () => read(4_000_000));
    const refusal = await read(4_000_000, 200);
    expect([refusal.status, refusal.code]).toEqual([503, "overloaded"]);
    open();
    for (const answer of answers) expect((await answer).status).toBe(200);
    expect(reads.most).toBeGreaterThan(1);
    expect(reads.most).toBeLessThan(10);
  });

  it("are forgotten after many small ones, which then do not wait", async ({ expect }) => {
    for (let times = 0; times < 150; times += 1) await read(10);
    reads.most = 0;
    await Promise.all(Array.from({ length: 50 }, () => read(10)));
    expect(reads.most).toBeGreaterThan(10);
  });
});
