import { env } from "cloudflare:workers";
import { Hono } from "hono";
import { afterEach, beforeAll, beforeEach, describe, expect, inject, it, vi } from "vitest";
import { METRICS_HUB_NAME } from "../../../durable-objects/metrics/ledger.ts";
import { ignoreStalls } from "../../../local/testing/faults/ignore-stalls.ts";
import { spyOnLog } from "../../../local/testing/spy-on-log.ts";
import { WATCHED_MAX } from "../../../shared/protocols/metrics/health-signals.ts";
import { createTestService, withOwnHub } from "../../http/test/app-fixture.ts";
import { withLongDeadline } from "../../http/test/long-deadline.ts";
import { stalledBody } from "../../http/test/stalled-body.ts";
import { patterns } from "../../library/index.ts";
import { rateLimit } from "../../rate-limiting/index.ts";
import { session, signInOrThrow } from "../../session-store/index.ts";
import { monitoring } from "../index.ts";
import type { Readiness } from "../readiness.ts";

const REFUSED = "127.0.0.1:1";
const BOARD = { order: "desc", mode: "best", tie: "earliest", windows: ["daily"] };
const GROUP = { from: "earliest", visibilityMs: 30_000, maxDeliveries: 1 };
const MAILS = "/line-streams/topics/orders/groups/mails";

let sent: string[];
let aheadMs: number;

// The first object of a run loads the whole Worker, which may take longer than a probe on a busy machine.
beforeAll(() => env.METRICS_HUB.getByName("first").ping());

beforeEach(() => {
  spyOnLog("error");
  const [realFetch, realNow] = [fetch, Date.now];
  [sent, aheadMs] = [[], 0];
  vi.spyOn(globalThis, "fetch").mockImplementation((url, init) => {
    sent.push(String(init?.body));
    return realFetch(url, init);
  });
  vi.spyOn(Date, "now").mockImplementation(() => realNow() + aheadMs);
});

afterEach(() => vi.restoreAllMocks());

const countSent = (what: RegExp) => sent.filter((body) => what.test(body)).length;

/** Creates a deployment with its own hub and keys. */
function envOf(name: string): Env {
  return { ...withOwnHub(env, name), INSTANCE: `alarm-${name}` };
}

function isolateOf(name: string, bindings: Readonly<Record<string, string>> = {}) {
  const { call, works } = createTestService({ env: envOf(name), key: inject("apiKey"), bindings });
  const headers = { "Content-Type": "application/json", "Kv-Deadline-Ms": "10000" };
  const lines = async (start: string) =>
    (await call("/metrics", { headers })).text.split("\n").filter((one) => one.startsWith(start));
  return {
    call,
    works,
    lines,
    send: (method: string, path: string, body: object) =>
      call(path, { method, headers, body: JSON.stringify(body) }),
    alarms: () => lines("edge_kv_alarm"),
    async ready() {
      aheadMs += 1_000;
      return (await call("/health/ready")).json() as Readiness;
    },
  };
}

async function redis(...command: string[]): Promise<void> {
  const { UPSTASH_REDIS_REST_URL: url = "", UPSTASH_REDIS_REST_TOKEN: token } =
    inject("workerBindings");
  const headers = { Authorization: `Bearer ${token}` };
  const init = { method: "POST", headers, body: JSON.stringify(command) };
  await (await fetch(url, init)).text();
}

const QUIET = ["edge_kv_alarm 0"];

describe("the alert", () => {
  it("does not fire for caller errors", async ({ expect }) => {
    const { call, alarms } = isolateOf("callers");
    const hurried = { headers: { "Kv-Deadline-Ms": "1" } };
    const statuses: number[] = [];
    // The deadline may pass before the request is sent, so the hanging store must not outlast this call.
    await vi.mocked(fetch).withImplementation(
      () => new Promise(() => {}),
      async () => {
        statuses.push((await call("/leaderboard/boards/none/top", hurried)).status);
      },
    );
    statuses.push((await call("/leaderboard/boards/none/top")).status);
    expect([statuses, await alarms()]).toEqual([[504, 404], QUIET]);
  });

  it.for([
    ["a short deadline", "/leaderboard/boards/arena/rank-among", { members: ["ann"] }, "100"],
    [
      "a short timeoutMs",
      "/rate-limiting/policies/login/check",
      { key: "ann", timeoutMs: 5 },
      "10000",
    ],
  ] as const)("fires for %s only if Redis also fails its probe", async (one, { expect }) => {
    const [, path, body, deadlineMs] = one;
    const [, pattern = ""] = path.split("/");
    const { call, send, alarms, lines, works } = isolateOf(`short-${pattern}`);
    const policy = { algorithm: "gcra", limit: 9, windowMs: 1_000, onError: "closed" };
    expect((await send("PUT", "/rate-limiting/policies/login", policy)).status).toBe(201);
    const headers = { "Content-Type": "application/json", "Kv-Deadline-Ms": deadlineMs };
    const hang = () => new Promise<never>(() => {});
    const seen: string[][] = [];
    for (const _window of [1, 2, 3]) {
      await Promise.all(works);
      aheadMs += 15_000;
      await vi.mocked(fetch).withImplementation(hang, async () => {
        const { status } = await call(path, {
          method: "POST",
          headers,
          body: JSON.stringify(body),
        });
        expect(status).toBeGreaterThan(500);
      });
      seen.push(await alarms());
    }
    expect(seen).toEqual([QUIET, QUIET, QUIET]);
    expect(await lines(`edge_kv_failures_total{pattern="${pattern}"}`)).toEqual([
      expect.stringMatching(/ 0$/),
    ]);
    vi.mocked(fetch).mockImplementation(hang);
    expect(await alarms()).toEqual([
      `edge_kv_alarm{cause="redis_unavailable",pattern="${pattern}"} 1`,
    ]);
  });

  it("blames no store for a body that arrives just before the deadline", async ({ expect }) => {
    const { call, lines } = isolateOf("late");
    const body = stalledBody("a photo");
    const answer = call("/bloom-sstable/stores/photos/keys/one", {
      method: "PUT",
      body: body.stream,
    });
    await body.isRead;
    aheadMs += 9_950;
    body.finish();
    expect((await answer).json()).toMatchObject({
      status: 504,
      code: "deadline",
      outcome: "not_applied",
      detail: expect.stringMatching(/body arrived late.*Kv-Deadline-Ms/),
    });
    expect(await lines('edge_kv_failures_total{pattern="bloom-sstable"}')).toEqual([
      expect.stringMatching(/ 0$/),
    ]);
  });

  it("does not fire for an aborted upload", async ({ expect }) => {
    const { call, alarms } = isolateOf("upload");
    const body = new ReadableStream({ pull: (stream) => stream.error(new Error("gone")) });
    const headers = { "Content-Type": "application/json" };
    const { status } = await call("/leaderboard/boards/arena", { method: "PUT", headers, body });
    expect([status, await alarms()]).toEqual([400, QUIET]);
  });

  it("does not fire when an unauthenticated caller requests an unused pattern", async ({
    expect,
  }) => {
    const { call, send, alarms } = isolateOf("stranger", { SESSION_SECRETS: "" });
    const headers = { Authorization: "", Cookie: "session=a; __Host-session=a" };
    const { code } = await call("/session-store/sessions", { headers });
    expect([code, await alarms()]).toEqual(["not_configured", QUIET]);
    await send("POST", "/session-store/sessions", { userId: "ann" });
    expect(await alarms()).toEqual([expect.stringContaining("not_configured")]);
  });

  it.for(["sharding-replica", "coordinator-ring"])(
    "counts keys that fail inside a 200 of %s",
    async (pattern, { expect }) => {
      vi.mocked(Date.now).mockRestore();
      ignoreStalls();
      const { call, send, lines } = isolateOf(pattern, { INSTANCE: env.INSTANCE ?? "" });
      const failures = () => lines(`edge_kv_failures_total{pattern="${pattern}"}`);
      await send("PUT", `/${pattern}/keys/watched`, {});
      await send("POST", `/${pattern}/mget`, { keys: ["watched"] });
      expect(await failures()).toEqual([expect.stringMatching(/ 0$/)]);
      vi.mocked(fetch).mockImplementation(async () =>
        Response.json({ error: "WRONGPASS invalid password" }, { status: 401 }),
      );
      const headers = { "Content-Type": "application/json", "Kv-Deadline-Ms": "1000" };
      const init = { method: "POST", headers, body: '{"keys":["watched"]}' };
      const { status } = await call(`/${pattern}/mget`, init);
      expect([status, await failures()]).toEqual([200, [expect.stringMatching(/ 1$/)]]);
    },
  );

  it("fires for lost keys that only mget or mset encounters", async ({ expect }) => {
    for (const [path, body] of [
      ["mget", { keys: ["a"] }],
      ["mset", { items: [{ key: "a", contentType: "text/plain", valueBase64: "YQ==" }] }],
    ] as const) {
      // The directory prepares the shards under its own INSTANCE, so under this one they are empty.
      const { send, alarms } = isolateOf(`lost-${path}`);
      const { status } = await send("POST", `/sharding-replica/${path}`, body);
      expect([status, await alarms()]).toEqual([200, [expect.stringContaining("data_lost")]]);
    }
  });

  it.for([
    { payloads: [1, 2], told: expect.stringContaining("consumer_stopped") },
    { payloads: [1], told: QUIET[0] },
  ])("checks once whether a silent group has left some of $payloads", async (one, { expect }) => {
    const { send, alarms, ready, works } = isolateOf(`backlog-${one.payloads.length}`);
    await send("PUT", MAILS, GROUP);
    for (const payload of one.payloads) {
      await send("POST", "/line-streams/topics/orders/messages", { payload });
    }
    await send("POST", `${MAILS}/poll`, { consumer: "ann", max: 1, waitMs: 0 });
    await ready();
    aheadMs += 60_000;
    await ready();
    await Promise.all(works);
    expect(await alarms()).toEqual([one.told]);
  });

  it("reports a malformed secret immediately", async ({ expect }) => {
    const { alarms, ready } = isolateOf("malformed", { SESSION_SECRETS: '{"a":"short"}' });
    expect(await alarms()).toEqual(['edge_kv_alarm{cause="wrong_secret"} 1']);
    expect(await ready()).toMatchObject({
      status: "not_ready",
      alarms: [{ cause: "wrong_secret", detail: expect.stringContaining("SESSION_SECRETS") }],
    });
  });

  it("reports an omitted setting only when a request needs it", async ({ expect }) => {
    const none = ["UPSTASH_REDIS_REST_URL", "UPSTASH_REDIS_REST_TOKEN", "DATABASE_URL"];
    const bindings = Object.fromEntries([...none, "SESSION_SECRETS"].map((name) => [name, ""]));
    const { call, alarms, ready, lines } = isolateOf("left-out", bindings);
    const failures = () => lines('edge_kv_failures_total{pattern="leaderboard"}');
    expect([(await ready()).status, await alarms()]).toEqual(["ready", QUIET]);
    expect(await failures()).toEqual([expect.stringMatching(/ 0$/)]);
    await call("/leaderboard/boards/arena/top");
    expect([(await ready()).status, await alarms()]).toEqual([
      "not_ready",
      ['edge_kv_alarm{cause="not_configured",pattern="leaderboard"} 1'],
    ]);
    expect(await failures()).toEqual([expect.stringMatching(/ 1$/)]);
  });

  it("fires at the first request that fails with a wrong token", async ({ expect }) => {
    const { call, alarms } = isolateOf("token", { UPSTASH_REDIS_REST_TOKEN: "wrong" });
    await call("/leaderboard/boards/arena/top");
    expect(await alarms()).toEqual([
      'edge_kv_alarm{cause="redis_refused",pattern="leaderboard"} 1',
    ]);
  });

  it("probes Postgres only after a failure, and fires if it stays unavailable", async ({
    expect,
  }) => {
    const DATABASE_URL = `postgres://a:b@${REFUSED}/c`;
    const { call, alarms, ready } = isolateOf("postgres", { DATABASE_URL });
    const told = async () => [(await ready()).status, await alarms()];
    expect([await told(), countSent(/SELECT 1/)]).toEqual([["ready", QUIET], 0]);
    await call("/cache-aside/items/book");
    expect(await told()).toEqual(["not_ready", QUIET]);
    aheadMs += 30_000;
    expect(await alarms()).toEqual([
      'edge_kv_alarm{cause="postgres_unavailable",pattern="cache-aside"} 1',
    ]);
  });

  it("fires for an emptied Redis until its marker is set again", async ({ expect }) => {
    const { send, call, alarms, ready } = isolateOf("emptied");
    const marker = "alarm-emptied:health:marker";
    await send("PUT", "/leaderboard/boards/arena", BOARD);
    expect(await alarms()).toEqual(QUIET);
    await redis("DEL", marker);
    await call("/leaderboard/boards/arena/top");
    for (const _ of ["is found", "stays"]) {
      aheadMs += 50_000;
      expect(await alarms()).toEqual(['edge_kv_alarm{cause="redis_empty"} 1']);
    }
    expect((await ready()).alarms[0]?.detail).toContain(`SET ${marker} 1`);
    await redis("SET", marker, "1");
    aheadMs += 50_000;
    expect([await alarms(), await alarms()]).toEqual([QUIET, QUIET]);
  });

  it("names a group whose consumer has stopped, until it is deleted", async ({ expect }) => {
    const { send, call, alarms, ready, works } = isolateOf("stopped");
    await send("PUT", MAILS, GROUP);
    await send("POST", `${MAILS}/poll`, { consumer: "ann", max: 1, waitMs: 0 });
    await Promise.all(works);
    await send("POST", "/line-streams/topics/orders/messages", { payload: 1 });
    expect((await ready()).alarms).toEqual([]);
    aheadMs += 60_000;
    expect(await alarms()).toEqual([
      expect.stringMatching(/cause="consumer_stopped",.*topic="orders",group="mails"/),
    ]);
    expect(JSON.stringify(await ready())).not.toMatch(/orders|mails|tenant/);
    await Promise.all(works);
    await call(MAILS, { method: "DELETE" });
    expect(await alarms()).toEqual(QUIET);
  });

  it.for(["resume", "two minutes"])(
    "names a paused group once it makes a send fail, until %s",
    async (end, { expect }) => {
      const { send, alarms, ready, works } = isolateOf(`paused-${end.length}`);
      const topic = "/line-streams/topics/orders";
      const produce = () => send("POST", `${topic}/messages`, { payload: 1 });
      const setPaused = async (paused: boolean) =>
        expect((await send("PUT", `${MAILS}/paused`, { paused })).json()).toEqual({ paused });
      const settledAlarms = () => Promise.all(works).then(alarms);
      await send("PUT", topic, { partitions: 1, maxLength: 1 });
      await send("PUT", MAILS, GROUP);
      await setPaused(true);
      await produce();
      expect(await settledAlarms()).toEqual(QUIET);
      expect((await produce()).json()).toMatchObject({
        code: "backlog_full",
        detail: expect.stringMatching(/"mails".*resume/),
      });
      await send("POST", `${MAILS}/poll`, { consumer: "ann", max: 1, waitMs: 0 });
      expect(await settledAlarms()).toEqual([
        'edge_kv_alarm{cause="backlog_full",tenant="test",topic="orders",group="mails"} 1',
      ]);
      const readiness = await ready();
      expect(readiness.alarms).toMatchObject([{ cause: "backlog_full" }]);
      expect(JSON.stringify(readiness)).not.toMatch(/orders|mails|tenant/);
      if (end === "resume") await setPaused(false);
      else aheadMs += 120_000;
      expect(await settledAlarms()).toEqual(QUIET);
    },
  );

  it("does not fire for a group that is only too slow for maxLength", async ({ expect }) => {
    const { send, alarms, works } = isolateOf("slow");
    const topic = "/line-streams/topics/orders";
    await send("PUT", topic, { partitions: 1, maxLength: 1 });
    await send("PUT", MAILS, GROUP);
    await send("POST", `${topic}/messages`, { payload: 1 });
    await send("POST", `${MAILS}/poll`, { consumer: "ann", max: 1, waitMs: 0 });
    await send("PUT", `${topic}/groups/later`, { ...GROUP, from: "latest" });
    expect((await send("PUT", `${topic}/groups/later/paused`, { paused: true })).status).toBe(200);
    const { status } = await send("POST", `${topic}/messages`, { payload: 2 });
    await Promise.all(works);
    expect([status, await alarms()]).toEqual([429, QUIET]);
  });

  it("says in the log and in notPromised that it cannot watch a group", async ({ expect }) => {
    const warn = spyOnLog("warn");
    const { send, ready } = isolateOf("crowded");
    const poll = { kind: "read", group: "g", atMs: 1, silentMs: 0, isBusy: false } as const;
    const signs = Array.from({ length: WATCHED_MAX }, (_, n) => ({ ...poll, of: `t${n}/jobs` }));
    const hub = envOf("crowded").METRICS_HUB.getByName(METRICS_HUB_NAME);
    await hub.add({ source: "another isolate", sequence: 1, delta: {}, signs });
    expect((await ready()).notPromised.join()).not.toContain("groups");
    await send("PUT", MAILS, GROUP);
    await send("POST", `${MAILS}/poll`, { consumer: "ann", max: 1, waitMs: 0 });
    await expect.poll(ready).toMatchObject({
      status: "ready",
      notPromised: expect.arrayContaining([expect.stringContaining("more consumer groups")]),
    });
    expect(JSON.stringify(await ready())).not.toContain("orders");
    expect(warn).toHaveBeenCalledWith(expect.stringMatching(/groups.*"orders" \(tenant "test"\)/));
  });
});

describe("/metrics", () => {
  it("shows what was used, and collects it once for all isolates", async ({ expect }) => {
    const [first, second] = [isolateOf("gauges"), isolateOf("gauges")];
    await second.alarms();
    await Promise.all(second.works);
    expect(countSent(/INFO"|PING|marker/)).toBe(0);
    await first.send("PUT", MAILS, GROUP);
    await first.send("POST", "/line-streams/topics/orders/messages", { payload: 1 });
    for (const path of [
      "bloom-sstable/stores/a/stats",
      "quorum-consistency/hints",
      "sharding-replica/shards",
    ]) {
      await first.call(`/${path}`, { headers: { "Kv-Deadline-Ms": "10000" } });
    }
    for (const { alarms, works } of [first, second, first, second]) {
      await alarms();
      await Promise.all(works);
    }
    expect(countSent(/"INFO"/)).toBe(1);
    const shown = (await second.lines("edge_kv_")).map((line) => line.replace(/\{.*\}/, ""));
    const zeros = ["group_dead", "hints_overflowed", "migration_trouble", "store_damage"];
    expect(shown).toEqual(
      expect.arrayContaining([
        "edge_kv_group_lag 1",
        expect.stringMatching(/^edge_kv_redis_memory_bytes [1-9]/),
        ...zeros.map((name) => `edge_kv_${name} 0`),
      ]),
    );
  });
});

describe("monitoring() in a custom Worker", () => {
  const WRONG_TOKEN = { UPSTASH_REDIS_REST_TOKEN: "wrong" };

  it.for([
    ["/limited", WRONG_TOKEN, 'cause="redis_refused",pattern="rate-limiting"'],
    ["/sign-in", WRONG_TOKEN, 'cause="redis_refused",pattern="session-store"'],
    ["/my", WRONG_TOKEN, 'cause="redis_refused",pattern="session-store"'],
    ["/my", { SESSION_SECRETS: "" }, 'cause="not_configured",pattern="session-store"'],
  ] as const)("reports what the middleware of %s encounters with %o", async (one, { expect }) => {
    const [path, wrong, labels] = one;
    const policy = { name: "a", algorithm: "gcra", limit: 9, windowMs: 1_000, burst: 9 } as const;
    const app = new Hono()
      .route("/", monitoring({ caller: () => ({ scopes: ["operator:read"] }) }))
      .get("/limited", rateLimit({ policies: [{ ...policy, onError: "closed" }] }), (c) =>
        c.text(""),
      )
      .get("/sign-in", session({ optional: true }), async (c) =>
        c.text((await signInOrThrow(c, { userId: "ann" })).kind),
      )
      .get("/my", session(), (c) => c.text(""));
    const own = envOf(`own${path.slice(1)}-${Object.keys(wrong)[0]?.length}`);
    const signedIn = await app.request("/sign-in", {}, own);
    const headers = { Cookie: signedIn.headers.get("Set-Cookie")?.split(";")[0] ?? "" };
    const told = async (bindings: object) => [
      (await app.request(path, { headers }, bindings)).status,
      (
        await (await app.request("/metrics", { headers: withLongDeadline() }, bindings)).text()
      ).match(/^edge_kv_alarm.*/gm),
    ];
    expect(await told(own)).toEqual([200, QUIET]);
    expect(await told({ ...own, ...wrong })).toEqual([503, [`edge_kv_alarm{${labels}} 1`]]);
  });

  it("reports what the library encounters, without API keys, and ignores other paths", async ({
    expect,
  }) => {
    const own = { ...envOf("own"), API_KEYS: "", DATABASE_URL: "" };
    const app = new Hono().route(
      "/",
      monitoring({ caller: () => ({ scopes: ["operator:read"] }) }),
    );
    app.get("/health", (c) => c.text("mine"));
    const get = (path: string) => app.request(path, { headers: withLongDeadline() }, own);
    expect([await (await get("/health")).text(), (await get("/health/ready")).status]).toEqual([
      "mine",
      200,
    ]);
    expect(await (await get("/health/ready")).text()).not.toMatch(/DATABASE_URL|API_KEYS/);
    await expect(patterns(own).items.get("book")).rejects.toThrow("DATABASE_URL");
    aheadMs += 1_000;
    expect(await (await get("/health/ready")).text()).toContain("DATABASE_URL is not set");
    expect(await (await get("/metrics")).text()).toContain(
      'edge_kv_alarm{cause="not_configured",pattern="cache-aside"} 1',
    );
  });
});
