import { Hono } from "hono";
import { streamSSE } from "hono/streaming";
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { spyOnLog } from "../../../../local/testing/spy-on-log.ts";
import { LockLost, LockRefused } from "./lock-errors.ts";
import { distributedLockApi } from "./methods.ts";
import { type HeldLock, type LockService, withLock } from "./with-lock.ts";

const OPTIONS = { space: "garden", name: "hose", owner: "ann", ttlMs: 100 };
const GRANT = { lease: "l", fence: 7, redisKeys: ["k"], waitedMs: 0, expiresInMs: 100 };

type Answer = () => unknown;
const json = (body: unknown, status = 200): Response => Response.json(body, { status });

/** A service that returns each path's responses in order, and then repeats the last one. */
function serviceWith(answers: Readonly<Record<string, readonly Answer[]>>) {
  const asked: { readonly url: string; readonly body: Record<string, unknown> }[] = [];
  const times = new Map<string, number>();
  const service: LockService = {
    url: "http://x/",
    key: "key",
    fetch(url, init) {
      asked.push({ url, body: JSON.parse(String(init.body)) });
      const path = url.slice(url.lastIndexOf("/") + 1);
      const time = times.get(path) ?? 0;
      times.set(path, time + 1);
      const known = answers[path] ?? [() => json({})];
      return known[Math.min(time, known.length - 1)]?.() as Promise<Response>;
    },
    clock: () => Date.now(),
    random: () => 0,
  };
  return { service, asked };
}

const untilAborted = (signal: AbortSignal) =>
  new Promise((resolve) => signal.addEventListener("abort", () => resolve(signal.reason)));

/** Runs work whose lease is lost. Returns what the work returned, and checks that the call has thrown instead. */
async function losing<Result>(
  service: LockService,
  options: typeof OPTIONS,
  work: (held: HeldLock) => Promise<Result>,
): Promise<Result> {
  const results: Result[] = [];
  const running = withLock(service, options, async (held) => void results.push(await work(held)));
  await expect(running).rejects.toThrow(LockLost);
  expect(results).toHaveLength(1);
  return results[0] as Result;
}

/** The ways in which `fetch` may fail to respond. */
const FAILURES: readonly (readonly [name: string, Answer])[] = [
  [
    "throws",
    () => {
      throw new Error("broken");
    },
  ],
  ["rejects", () => Promise.reject(new TypeError("fetch failed"))],
  ["never settles, and ignores its signal", () => new Promise(() => {})],
  [
    "rejects when nobody listens any more",
    () => new Promise((_, reject) => setTimeout(reject, 60)),
  ],
  ["returns nothing", () => undefined],
  ["returns HTML", () => new Response("<h1>Bad gateway</h1>", { status: 502 })],
  ["returns null as JSON", () => json(null)],
  ["returns an empty grant", () => json({})],
];

// Time jumps to the next timer whenever nothing else can go on.
beforeEach(() => void vi.useFakeTimers().setTimerTickMode("nextTimerAsync"));
afterEach(() => void vi.useRealTimers());

describe("a wait with a limit", () => {
  const held = (ms: number) => async () => {
    await new Promise((resolve) => setTimeout(resolve, ms));
    return json({ code: "held", retryable: true, retryAfterMs: 0 }, 423);
  };
  const lost = () => Promise.reject(new TypeError("fetch failed"));

  it("requests no more than the remaining time", async ({ expect }) => {
    const { service, asked } = serviceWith({ acquire: [held(30_000), held(15_000)] });
    await expect(withLock(service, { ...OPTIONS, waitMs: 45_000 }, () => {})).rejects.toMatchObject(
      {
        code: "held",
      },
    );
    expect(asked.map(({ body }) => body["waitMs"])).toEqual([30_000, 15_000]);
  });

  it("of 0 still gets a lock whose grant was lost in transit", async ({ expect }) => {
    const { service, asked } = serviceWith({ acquire: [lost, () => json(GRANT)] });
    expect(await withLock(service, { ...OPTIONS, waitMs: 0 }, ({ proof }) => proof)).toBe(
      "garden/hose/7",
    );
    expect(asked[1]?.body).toEqual(asked[0]?.body);
  });

  it("ends if the service asks for a longer pause, and reports a lost response", async ({
    expect,
  }) => {
    const problem = { code: "durable_object_unavailable", retryable: true, retryAfterMs: 10_000 };
    const overloaded = () => json({ ...problem, status: 503, outcome: "not_applied" }, 503);
    const { service, asked } = serviceWith({ acquire: [lost, overloaded] });
    await expect(withLock(service, { ...OPTIONS, waitMs: 0 }, () => {})).rejects.toMatchObject({
      ...problem,
      outcome: "unknown",
    });
    expect(asked).toHaveLength(2);
  });

  it("ends if the service stays unavailable, however long the limit is", async ({ expect }) => {
    const { service, asked } = serviceWith({ acquire: [lost] });
    await expect(withLock(service, OPTIONS, () => {})).rejects.toMatchObject({
      code: "no_answer",
    });
    expect(asked).toHaveLength(6);
  });
});

describe("a grant during which the clock jumps", () => {
  const grantAndJump = () => {
    vi.setSystemTime(Date.now() + 600_000);
    return json(GRANT);
  };

  it.for([{}, { holders: 3 }, { name: ["hose", "tap"] }])(
    "is released if the wait is over, with %o",
    async (options, { expect }) => {
      const { service, asked } = serviceWith({ acquire: [grantAndJump] });
      const work = vi.fn();
      await expect(
        withLock(service, { ...OPTIONS, ...options, waitMs: 20_000 }, work),
      ).rejects.toMatchObject({
        code: "no_answer",
        outcome: "unknown",
        detail: expect.stringContaining("was granted"),
      });
      expect(work).not.toHaveBeenCalled();
      expect(asked.slice(1)).toEqual([
        { url: expect.stringContaining("/garden/locks/hose/release"), body: { lease: "l" } },
      ]);
    },
  );

  it("is confirmed if there is time left", async ({ expect }) => {
    const { service, asked } = serviceWith({ acquire: [grantAndJump, () => json(GRANT)] });
    expect(await withLock(service, OPTIONS, ({ fence }) => fence)).toBe(7);
    expect(asked[1]).toEqual(asked[0]);
  });

  const RELEASE = { url: expect.stringContaining("/hose/release"), body: { lease: "l" } };

  it.for([
    { code: "too_few_nodes", status: 503, retryable: true, outcome: "not_applied" },
    { code: "rate_limited", status: 429, retryable: true },
    { code: "unauthorized", status: 401, retryable: false },
  ])("is released, and stays in doubt, after $code", async (problem, { expect }) => {
    const { service, asked } = serviceWith({
      acquire: [grantAndJump, () => json(problem, problem.status)],
    });
    await expect(withLock(service, OPTIONS, () => {})).rejects.toMatchObject({
      ...problem,
      outcome: "unknown",
    });
    expect(asked.at(-1)).toEqual(RELEASE);
  });

  it("is no longer in doubt once the lock reports another holder", async ({ expect }) => {
    const deadlock = () => json({ code: "deadlock", status: 409, retryable: false }, 409);
    const { service } = serviceWith({ acquire: [grantAndJump, deadlock] });
    const error = await withLock(service, OPTIONS, () => {}).catch((reason) => reason);
    expect([error.code, error.outcome]).toEqual(["deadlock", undefined]);
  });

  it.for(["pause", "retry"])("is released on an abort during the %s", async (step, { expect }) => {
    const caller = new AbortController();
    const abortDuring = (current: string) => {
      if (current === step) caller.abort("left");
      return 0;
    };
    const { service, asked } = serviceWith({
      acquire: [grantAndJump, () => new Promise(() => abortDuring("retry"))],
    });
    const pausing = { ...service, random: () => abortDuring("pause") };
    const options = { ...OPTIONS, signal: caller.signal };
    await expect(withLock(pausing, options, () => {})).rejects.toBe("left");
    expect(asked.slice(step === "pause" ? 1 : 2)).toEqual([RELEASE]);
  });
});

it("a wait limit that would have no effect throws", async ({ expect }) => {
  const kv = distributedLockApi(serviceWith({ acquire: [() => json(GRANT)] }).service);
  const lock = (options: object) => kv.lock("a", () => {}, options);
  await expect(lock({ waitMs: "500" })).rejects.toThrow("waitMs must be a number");
  await expect(lock({ deadlineMs: 500 })).rejects.toThrow(/no option deadlineMs.* waitMs/);
});

describe("the last lease before `maxHoldMs`", () => {
  /** Holds a lock whose lease cannot be extended. A round trip takes 100 ms, which the service deducts. */
  async function holdToTheEnd(forcedAtMs = Infinity) {
    const startedAtMs = Date.now();
    const elapsedMs = () => Date.now() - startedAtMs;
    const deadlines: number[] = [];
    const timers: number[] = [];
    const fetch: LockService["fetch"] = async (url, { headers }) => {
      if (url.endsWith("heartbeat")) {
        deadlines.push(Number(new Headers(headers).get("Kv-Deadline-Ms")));
        timers.push(vi.getTimerCount());
      }
      const holdDeadlineInMs = 2_000 - elapsedMs();
      const expiresInMs = Math.max(0, holdDeadlineInMs - 100);
      await new Promise((resolve) => setTimeout(resolve, 100));
      return elapsedMs() > forcedAtMs
        ? json({ code: "not_held", retryable: false, status: 409 }, 409)
        : json({ ...GRANT, expiresInMs, holdDeadlineInMs });
    };
    const service = { ...serviceWith({}).service, fetch };
    return await losing(service, { ...OPTIONS, ttlMs: 2_000 }, async ({ signal }) => {
      await untilAborted(signal);
      return { reason: signal.reason.message, lostAtMs: elapsedMs(), deadlines, timers };
    });
  }

  it("ends on time, without a deadline that a healthy store would miss", async ({ expect }) => {
    const { reason, lostAtMs, deadlines } = await holdToTheEnd();
    expect([reason, lostAtMs < 2_000]).toEqual([expect.stringContaining("maxHoldMs"), true]);
    expect(Math.min(...deadlines)).toBeGreaterThanOrEqual(1_000);
  });

  it("leaves no timer behind after a heartbeat", async ({ expect }) => {
    const { timers } = await holdToTheEnd();
    expect(timers.length).toBeGreaterThan(2);
    expect(Math.max(...timers)).toBe(timers[0]);
  });

  it("still notices a forced release", async ({ expect }) => {
    const { reason, lostAtMs } = await holdToTheEnd(1_000);
    expect([reason, lostAtMs < 1_500]).toEqual([expect.stringContaining("was ended"), true]);
  });
});

describe("a lease of one second", () => {
  it.for([250, 450])("is kept at a round-trip time of %i ms", async (roundTripMs, { expect }) => {
    const ttlMs = 1_000;
    const lease = { ...GRANT, waitedMs: roundTripMs, expiresInMs: ttlMs - roundTripMs };
    const far = () => new Promise((resolve) => setTimeout(resolve, roundTripMs, json(lease)));
    const { service } = serviceWith({ acquire: [far], heartbeat: [far] });
    const isLost = await withLock(service, { ...OPTIONS, ttlMs }, async ({ signal }) => {
      await new Promise((resolve) => setTimeout(resolve, 4 * ttlMs));
      return signal.aborted;
    });
    expect(isLost).toBe(false);
  });
});

describe("a lease of three seconds", () => {
  const ttlMs = 3_000;
  const renewed = () => json({ ...GRANT, expiresInMs: ttlMs });
  const lost = () => new Promise(() => {});
  const slow = () => new Promise((resolve) => setTimeout(resolve, 900, renewed()));

  it.for([
    ["two lost heartbeats", [lost, lost, renewed]],
    ["a lost heartbeat and then slow ones", [lost, slow]],
  ] as const)("is kept through %s", async ([, heartbeat], { expect }) => {
    const { service } = serviceWith({ acquire: [renewed], heartbeat });
    const isLost = await withLock(service, { ...OPTIONS, ttlMs }, async ({ signal }) => {
      await new Promise((resolve) => setTimeout(resolve, 2 * ttlMs));
      return signal.aborted;
    });
    expect(isLost).toBe(false);
  });
});

describe("`held.lock`", () => {
  const long = () => json({ ...GRANT, expiresInMs: 3_600_000 });
  const short = () => json(GRANT);
  const heartbeat = [() => json({ code: "not_held", retryable: false, status: 409 }, 409)];

  it("inherits the owner and the space, at any depth", async ({ expect }) => {
    const { service, asked } = serviceWith({ acquire: [long] });
    const proofs = await withLock(service, OPTIONS, (outer) =>
      outer.lock("pump", (inner) =>
        inner.lock("saw", ({ proof }) => [inner.proof, proof], { space: "shed" }),
      ),
    );
    expect(proofs).toEqual(["garden/pump/7", "shed/saw/7"]);
    expect(asked.slice(0, 3).map(({ body }) => body["owner"])).toEqual(["ann", "ann", "ann"]);
  });

  it("stops waiting when the outer lock is lost", async ({ expect }) => {
    const { service } = serviceWith({ acquire: [short, () => new Promise(() => {})], heartbeat });
    const nested = withLock(service, OPTIONS, ({ lock }) => lock("pump", () => "worked"));
    await expect(nested).rejects.toBeInstanceOf(LockLost);
  });

  it("aborts the inner signal when the outer lock is lost", async ({ expect }) => {
    const { service } = serviceWith({ acquire: [short, long], heartbeat });
    const startedMs = Date.now();
    const reason = await losing(service, OPTIONS, ({ lock }) =>
      lock("pump", ({ signal }) => untilAborted(signal)),
    );
    expect(reason).toBeInstanceOf(LockLost);
    expect(Date.now() - startedMs).toBeLessThan(OPTIONS.ttlMs);
  });

  it("lets its own signal end the wait, but not the work", async ({ expect }) => {
    const { service } = serviceWith({ acquire: [long] });
    const wait = new AbortController();
    await withLock(service, OPTIONS, async ({ lock }) => {
      const work = ({ signal }: HeldLock) => {
        wait.abort("enough");
        return signal.aborted;
      };
      expect(await lock("pump", work, { signal: wait.signal })).toBe(false);
      await expect(lock("pump", work, { signal: wait.signal })).rejects.toBe("enough");
    });
  });
});

describe("`withLock`", () => {
  it("does not retry with an API key that cannot be sent, or reveal it", async ({ expect }) => {
    const { service, asked } = serviceWith({ acquire: [() => json(GRANT)] });
    await expect(withLock({ ...service, key: "se\ncret" }, OPTIONS, () => {})).rejects.toThrow(
      /^bad_header: header.Authorization must not contain line breaks or other control characters.$/,
    );
    expect(asked).toEqual([]);
  });

  for (const [name, fails] of FAILURES) {
    it(`aborts the work's signal when \`fetch\` ${name}`, async ({ expect }) => {
      const acquire = [() => json(GRANT)];
      const { service } = serviceWith({ acquire, heartbeat: [fails], release: [fails] });
      const reason = await losing(service, OPTIONS, ({ signal }) => untilAborted(signal));
      expect(reason).toBeInstanceOf(LockLost);
    });
  }

  it.for(FAILURES)("retries an acquisition when `fetch` %s", async ([, fails], { expect }) => {
    const { service, asked } = serviceWith({ acquire: [fails, () => json(GRANT)] });
    expect(await withLock(service, OPTIONS, async ({ fence }) => fence)).toBe(GRANT.fence);
    expect(asked).toHaveLength(3);
  });

  it("resends the same request after a wait times out", async ({ expect }) => {
    const held = () => json({ code: "held", retryable: true, retryAfterMs: 1 }, 423);
    const { service, asked } = serviceWith({ acquire: [held, held, () => json(GRANT)] });
    await withLock(service, OPTIONS, async () => {});
    const requests = asked.filter(({ url }) => url.endsWith("/acquire"));
    expect(requests).toHaveLength(3);
    expect(new Set(requests.map(({ body }) => body["requestId"])).size).toBe(1);
  });

  it("puts any space and name into one segment of the path", async ({ expect }) => {
    const { service, asked } = serviceWith({ acquire: [() => json(GRANT)] });
    await withLock(service, { ...OPTIONS, space: "a/b", name: "c?d#e" }, async () => {});
    const root = "http://x/distributed-lock/a%3D2Fb";
    const urls = [`${root}/acquire`, `${root}/locks/c%3D3Fd%3D23e/release`];
    expect(asked.map(({ url }) => url)).toEqual(urls);
  });

  it("requests several locks together, and then addresses them by the first name", async ({
    expect,
  }) => {
    const acquire = [() => json({ ...GRANT, redisKeys: ["k", "other"] })];
    const { service, asked } = serviceWith({ acquire });
    const held = await withLock(service, { ...OPTIONS, name: ["b", "a"] }, async (told) => told);
    expect(held).toMatchObject({ fence: GRANT.fence, redisKey: "k" });
    const root = "http://x/distributed-lock/garden";
    expect(asked.map(({ url }) => url)).toEqual([`${root}/acquire`, `${root}/locks/b/release`]);
    expect(asked[0]?.body["locks"]).toEqual(["b", "a"]);
  });

  it("reports the reason for a rejection by the service or a proxy", async ({ expect }) => {
    const refused = {
      code: "bad_body",
      detail: "body.ttlMs must be at least 100.",
      retryable: false,
    };
    const { service } = serviceWith({ acquire: [() => json(refused, 400)] });
    await expect(withLock(service, OPTIONS, async () => {})).rejects.toThrow(
      /bad_body.*at least 100/,
    );
    const page = () => new Response("<h1>Not found</h1>", { status: 404 });
    const other = withLock(serviceWith({ acquire: [page] }).service, OPTIONS, async () => {});
    await expect(other).rejects.toBeInstanceOf(LockRefused);
    await expect(other).rejects.toThrow(/status 404.*"<h1>Not found/);
  });

  it("passes on the reason of the caller's signal while waiting", async ({ expect }) => {
    const { service } = serviceWith({
      acquire: [() => new Promise(() => {})],
    });
    const waiting = new AbortController();
    const gone = withLock(service, { ...OPTIONS, signal: waiting.signal }, async () => {});
    waiting.abort("enough");
    await expect(gone).rejects.toBe("enough");
  });

  it("leaves no listener on a signal that outlives it", async ({ expect }) => {
    const { signal } = new AbortController();
    const added = vi.spyOn(signal, "addEventListener");
    const removed = vi.spyOn(signal, "removeEventListener");
    const { service } = serviceWith({ acquire: [() => json({}), () => json(GRANT)] });
    await withLock(service, { ...OPTIONS, signal }, async () => {});
    const listeners = ({ mock }: typeof added | typeof removed) =>
      mock.calls.map(([, call]) => call);
    expect(listeners(added)).not.toEqual([]);
    expect(listeners(removed)).toEqual(listeners(added));
  });

  it("stops renewing the lease if the work ends during a heartbeat", async ({ expect }) => {
    let beats = () => {};
    const beating = new Promise<void>((resolve) => {
      beats = resolve;
    });
    const heartbeat = () => {
      beats();
      return new Promise(() => {});
    };
    const { service } = serviceWith({ acquire: [() => json(GRANT)], heartbeat: [heartbeat] });
    const heartbeatThread = vi.fn(() => true);
    await withLock({ ...service, heartbeatThread }, OPTIONS, () => beating);
    const heldMs = heartbeatThread.mock.calls.map((call: unknown[]) => call[1]);
    expect(heldMs).toEqual([OPTIONS.ttlMs, 0]);
  });

  it("aborts work that blocked for longer than the lease, unless the heartbeat thread renewed it", async ({
    expect,
  }) => {
    spyOnLog("warn");
    for (const heartbeatThread of [() => true, () => false, undefined]) {
      const extended = () => new Promise((resolve) => setTimeout(resolve, 50, json(GRANT)));
      const { service } = serviceWith({ acquire: [() => json(GRANT)], heartbeat: [extended] });
      const isLost = await withLock(
        { ...service, heartbeatThread },
        OPTIONS,
        async ({ signal }) => {
          // Time passes without any timer firing. Then the first heartbeat is due.
          vi.setSystemTime(Date.now() + 2 * OPTIONS.ttlMs);
          await new Promise((resolve) => setTimeout(resolve, OPTIONS.ttlMs / 2));
          return signal.aborted;
        },
      ).catch((error) => error.name);
      expect(isLost).toBe(heartbeatThread?.() ? false : "LockLost");
    }
    vi.restoreAllMocks();
  });
});

describe("a loss that no heartbeat has noticed", () => {
  const gone = () => json({ code: "not_held", retryable: false, status: 409 }, 409);
  const lost = () =>
    json({ code: "not_held", retryable: false, status: 409, neverApplied: true }, 409);
  const late = () => new Promise((resolve) => setTimeout(resolve, 2 * OPTIONS.ttlMs, lost()));
  const dropped = () => Promise.reject(new TypeError("fetch failed"));

  it.for([
    ["the lease was forced", 0, [lost], "LockLost"],
    ["the lease was forced, and the release was retried", 0, [dropped, lost], "LockLost"],
    ["the network repeated the release", 0, [gone], "done"],
    ["blocking work outlasted it", 200, [gone], "LockLost"],
    ["blocking work outlasted it, and the service is down", 200, [dropped], "LockLost"],
    ["another thread renewed it for blocking work", 200, [() => json({})], "done"],
    ["it expired only during the release", 0, [late], "done"],
    ["the release was retried", 0, [dropped, gone], "done"],
    ["the release failed", 0, [dropped], "done"],
  ] as const)(
    "is judged by the release if %s",
    async ([, blockedMs, release, expected], { expect }) => {
      const { service } = serviceWith({ acquire: [() => json(GRANT)], release });
      const work = () => vi.setSystemTime(Date.now() + blockedMs) && "done";
      expect(await withLock(service, OPTIONS, work).catch((error) => error.name)).toBe(expected);
    },
  );
});

describe("`holdUntilBodyEnds`", () => {
  const HOLD = { holdUntilBodyEnds: true };
  const EVENTS = { headers: { "Content-Type": "text/event-stream; charset=utf-8" } };
  const sleep = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));
  const granted = () => json({ ...GRANT, expiresInMs: 3_600_000 });

  afterEach(() => void vi.restoreAllMocks());

  /** A lock service, and a body that the test writes. `events` lists what happened to both, with the time in seconds. */
  function scene(release: readonly Answer[] = [() => json({})]) {
    const startedAtMs = Date.now();
    const events: string[] = [];
    const note = (what: string) =>
      void events.push(`${what} at ${Math.floor((Date.now() - startedAtMs) / 1_000)}`);
    const noted = release.map((answer) => () => note("release") ?? answer());
    const { service } = serviceWith({ acquire: [granted], release: noted });
    let writer!: ReadableStreamDefaultController;
    const source = new ReadableStream({
      start(controller) {
        writer = controller;
      },
      cancel: () => note("cancel"),
    });
    const work = ({ signal }: HeldLock) => {
      signal.addEventListener("abort", () => note(signal.reason.name));
      return new Response(source, { status: 201, ...EVENTS });
    };
    const lock = <Result>(
      run: (held: HeldLock) => Result | Promise<Result>,
      options: object = HOLD,
    ) => withLock({ ...service, tenant: "acme" }, { ...OPTIONS, ...options }, run);
    const write = (text: string) => writer.enqueue(new TextEncoder().encode(text));
    return { events, writer, write, work, lock };
  }
  type Scene = ReturnType<typeof scene>;

  it("returns the response at once, and releases before the reader sees its end", async ({
    expect,
  }) => {
    const { events, writer, write, work, lock } = scene([() => sleep(500).then(() => json({}))]);
    const response = await lock(work);
    expect([response.status, [...response.headers]]).toEqual([
      201,
      [...new Headers(EVENTS.headers)],
    ]);
    const body = response.text();
    // The reader is waiting, so this silence is not its fault.
    await sleep(60_000);
    write("late");
    writer.close();
    const closedAtMs = Date.now();
    expect([await body, Date.now() - closedAtMs]).toEqual(["late", 500]);
    await sleep(60_000);
    expect(events).toEqual(["release at 60"]);
  });

  it("releases when the body fails, and passes the error on", async ({ expect }) => {
    const { events, writer, work, lock } = scene();
    const response = await lock(work);
    writer.error(new Error("the model failed"));
    await sleep(1);
    expect(events).toEqual(["release at 0"]);
    await expect(response.text()).rejects.toThrow("the model failed");
  });

  it("lets the work end the body after the visitor has left", async ({ expect }) => {
    const { events, writer, write, work, lock } = scene();
    const reader = (await lock(work)).body?.getReader();
    void reader?.read();
    await sleep(1);
    await reader?.cancel();
    for (const text of ["a", "b", "c"]) write(text);
    await sleep(2_000);
    writer.close();
    await sleep(60_000);
    expect(events).toEqual(["AbortError at 0", "release at 2"]);
  });

  it.for<[string, (scene: Scene) => Promise<Response>]>([
    ["`held.lock`", ({ lock, work }) => lock((held) => held.lock("pump", work, HOLD))],
    ["`lock`", ({ lock, work }) => lock(() => lock(work))],
  ])(
    "cancels after 5 s, and releases both locks of a nested %s after a grace period",
    async ([, run], { expect }) => {
      const nested = scene();
      await (await run(nested)).body?.cancel();
      await sleep(60_000);
      expect(nested.events).toEqual([
        "AbortError at 0",
        "cancel at 5",
        "release at 8",
        "release at 8",
      ]);
    },
  );

  it.for([
    { does: "never starts", pausesMs: [], idleMs: 15_000, at: 15 },
    { does: "stops", pausesMs: [14_000, 29_000, 29_000], idleMs: 30_000, at: 102 },
  ])(
    "gives up on a reader that $does, and fails its body",
    async ({ pausesMs, idleMs, at }, { expect }) => {
      const { events, write, work, lock } = scene();
      const reader = (await lock(work)).body?.getReader();
      for (const text of "abcde") write(text);
      for (const pauseMs of pausesMs) await sleep(pauseMs).then(() => reader?.read());
      await sleep(60_000);
      expect(events).toEqual([
        `AbortError at ${at}`,
        `cancel at ${at + 5}`,
        `release at ${at + 8}`,
      ]);
      await expect(reader?.read()).rejects.toThrow(`not read for ${idleMs} ms`);
    },
  );

  it.for<[string, (scene: Scene, work: Scene["work"], options: object) => Promise<Response>]>([
    ["lock", ({ lock }, work, options) => lock(work, options)],
    ["nested lock", ({ lock }, work, options) => lock((held) => held.lock("pump", work, options))],
  ])(
    "takes the `signal` of a %s for the visitor leaving, even before the response",
    async ([, run], { expect }) => {
      const early = scene();
      const visitor = new AbortController();
      const work = (held: HeldLock) => {
        const response = early.work(held);
        visitor.abort();
        return response;
      };
      const response = await run(early, work, { ...HOLD, signal: visitor.signal });
      await expect(response.text()).rejects.toBe(visitor.signal.reason);
      expect(early.events.slice(0, 3)).toEqual(["AbortError at 0", "cancel at 5", "release at 8"]);
    },
  );

  const piped =
    (work: (held: HeldLock) => Response | Promise<Response>, flush = () => {}) =>
    async (held: HeldLock) => {
      const { body } = await held.lock("pump", work, HOLD);
      return new Response(body?.pipeThrough(new TransformStream({ flush })));
    };

  it.for([
    { fate: "canceled", at: 0 },
    { fate: "never read", at: 15 },
  ])(
    "gives nested locks one grace period if their piped body is $fate",
    async ({ fate, at }, { expect }) => {
      const { events, work, lock } = scene();
      const response = await lock(piped(piped(work)));
      if (fate === "canceled") await response.body?.cancel();
      await sleep(60_000);
      expect(events).toEqual([
        `AbortError at ${at}`,
        `cancel at ${at + 5}`,
        ...Array(3).fill(`release at ${at + 8}`),
      ]);
    },
  );

  it("lets a pipe between nested locks finish after the visitor has left", async ({ expect }) => {
    const { events, writer, work, lock } = scene();
    const save = vi.fn();
    await (await lock(piped(work, save))).body?.cancel();
    await sleep(2_000);
    writer.close();
    await sleep(60_000);
    expect(save).toHaveBeenCalledOnce();
    expect(events).toEqual(["AbortError at 0", "release at 2", "release at 2"]);
  });

  it("holds an outer lock through the grace period of an inner one", async ({ expect }) => {
    const { events, work, lock } = scene();
    const visitor = new AbortController();
    const response = await lock(() => lock(work, { ...HOLD, signal: visitor.signal }));
    visitor.abort();
    await expect(response.text()).rejects.toBe(visitor.signal.reason);
    expect(events).toEqual(["AbortError at 0", "cancel at 5", "release at 8", "release at 8"]);
  });

  it("stops the work and releases before it throws, if the response cannot be rebuilt", async ({
    expect,
  }) => {
    const { events, writer, work, lock } = scene();
    const withOddStatus = (held: HeldLock) => {
      void untilAborted(held.signal)
        .then(() => sleep(1_000))
        .then(() => writer.close());
      return Object.defineProperty(work(held), "status", { value: 999 });
    };
    await expect(lock(withOddStatus)).rejects.toThrow(RangeError);
    expect(events).toEqual(["RangeError at 0", "release at 1"]);
  });

  it("lets the work save under a nested lock after the visitor has left", async ({ expect }) => {
    const { events, writer, work, lock } = scene();
    let saved: unknown;
    const response = await lock((held) => {
      saved = untilAborted(held.signal)
        .then(() => held.lock("credits", ({ signal }) => signal.aborted || "saved"))
        .finally(() => writer.close());
      return work(held);
    });
    await response.body?.cancel();
    expect(await saved).toBe("saved");
    await sleep(1);
    expect(events).toEqual(["AbortError at 0", "release at 0", "release at 0"]);
  });

  it("still ends such a nested wait if the outer lock is lost", async ({ expect }) => {
    const held = () => json({ code: "held", retryable: true, retryAfterMs: 1_000 }, 423);
    const { service } = serviceWith({
      acquire: [() => json(GRANT), held],
      heartbeat: [() => json({ code: "not_held" }, 409)],
    });
    const visitor = new AbortController();
    const save = (outer: HeldLock) => {
      visitor.abort();
      return outer.lock("credits", () => "saved", { waitMs: 5_000 });
    };
    const options = { ...OPTIONS, ...HOLD, signal: visitor.signal };
    await expect(withLock(service, options, save)).rejects.toThrow(LockLost);
  });

  it("leaves the body alone when a `signal` that limited the wait times out", async ({
    expect,
  }) => {
    const { events, writer, write, work, lock } = scene();
    // `AbortSignal.timeout` ignores fake timers.
    const timeout = new AbortController();
    const { signal } = timeout;
    const outlastTimeout = async (held: HeldLock) => {
      timeout.abort(new DOMException("The wait is over.", "TimeoutError"));
      return work(held);
    };
    const body = (await lock(outlastTimeout, { ...HOLD, signal })).text();
    write("whole");
    writer.close();
    expect([await body, events]).toEqual(["whole", ["release at 0"]]);
  });

  it("lets timers run while it discards a body that is always ready", async ({ expect }) => {
    let chunks = 0;
    const pull = (controller: ReadableStreamDefaultController) =>
      ++chunks < 10_000 ? controller.enqueue(new Uint8Array(1)) : controller.close();
    const response = await scene().lock(() => new Response(new ReadableStream({ pull })));
    await response.body?.cancel();
    await sleep(1);
    expect(chunks).toBeLessThan(1_000);
    await sleep(1_000);
    expect(chunks).toBe(10_000);
  });

  it("logs a failed release, which delays the body's end by only a second", async ({ expect }) => {
    const log = spyOnLog("error");
    const { lock } = scene([() => new Promise(() => {})]);
    const startedAtMs = Date.now();
    expect(await (await lock(() => new Response("whole"))).text()).toBe("whole");
    expect(Date.now() - startedAtMs).toBe(1_000);
    await sleep(60_000);
    expect(log.mock.calls).toEqual([
      [expect.stringContaining('The lock "hose" (tenant "acme") could not be released. no_answer')],
    ]);
  });

  it("does not log a release whose response was lost", async ({ expect }) => {
    const log = spyOnLog("error");
    const { lock, events } = scene([
      () => Promise.reject(new TypeError("fetch failed")),
      () => json({ code: "not_held", retryable: false, status: 409 }, 409),
    ]);
    await (await lock(() => new Response("whole"))).text();
    expect([events.length, log.mock.calls]).toEqual([2, []]);
  });

  it("releases at once if there is no body to wait for, and rejects a bare stream", async ({
    expect,
  }) => {
    const { lock, events } = scene();
    await lock(() => new Response(null, { status: 204 }));
    await lock(() => null);
    await expect(lock(() => Promise.reject(new Error("failed")))).rejects.toThrow("failed");
    const taken = new Response("read by the work");
    taken.body?.getReader();
    await expect(lock(() => taken)).rejects.toThrow(TypeError);
    await expect(lock(() => new ReadableStream())).rejects.toThrow("must return a Response");
    expect(events).toHaveLength(5);
  });

  it("is off for other responses than event streams, or if it is false", async ({ expect }) => {
    const { lock, work, events } = scene();
    const plain = new Response("text");
    expect(await lock(() => plain, {})).toBe(plain);
    await lock(work, { holdUntilBodyEnds: false, signal: new AbortController().signal });
    await sleep(60_000);
    expect(events).toEqual(Array(2).fill("release at 0"));
  });

  it("is off for an event stream that the work has read", async ({ expect }) => {
    const response = new Response("data: 1\n\n", EVENTS);
    expect(await scene().lock(() => response.text().then(() => response), {})).toBe(response);
  });

  it("is on for an event stream, whose visitor may have left", async ({ expect }) => {
    const { lock, work, events } = scene();
    const visitor = new AbortController();
    await lock(work, { signal: visitor.signal });
    await sleep(2_000);
    visitor.abort();
    await sleep(60_000);
    expect(events).toEqual(["AbortError at 2", "cancel at 7", "release at 10"]);
  });

  it("holds a middleware's lock while its route writes events", async ({ expect }) => {
    const { lock, events } = scene();
    const app = new Hono()
      .use(async (c, next) => {
        c.res = await lock(() => next().then(() => c.res), {});
      })
      .get("/", (c) =>
        streamSSE(c, (stream) => sleep(3_000).then(() => stream.writeSSE({ data: "late" }))),
      );
    expect(await (await app.request("/")).text()).toBe("data: late\n\n");
    expect(events).toEqual(["release at 3"]);
  });

  it.for(["before", "after"])(
    "fails if the lease is lost %s the response starts",
    async (when, { expect }) => {
      const heartbeat = [() => json({ code: "not_held" }, 409)];
      const { service } = serviceWith({ acquire: [() => json(GRANT)], heartbeat });
      const running = withLock(service, OPTIONS, async ({ signal }) => {
        const lost = untilAborted(signal);
        if (when === "before") await lost;
        return new Response(
          new ReadableStream({ pull: (body) => lost.then(() => body.close()) }),
          EVENTS,
        );
      });
      await expect(when === "before" ? running : (await running).text()).rejects.toThrow(LockLost);
    },
  );
});
