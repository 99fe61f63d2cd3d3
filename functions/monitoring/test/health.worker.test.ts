import { env } from "cloudflare:workers";
import {
  afterEach,
  beforeAll,
  beforeEach,
  describe,
  inject,
  it,
  type MockInstance,
  vi,
} from "vitest";
import { ignoreStalls } from "../../../local/testing/faults/ignore-stalls.ts";
import { inTime } from "../../../local/testing/faults/within-deadline.ts";
import { spyOnLog } from "../../../local/testing/spy-on-log.ts";
import { VERSION } from "../../../shared/version.ts";
import { createTestService, withOwnHub } from "../../http/test/app-fixture.ts";
import { PROBE_TIMEOUT_MS } from "../probe.ts";
import type { Readiness } from "../readiness.ts";

const shell = (bindings: Readonly<Record<string, string>> = {}) =>
  createTestService({ env: withOwnHub(env), key: "nobody", bindings });

const bindings = inject("workerBindings");
const url = bindings["UPSTASH_REDIS_REST_URL"] ?? "";
const token = bindings["UPSTASH_REDIS_REST_TOKEN"] ?? "";
const REFUSED = "http://127.0.0.1:1";

let fetched: MockInstance<typeof fetch>;

/** Counts the probes sent to a store. Objects from other tests may still be running in this isolate. */
const probes = () =>
  fetched.mock.calls.filter(([, init]) => /PING|SELECT 1/.test(String(init?.body))).length;

// The first object of a run loads the whole Worker, which may take longer than a probe on a busy machine.
beforeAll(async () => {
  await env.RING_COORDINATOR.getByName(env.INSTANCE).lost();
});

beforeEach(() => {
  spyOnLog("error");
  fetched = vi.spyOn(globalThis, "fetch");
});

afterEach(() => vi.restoreAllMocks());

describe("/health/live", () => {
  it("responds without calling a store", async ({ expect }) => {
    const answer = await shell({ API_KEYS: "", DATABASE_URL: "" }).call("/health/live");
    expect([answer.status, answer.json()]).toEqual([200, { status: "live" }]);
    expect(answer.headers.get("Kv-Cost")).toBe("trips=0, requests=0");
    expect(probes()).toBe(0);
  });
});

describe("/health/ready", () => {
  it("is 200 when everything responds, and lists the missing guarantees", async ({ expect }) => {
    // A store that stalls for a second fails its probe.
    const readiness = await vi.waitFor(async () => {
      const answer = await shell().call("/health/ready");
      expect(answer.status).toBe(200);
      return answer.json() as Readiness;
    }, 30_000);
    expect(readiness).toMatchObject({
      status: "ready",
      durability: "single-database",
      version: VERSION,
      alarms: [],
      configuration: [],
    });
    expect(readiness.notPromised.join(" ")).toMatch(/do not survive the loss of that database/);
    expect(readiness.dependencies).toEqual(
      ["redis", "postgres", "metrics-hub", "ring-coordinator", "quorum-keeper"].map((name) => ({
        name,
        state: "up",
        latencyMs: name === "postgres" ? null : expect.any(Number),
      })),
    );
  });

  it("probes each node and shard, and names the one that is down", async ({ expect }) => {
    const here = { url, token };
    const answer = await shell({
      REDIS_NODES: JSON.stringify([
        { id: "node-1", role: "voter", ...here },
        { id: "node-2", role: "spare", url: REFUSED, token },
      ]),
      REDIS_SHARDS: JSON.stringify([
        { id: "shard-1", primary: here, replicas: [{ id: "r1", url, token: "wrong" }] },
      ]),
    }).call("/health/ready");
    expect([answer.status, answer.headers.get("Retry-After")]).toEqual([503, "1"]);
    const readiness = answer.json() as Readiness;
    expect(readiness).toMatchObject({
      status: "not_ready",
      durability: "replicated",
      notPromised: [expect.stringContaining("the same database for shard-1 and r1 of shard-1")],
    });
    expect(readiness.dependencies.map(({ name, state, detail }) => [name, state, detail])).toEqual([
      ["redis", "up", undefined],
      ["node/node-1", "up", undefined],
      ["node/node-2", "down", "unreachable"],
      ["shard/shard-1/primary", "up", undefined],
      ["shard/shard-1/replica/r1", "down", expect.stringContaining("rejected the token")],
      ["postgres", "up", undefined],
      ["metrics-hub", "up", undefined],
      ["ring-coordinator", "up", undefined],
      ["quorum-keeper", "up", undefined],
    ]);
  });

  it("warns here and in the log if two nodes have the same database", async ({ expect }) => {
    const warn = spyOnLog("warn");
    const REDIS_NODES = JSON.stringify(["x", "y"].map((id) => ({ id, role: "voter", url, token })));
    const { status, notPromised } = (
      await shell({ REDIS_NODES }).call("/health/ready")
    ).json() as Readiness;
    const logged = warn.mock.calls.flat();
    const warning = expect.stringContaining("REDIS_NODES lists the same database for x and y");
    expect(status).toBe("ready");
    expect(notPromised).toContainEqual(warning);
    expect(logged).toContainEqual(warning);
  });

  it("warns only about the patterns that have no databases of their own", async ({ expect }) => {
    const warningsWith = async (settings: Record<string, string>) =>
      ((await shell(settings).call("/health/ready")).json() as Readiness).notPromised;
    const REDIS_NODES = JSON.stringify([{ id: "node-1", role: "voter", url, token }]);
    const REDIS_SHARDS = JSON.stringify([{ id: "shard-1", primary: { url, token }, replicas: [] }]);
    expect(await warningsWith({ REDIS_NODES })).toEqual([
      expect.stringMatching(/^sharding-replica .* set REDIS_SHARDS/),
    ]);
    expect(await warningsWith({ REDIS_SHARDS })).toEqual([
      expect.stringMatching(/^coordinator-ring, .* set REDIS_NODES/),
    ]);
  });

  it("reports what LOCK_STORE gives up, and alerts when it is malformed", async ({ expect }) => {
    const readinessWith = async (LOCK_STORE: string) =>
      (await shell({ LOCK_STORE }).call("/health/ready")).json() as Readiness;
    const { status, notPromised } = await readinessWith("durable-objects");
    expect([status, notPromised.filter((line) => line.includes("distributed-lock"))]).toEqual([
      "ready",
      [expect.stringMatching(/LOCK_STORE is durable-objects.*other Redlock clients/)],
    ]);
    const fault = "LOCK_STORE is malformed: it must be redis or durable-objects.";
    expect(await readinessWith("objects")).toMatchObject({
      status: "not_ready",
      configuration: [fault],
      alarms: [{ detail: expect.stringContaining(fault) }],
    });
  });

  it("names what is not configured", async ({ expect }) => {
    const answer = await shell({ UPSTASH_REDIS_REST_URL: "", REDIS_NODES: "[" }).call(
      "/health/ready",
    );
    expect(answer.status).toBe(503);
    const { configuration, dependencies } = answer.json() as Readiness;
    expect(configuration).toEqual([
      "UPSTASH_REDIS_REST_URL is not set.",
      expect.stringMatching(/^REDIS_NODES is not valid JSON at line 1/),
    ]);
    expect(dependencies.filter(({ state }) => state === "not_configured")).toEqual([
      {
        name: "redis",
        state: "not_configured",
        latencyMs: null,
        detail: "UPSTASH_REDIS_REST_URL is not set.",
        missingSetting: "UPSTASH_REDIS_REST_URL",
      },
      {
        name: "node/*",
        state: "not_configured",
        latencyMs: null,
        detail: expect.stringMatching(/^REDIS_NODES is not valid JSON at line 1/),
      },
    ]);
  });

  it("is not ready without usable API keys, and says when to retry", async ({ expect }) => {
    const answer = await shell({ API_KEYS: "" }).call("/health/ready");
    expect([answer.status, answer.headers.get("Retry-After")]).toEqual([503, "1"]);
    const { configuration, ...rest } = answer.json() as Readiness;
    expect(configuration).toEqual(["API_KEYS is not set."]);
    expect(rest).toMatchObject({ status: "not_ready", retryAfterMs: 1_000 });
  });

  it("waits one second for a dependency that hangs", async ({ expect }) => {
    fetched.mockImplementation(
      (_, init) =>
        new Promise((_resolve, reject) => {
          const { signal } = init ?? {};
          signal?.addEventListener("abort", () => reject(signal.reason as Error));
        }),
    );
    const answer = await inTime(2 * PROBE_TIMEOUT_MS, shell().call("/health/ready"));
    const { dependencies } = answer.json() as Readiness;
    expect(dependencies.map(({ name, state, detail }) => [name, state, detail])).toEqual([
      ["redis", "down", "timeout"],
      ["postgres", "up", undefined],
      ["metrics-hub", "up", undefined],
      ["ring-coordinator", "up", undefined],
      ["quorum-keeper", "up", undefined],
    ]);
  });

  it("probes its dependencies once a second, however many callers there are", async ({
    expect,
  }) => {
    ignoreStalls();
    const { call } = shell();
    const answers = await Promise.all(Array.from({ length: 50 }, () => call("/health/ready")));
    answers.push(await call("/health/ready"));
    expect(new Set(answers.map(({ status }) => status))).toEqual(new Set([200]));
    expect(probes()).toBe(1);
  });

  it("does not depend on the deadline of the caller", async ({ expect }) => {
    const { call } = shell();
    const hurried = await call("/health/ready", { headers: { "Kv-Deadline-Ms": "1" } });
    expect([hurried.status, (await call("/health/ready")).status]).toEqual([200, 200]);
  });

  it("shows no address and no secret", async ({ expect }) => {
    const answer = await shell({ UPSTASH_REDIS_REST_URL: REFUSED }).call("/health/ready");
    expect(answer.text).not.toContain("127.0.0.1");
    expect(answer.text).not.toContain(token);
  });
});
