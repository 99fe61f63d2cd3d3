import { env } from "cloudflare:workers";
import { describe, inject, it } from "vitest";
import * as z from "zod";
import { ValueTooLarge } from "../../../shared/protocols/records/write-types.ts";
import { endpoint } from "../endpoint.ts";
import { json } from "../reply.ts";
import { withReplyMemory } from "../request/reply-memory.ts";
import { createTestService, type TestResponse } from "./app-fixture.ts";
import { stalledBody } from "./stalled-body.ts";

const spec = { summary: "", replies: {} } as const;

/** The large reads that have started. They finish when `open` resolves. */
const reads = { now: 0, most: 0, open: Promise.resolve() };

/** Ends each request that its handler is holding. */
const releases: (() => void)[] = [];
let onHeld = () => {};

const routes = [
  endpoint(
    "POST /texts",
    {
      ...spec,
      operation: "test.text",
      scope: "write",
      mutates: true,
      body: z.strictObject({
        text: z.string(),
        isBroken: z.boolean().optional(),
        held: z.unknown().optional(),
      }),
    },
    async (call) => {
      const { text, isBroken, held } = call.body;
      if (held)
        await new Promise<void>((resolve) => {
          releases.push(resolve);
          onHeld();
        });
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

/** Sends requests that their handler holds, until one is rejected. */
async function filled(body = JSON.stringify({ text: "x".repeat(LARGE), held: true })) {
  const answers: Promise<TestResponse>[] = [];
  const finish = () => {
    for (const release of releases.splice(0)) release();
    return Promise.all(answers);
  };
  for (;;) {
    const answer = post(body);
    const isHeld = new Promise<null>((resolve) => {
      onHeld = () => resolve(null);
    });
    const refusal = await Promise.race([answer, isHeld]);
    if (refusal !== null) return { count: answers.length, refusal, finish };
    answers.push(answer);
  }
}

describe("requests with large bodies", () => {
  it("are rejected when they exhaust the isolate's memory, and small ones are not", async ({
    expect,
  }) => {
    const { count, refusal, finish } = await filled();
    expect(count).toBe(4);
    expect([refusal.code, refusal.headers.get("Retry-After")]).toEqual(["overloaded", "1"]);
    expect(refusal.json()).toMatchObject({ outcome: "not_applied", retryable: true });
    expect((await post(bodyOf(50_000))).status).toBe(200);
    for (const { status } of await finish()) expect(status).toBe(200);
    expect((await post(bodyOf(LARGE))).status).toBe(200);
  });

  it("reserve memory for their structure too", async ({ expect }) => {
    // It is a quarter of `LARGE` as text, and takes 16 MB when parsed.
    const rows = Array.from({ length: LARGE / 16 }, () => [1]);
    const { count, refusal, finish } = await filled(JSON.stringify({ text: "", held: rows }));
    await finish();
    expect([count, refusal.code]).toEqual([3, "overloaded"]);
  });

  it("reserve it only once for a shape that their rows repeat", async ({ expect }) => {
    const rows = Array.from({ length: 20_000 }, (_, id) => ({ id, a: 1, b: 2, c: 3, d: 4, e: 5 }));
    const { count, finish } = await filled(JSON.stringify({ text: "", held: rows }));
    await finish();
    // Three would fit if every row paid for its names.
    expect(count).toBe(9);
  });

  it("release their memory however they end", async ({ expect }) => {
    const broken = JSON.stringify({ text: "x".repeat(LARGE), isBroken: true });
    for (const body of [broken, broken.slice(1), bodyOf(LARGE).replace("text", "other")]) {
      expect((await post(body)).status).toBeOneOf([400, 500]);
    }
    const interrupted = stalledBody(bodyOf(LARGE));
    const answer = post(interrupted.stream);
    await interrupted.isRead;
    interrupted.breakOff();
    expect((await answer).code).toBe("malformed_json");
    const { count, finish } = await filled();
    await finish();
    expect(count).toBe(4);
  });

  it("release their memory at the deadline, and are drained afterwards", async ({ expect }) => {
    const late = stalledBody(bodyOf(LARGE));
    const headers = { "Kv-Deadline-Ms": "1" };
    const before = works.length;
    const answer = call("/t/texts", { method: "POST", headers, body: late.stream });
    await late.isRead;
    // A claim keeps its request alive until it is released.
    expect(works.length).toBe(before + 1);
    await works[before];
    late.finish();
    expect((await answer).json()).toMatchObject({
      status: 504,
      code: "deadline",
      outcome: "not_applied",
      detail: expect.stringMatching(/body arrived late.*Kv-Deadline-Ms/),
    });
  });

  it("run to completion when their clients disconnect", async ({ expect }) => {
    const body = stalledBody(bodyOf(LARGE));
    const answer = post(body.stream);
    await body.isRead;
    const [last] = works.slice(-1);
    let isOver = false;
    void last?.then(() => {
      isOver = true;
    });
    await Promise.resolve();
    expect(isOver).toBe(false);
    body.finish();
    await Promise.all([answer, last]);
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
