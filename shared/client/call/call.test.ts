import { afterEach, beforeEach, describe, it, vi } from "vitest";
import { call, type Service, send } from "./call.ts";
import { buildRequest } from "./request.ts";
import { retryUntilResponse } from "./retry-until-response.ts";
import type { Route } from "./routes.ts";

const SUBMIT = "POST /leaderboard/boards/{board}/scores";
const DELETE_BOARD = "DELETE /leaderboard/boards/{board}";
const TOP = "GET /leaderboard/boards/{board}/top";
const INPUT = { path: { board: "arena" } };

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

type Answers = Service["fetch"];

function serviceWith(fetch: Answers, random = () => 0.5): Service {
  const clock = () => Date.now();
  return { url: "http://x", key: "key", deadlineMs: 10_000, fetch, clock, random };
}

/** Runs the timers until the call is over. */
async function run(service: Service, route: Route, input = {}) {
  const answer = call(service, route, { ...INPUT, ...input });
  answer.catch(() => undefined);
  await vi.runAllTimersAsync();
  return await answer;
}

const problem = (status: number, members: object) =>
  Response.json(
    { code: "c", detail: "d", status, retryable: status >= 500, ...members },
    { status },
  );
const done = () => Response.json({ rank: 1 });

/** The `Response` constructor cannot create such a response. */
function withType(type: Response["type"]): Response {
  const [response, status] = [new Response(), 0];
  return Object.defineProperties(response, {
    type: { value: type },
    status: { value: status },
    ok: { value: false },
  });
}

/** A service that returns these responses in order, and then repeats the last one. */
function answering(...answers: readonly (() => Response | Promise<Response>)[]) {
  const asked: { readonly atMs: number; readonly init: RequestInit; readonly url: string }[] = [];
  const service = serviceWith(async (url, init) => {
    asked.push({ atMs: Date.now(), init, url });
    const answer = answers[Math.min(asked.length, answers.length) - 1] ?? done;
    return await answer();
  });
  const header = (name: string) => asked.map(({ init }) => new Headers(init.headers).get(name));
  return { service, asked, header };
}

const lost = () => Promise.reject(new TypeError("fetch failed"));
/** As in Node, the real error is the innermost cause. */
const failed = (cause: unknown) => () => Promise.reject(new TypeError("fetch failed", { cause }));
const page = (status: number, title: string) => () =>
  new Response(`<!doctype html><title>\n${title}\n</title>`, {
    status,
    headers: { "Content-Type": "text/html" },
  });

describe("a call", () => {
  it("that force-releases a lock is not sent again after an outage", async ({ expect }) => {
    const down = () => problem(503, { code: "too_few_nodes", outcome: "not_applied" });
    const { service, asked } = answering(down, done);
    const path = { space: "main", name: "a" };
    const { error } = await run(service, "DELETE /distributed-lock/{space}/locks/{name}", { path });
    expect([error?.code, asked.length]).toEqual(["too_few_nodes", 1]);
  });

  it("is sent again under the same idempotency key after a lost response", async ({ expect }) => {
    const { service, header } = answering(lost, lost, done);
    expect(await run(service, SUBMIT)).toMatchObject({ data: { rank: 1 } });
    const keys = header("Idempotency-Key");
    expect(keys).toHaveLength(3);
    expect(new Set(keys).size).toBe(1);
    expect(keys[0]).toMatch(/^kv-minute-[0-9-]{7,43}$/);
  });

  it("uses the caller's idempotency key, and includes it in a problem", async ({ expect }) => {
    const { service, header } = answering(() => problem(409, { outcome: "not_applied" }));
    const { error } = await run(service, SUBMIT, { idempotencyKey: "match-1" });
    expect(header("Idempotency-Key")).toEqual(["match-1"]);
    expect(error).toMatchObject({ outcome: "not_applied", idempotencyKey: "match-1" });
  });

  it("waits for the service's retry delay before retrying", async ({ expect }) => {
    const busy = () => problem(503, { outcome: "not_applied", retryAfterMs: 3_000 });
    const { service, asked } = answering(busy, done);
    expect(await run(service, DELETE_BOARD)).toMatchObject({ data: { rank: 1 } });
    expect((asked[1]?.atMs ?? 0) - (asked[0]?.atMs ?? 0)).toBe(3_000);
  });

  it("fails at once if the retry delay exceeds the remaining time", async ({ expect }) => {
    const busy = () => problem(503, { outcome: "not_applied", retryAfterMs: 60_000 });
    const { service, asked } = answering(busy);
    const { error } = await run(service, SUBMIT);
    expect([error?.outcome, asked.length]).toEqual(["not_applied", 1]);
  });

  const final: readonly [what: string, route: Route, answer: () => Response | Promise<Response>][] =
    [
      ["is refused", SUBMIT, () => problem(409, {})],
      ["is applied", SUBMIT, () => problem(503, { outcome: "applied" })],
      ["may be applied and has no idempotency key", DELETE_BOARD, lost],
      [
        "has a page of somebody else as its answer",
        TOP,
        () => new Response("<h1>", { status: 404 }),
      ],
    ];
  for (const [what, route, answer] of final) {
    it(`is not sent again if it ${what}`, async ({ expect }) => {
      const { service, asked } = answering(answer);
      expect((await run(service, route)).error).toBeDefined();
      expect(asked).toHaveLength(1);
    });
  }

  it("does not report `not_applied` after a lost response", async ({ expect }) => {
    const { service } = answering(lost, () => problem(409, { outcome: "not_applied" }));
    expect((await run(service, SUBMIT)).error).toMatchObject({ status: 409, outcome: "unknown" });
  });

  it("reports `not_applied` after a lost response if the service confirms it", async ({
    expect,
  }) => {
    const refused = () => problem(412, { outcome: "not_applied", neverApplied: true });
    const { error } = await run(answering(lost, refused).service, SUBMIT);
    expect(error).toMatchObject({ status: 412, outcome: "not_applied" });
  });

  it("returns `contended` at once on request, unless the write may have been applied", async ({
    expect,
  }) => {
    const contended = () =>
      problem(409, { code: "contended", retryable: true, outcome: "not_applied" });
    const input = { failsOnContention: true } as const;
    const first = await run(answering(contended, done).service, SUBMIT, input);
    expect(first.error).toMatchObject({ code: "contended", outcome: "not_applied" });
    const later = await run(answering(lost, contended, done).service, SUBMIT, input);
    expect(later).toMatchObject({ data: { rank: 1 } });
  });

  it("ends at its deadline, and sends that deadline to the service", async ({ expect }) => {
    const { service, asked, header } = answering(() => new Promise(() => {}));
    const startedMs = Date.now();
    const { error } = await run(service, SUBMIT, { deadlineMs: 6_000 });
    expect(error).toMatchObject({ code: "no_answer", status: 0, outcome: "unknown" });
    expect(Date.now() - startedMs).toBeLessThanOrEqual(6_000);
    expect(asked).toHaveLength(2);
    expect(header("Kv-Deadline-Ms")).toEqual(["2250", "3175"]);
  });

  it("reports the real error, not a timeout of its last attempt", async ({ expect }) => {
    const { service, asked } = answering(async () => {
      await new Promise((resolve) => setTimeout(resolve, 10));
      return await lost();
    });
    // 10 + 75 + 10 + 150 ms: 5 are left for a third attempt.
    const { error } = await run(service, TOP, { deadlineMs: 250 });
    expect([error?.detail, asked.length]).toEqual([expect.stringContaining("fetch failed"), 2]);
  });

  it("lets the service wait for messages beyond the deadline", async ({ expect }) => {
    const late = () =>
      new Promise<Response>((resolve) => setTimeout(() => resolve(done()), 20_500));
    const { service, header } = answering(late);
    const route = "POST /line-streams/topics/{topic}/groups/{group}/poll";
    const input = { path: { topic: "t", group: "g" }, body: { waitMs: 20_000 }, deadlineMs: 2_000 };
    expect(await run(service, route, input)).toMatchObject({ data: { rank: 1 } });
    expect(header("Kv-Deadline-Ms")).toEqual(["1750"]);
  });

  it("does not start another wait without enough time for it", async ({ expect }) => {
    const late = () =>
      new Promise<Response>((resolve) => setTimeout(() => resolve(problem(503, {})), 30_000));
    const { service, header } = answering(late);
    const input = { path: { key: "watched:a" }, query: { waitMs: 50_000 } };
    const { error } = await run(service, "GET /quorum-consistency/keys/{key}/watch", input);
    expect([error?.status, header("Kv-Deadline-Ms")]).toEqual([503, ["2250"]]);
  });

  it("is not retried after a pause that ended beyond its deadline", async ({ expect }) => {
    const { service, header } = answering(() => problem(503, { retryAfterMs: 1_000 }));
    const input = { path: { key: "watched:a" }, query: { waitMs: 50_000 } };
    const answer = call(service, "GET /quorum-consistency/keys/{key}/watch", input);
    await vi.advanceTimersByTimeAsync(300);
    vi.setSystemTime(Date.now() + 10_500);
    await vi.runAllTimersAsync();
    expect((await answer).error).toMatchObject({ status: 503, retryable: true });
    expect(header("Kv-Deadline-Ms")).toEqual(["2250"]);
  });

  it.for([
    [{ timeoutMs: -500 }, "1"],
    [{ timeoutMs: 0.2 }, "1"],
    [{ timeoutMs: 1_000.5 }, "751"],
    [{ timeoutMs: 1e30 }, "10000"],
  ] as const)("always sends a valid deadline: %o", async ([timeout, sent], { expect }) => {
    const { service, header } = answering(done);
    await send(service, buildRequest(service, TOP, INPUT) ?? expect.unreachable(), timeout);
    expect(header("Kv-Deadline-Ms")).toEqual([sent]);
  });

  it.for([
    [{ headers: { "Content-Type": 'text/plain; name="請求書"' } }, /Content-Type .* Latin-1/],
    [{ headers: { "Kv-Session": "a\u007fb" } }, /Kv-Session .* control characters/],
    [{ headers: { "Kv-Tenant": "x".repeat(16_385) } }, /Kv-Tenant .* 16384 characters/],
    [{ headers: { "a b": "c" } }, /not a valid header name/],
  ] as const)(
    "is not sent with a header that `fetch` rejects: %#",
    async ([input, detail], { expect }) => {
      const { service, asked } = answering(done);
      const { error } = await run(service, SUBMIT, input);
      expect(error).toMatchObject({ code: "bad_header", detail: expect.stringMatching(detail) });
      expect([error?.retryable, error?.outcome, asked.length]).toEqual([false, undefined, 0]);
    },
  );

  it("is sent with the headers that `fetch` accepts", async ({ expect }) => {
    const { service, header } = answering(done);
    const headers = { "Content-Type": 'text/plain; name="é"' };
    for (const idempotencyKey of ["from-a-file\n", 42]) {
      await run(service, SUBMIT, { headers, idempotencyKey });
    }
    expect(header("Idempotency-Key")).toEqual(["from-a-file", "42"]);
  });

  it("does not mistake a field of a stored item for `waitMs`", async ({ expect }) => {
    const { service } = answering(() => new Promise(() => {}));
    const startedMs = Date.now();
    const input = { path: { id: "job" }, body: { waitMs: 600_000 } };
    expect((await run(service, "PUT /cache-aside/items/{id}", input)).error).toBeDefined();
    expect(Date.now() - startedMs).toBeLessThanOrEqual(10_000);
  });

  for (const [when, answer] of [
    ["a request", () => new Promise<Response>(() => {})],
    ["a pause", () => problem(503, { retryAfterMs: 5_000 })],
  ] as const) {
    it(`throws the reason of its signal at once, during ${when}`, async ({ expect }) => {
      const { service } = answering(answer);
      const stop = new AbortController();
      const gone = call(service, TOP, { ...INPUT, signal: stop.signal });
      const told = expect(gone).rejects.toBe("enough");
      await vi.advanceTimersByTimeAsync(100);
      stop.abort("enough");
      await told;
    });
  }
});

describe("an unusual response", () => {
  const cases: readonly [
    what: string,
    answer: () => Response | Promise<Response>,
    detail: RegExp,
  ][] = [
    ["no connection", lost, /^http:\/\/x did not respond: fetch failed\. Check the URL/],
    [
      "a web page",
      () => new Response("<h1>", { headers: { "Content-Type": "text/html" } }),
      /status 200 and text\/html, which is not a response of this service/,
    ],
    [
      "a redirect",
      () => new Response(null, { status: 301, headers: { Location: "https://y/" } }),
      /redirects to https:\/\/y\/\. Use that address/,
    ],
    [
      "an older service",
      () => problem(404, { code: "no_such_endpoint" }),
      /has no operation "GET .*Update the service/,
    ],
    ["nothing at all", () => undefined as never, /did not respond/],
    [
      "a proxy that lets nothing through",
      failed(
        new DOMException("Request was cancelled.", {
          cause: new Error("Proxy response (403) !== 200 when HTTP Tunneling"),
        } as never),
      ),
      /did not respond: Proxy response \(403\).* Check .* is in the way/,
    ],
    [
      "a certificate of a proxy",
      failed(Object.assign(new Error("self-signed certificate"), { code: "SELF_SIGNED" })),
      /did not respond: self-signed certificate \(SELF_SIGNED\)/,
    ],
    [
      "no connection to any address of a name",
      failed(new AggregateError([new Error("connect ECONNREFUSED ::1:80")])),
      /did not respond: connect ECONNREFUSED ::1:80\./,
    ],
    [
      "the page of a gateway",
      page(403, "Blocked by policy"),
      /status 403 and text\/html.*: "Blocked by policy"\. Check .* a proxy/,
    ],
    [
      "the refusal of a gateway",
      () => Response.json({ code: "Forbidden", message: "no" }, { status: 403 }),
      /status 403 and application\/json.*"{"code":"Forbidden","message":"no"}"/,
    ],
    [
      "a redirect that browsers hide",
      () => withType("opaqueredirect"),
      /redirects to a hidden address/,
    ],
    ["an answer that pages may not read", () => withType("opaque"), /status 0 and no readable/],
  ];
  for (const [what, answer, detail] of cases) {
    it(`is a problem with one clear sentence: ${what}`, async ({ expect }) => {
      const { error } = await run(answering(answer).service, TOP);
      expect(error?.detail).toMatch(detail);
    });
  }

  it.for([
    [404, "error code: 1042"],
    [530, "error code: 1042\n"],
    [404, '{"title":"Error 1042","error_code":1042,"retryable":false}'],
    [404, '<title>Cloudflare</title><span class="cf-error-code">1042</span>'],
  ] as const)("names both remedies for Cloudflare's %i %s", async ([status, body], { expect }) => {
    const { service, asked } = answering(() => new Response(body, { status }));
    const { error } = await run(service, SUBMIT);
    expect(error?.detail).toMatch(/1042.*global_fetch_strictly_public.*service binding/);
    expect([error?.code, error?.outcome, asked.length]).toEqual(["not_the_service", undefined, 1]);
  });

  it("is not mistaken for a value if it is a captive portal's sign-in page", async ({ expect }) => {
    const { service } = answering(page(200, "Guest Wi-Fi"));
    const { error } = await run(service, "GET /quorum-consistency/keys/{key}", {
      path: { key: "a" },
    });
    expect(error).toMatchObject({
      code: "not_the_service",
      detail: expect.stringContaining("Guest"),
    });
  });

  it("is rethrown if it is a framework's signal that a page is dynamic", async ({ expect }) => {
    const error = Object.assign(new Error("no-store fetch"), { digest: "DYNAMIC_SERVER_USAGE" });
    const { service, asked } = answering(() => Promise.reject(error));
    await expect(run(service, TOP)).rejects.toBe(error);
    expect(asked.map(({ init }) => init.cache)).toEqual(["no-store"]);
  });

  it("is returned as data if it is a limiter's rejection", async ({ expect }) => {
    const verdict = { allowed: false, retryAfterMs: 100 };
    const { service, asked } = answering(() =>
      Response.json(verdict, { status: 429, headers: { "Kv-Request-Id": "r" } }),
    );
    const route = "POST /rate-limiting/policies/{policy}/check";
    const answer = await run(service, route, { path: { policy: "p" }, body: { key: "k" } });
    expect([answer.data, asked.length]).toEqual([verdict, 1]);
  });

  it("is the bytes of a value, whatever their type", async ({ expect }) => {
    const headers = { "Content-Type": "application/json", ETag: '"7"' };
    const { service } = answering(() => new Response('{"code":"x"}', { headers }));
    const { data } = await run(service, "GET /quorum-consistency/keys/{key}", {
      path: { key: "a" },
    });
    const value = data as Response;
    expect([await value.text(), value.headers.get("ETag")]).toEqual(['{"code":"x"}', '"7"']);
  });
});

describe("the path of a call", () => {
  it("encodes each value as one segment", async ({ expect }) => {
    const { service, asked } = answering(done);
    const input = { path: { board: "a/b?c#d e+ä" }, query: { cursor: "a+b c", limit: undefined } };
    await run(service, TOP, input);
    expect(asked[0]?.url).toBe(
      "http://x/leaderboard/boards/a%2Fb%3Fc%23d%20e%2B%C3%A4/top?cursor=a%2Bb%20c",
    );
  });

  for (const board of ["", ".", "..", undefined, "\ud800"]) {
    it(`rejects ${JSON.stringify(board)}`, async ({ expect }) => {
      const { service, asked } = answering(done);
      const { error } = await run(service, DELETE_BOARD, { path: { board } });
      expect([error?.code, asked.length]).toEqual(["bad_path", 0]);
    });
  }
});

describe("in a known outage", () => {
  const down = () => problem(503, { storeDown: true, retryAfterMs: 1_000, outcome: "not_applied" });
  const path = { board: "b", topic: "t", group: "g", space: "s", name: "n" };

  it.for([
    [SUBMIT, 1],
    ["POST /line-streams/topics/{topic}/groups/{group}/ack", 2],
    ["POST /line-streams/topics/{topic}/groups/{group}/nack", 2],
    ["POST /line-streams/topics/{topic}/groups/{group}/extend", 2],
    ["POST /distributed-lock/{space}/locks/{name}/heartbeat", 2],
  ] as const)("%s takes %i attempts", async ([route, attempts], { expect }) => {
    const { service, asked } = answering(down, done);
    await run({ ...service, failsFast: true }, route, { path });
    expect(asked).toHaveLength(attempts);
  });

  it("a write that may have been applied is retried", async ({ expect }) => {
    const { service } = answering(lost, down, done);
    expect(await run({ ...service, failsFast: true }, SUBMIT)).toMatchObject({ data: { rank: 1 } });
  });

  it("a consumer or watcher keeps polling once a second", async ({ expect }) => {
    const { service, asked } = answering(...Array(20).fill(down), done);
    const poll = () => call({ ...service, failsFast: true }, TOP, INPUT);
    const startMs = Date.now();
    const polling = retryUntilResponse(poll, () => {}, undefined);
    await vi.runAllTimersAsync();
    expect([await polling, asked.at(-1)?.atMs]).toEqual([{ rank: 1 }, startMs + 20_000]);
  });
});
