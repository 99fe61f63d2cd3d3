import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { afterAll, afterEach, assert, beforeAll, describe, it, vi } from "vitest";
import {
  freeBases,
  type StartedStack,
  startStack,
} from "../local/testing/processes/started-stack.ts";
import { useTempDir } from "../local/testing/temp-dir.ts";
import { PATTERNS, type PatternId } from "../shared/patterns.ts";
import { replaceOrThrow } from "../shared/testing/program-edits.ts";
import { checkConsistency } from "./checks/check-consistency.ts";
import { checkResponses } from "./checks/check-session.ts";
import {
  type DiscoveredJourney,
  discoverJourneys,
  discoverSdkJourneys,
  referenceJourney,
} from "./plan/discover.ts";
import type { SendLoad } from "./plan/plan.ts";
import { EDGE_ERROR, type Output } from "./protocol/k6-output.ts";
import { randomStream } from "./protocol/random.ts";
import { isRejection } from "./protocol/rejections.ts";
import { firstIndexes, type Task } from "./protocol/tasks.ts";
import { builtInGenerator, GeneratorProcess } from "./runner/generators/built-in.ts";
import { journeyEnvironment, type RunHooks } from "./runner/generators/generator.ts";
import { interleave } from "./runner/interleaving/interleave.ts";
import {
  ACCESS_TOKEN,
  type Mishap,
  startTamperingProxy,
  type Tamper,
  type TamperingProxy,
} from "./test/tampering-proxy.ts";

const REQUESTS = 60;
const SCHEDULE = { requests: REQUESTS, perSecond: null, withinMs: 1e6, moreMsEach: 0, leadMs: 0 };
/** Setup and verification send up to 1,500 requests. */
const TIMEOUT = { timeout: 300_000 };

const dataDir = useTempDir();
const generator = new GeneratorProcess();
let running: StartedStack;
let proxy: TamperingProxy;
let journeys: DiscoveredJourney[];

beforeAll(async () => {
  running = await startStack({ bases: await freeBases(), dataDir });
  proxy = await startTamperingProxy(running.stack.url);
  journeys = await discoverJourneys();
}, TIMEOUT.timeout);

afterAll(async () => {
  generator.close();
  proxy.close();
  running.process.kill("SIGINT");
  if (running.process.exitCode === null) await once(running.process, "exit");
});

const replace =
  (found: RegExp, replacement: string): Tamper =>
  ({ status, body }) =>
    status === 200 && body.search(found) !== -1 ? { body: body.replace(found, replacement) } : null;

const ANOTHER_KEYS_VALUE = [replace(/"key":(\d+)/, '"key":1$1'), "wrong_value"] as const;

/** A wrong response that is well-formed, and the code with which the journey must report it. */
const PLANTED: Readonly<Record<PatternId, readonly [Tamper, code: string]>> = {
  "coordinator-ring": ANOTHER_KEYS_VALUE,
  "quorum-consistency": ANOTHER_KEYS_VALUE,
  "sharding-replica": ANOTHER_KEYS_VALUE,
  "cache-aside": ANOTHER_KEYS_VALUE,
  "bloom-sstable": ANOTHER_KEYS_VALUE,
  "distributed-lock": [({ status }) => (status === 423 ? { status: 200 } : null), "wrong_holder"],
  "rate-limiting": [replace(/"limit":20\b/g, '"limit":21'), "wrong_limit"],
  "session-store": [replace(/"userId":"/, '"userId":"other-'), "wrong_session"],
  leaderboard: [replace(/"total":1000/, '"total":999'), "wrong_total"],
  "line-streams": [replace(/"deliveries":1\b/, '"deliveries":3'), "handed_out_twice"],
};

function findJourney(pattern: PatternId): DiscoveredJourney {
  const journey = journeys.find(({ meta }) => meta.pattern === pattern);
  assert(journey !== undefined);
  return journey;
}

/** Sends a load and verifies it, and then sends another load with a planted response. Returns what was noticed. */
async function runJourney(journey: DiscoveredJourney, tamper: Tamper) {
  const taskPath = join(generator.folder, "task.json");
  const run = (task: Task): Promise<Output> => {
    writeFileSync(taskPath, JSON.stringify(task));
    const { key, url } = running.stack;
    // The SDK's journey verifies with ordinary requests, which need the proxy's long deadline.
    const isProxied = task.kind === "load" || !journeys.includes(journey);
    const target = { key, url: isProxied ? proxy.url : url };
    const env = journeyEnvironment({ journey, target, runId: "test", seed: 1 }, taskPath);
    return generator.run({ path: journey.path, env: { ...env, ...ACCESS_TOKEN } });
  };
  const setup = await run({ kind: "setup", obtained: [] });
  const { obtained } = setup;
  const sendLoad = (first: number, callers: number) =>
    run({ kind: "load", obtained, load: { ...SCHEDULE, first, callers } });
  const { records } = await sendLoad(0, 2);
  const indexes = records.map(({ index }) => index);
  const { findings, asides } = await run({ kind: "verify", obtained, indexes });
  const observed = { records, asides: [...setup.asides, ...asides] };
  const history = checkConsistency(observed, journey.meta, 0).findings;
  const { operations } = journey.meta;
  const judge = (
    checked: Pick<Parameters<typeof checkResponses>[0], "records" | "findings" | "history">,
  ) => checkResponses({ ...checked, loads: [], operations }).failures;
  proxy.plant(tamper);
  const tampered = await sendLoad(REQUESTS, 1);
  return {
    sent: new Set(indexes).size,
    isMostlyCorrect: records.filter(({ error }) => error === null).length > REQUESTS / 2,
    isDataChecked: findings.some(({ checked }) => checked > 0),
    failures: judge({ records, findings, history }),
    failuresWhenTampered: judge({ records: tampered.records, findings: [], history: [] }),
  };
}

const noticed = (code: string) => ({
  sent: REQUESTS,
  isMostlyCorrect: true,
  isDataChecked: true,
  failures: [],
  failuresWhenTampered: [`errors and wrong responses: 1 of ${REQUESTS} (${code})`],
});

describe("a journey against a real stack", TIMEOUT, () => {
  it.for(PATTERNS.map(({ id }) => id))(
    "passes, and notices one wrong response: %s",
    async (pattern, { expect }) => {
      const [tamper, code] = PLANTED[pattern];
      expect(await runJourney(findJourney(pattern), tamper)).toEqual(noticed(code));
    },
  );

  it("passes, and notices one wrong response: @upstash/ratelimit", async ({ expect }) => {
    const [journey] = await discoverSdkJourneys(journeys);
    assert(journey !== undefined);
    const dropHeader: Tamper = ({ status, headers: { ratelimit: _, ...headers } }) =>
      status === 200 ? { headers } : null;
    expect(await runJourney(journey, dropHeader)).toEqual(noticed("wrong_answer"));
  });
});

describe("a journey against a deployment", TIMEOUT, () => {
  afterEach(() => proxy.loseRequests(null));

  /** Copies a journey that sends several requests per key, with fewer keys. The tests above run the original. */
  function withFewerKeys({ path, meta }: DiscoveredJourney): string {
    const source = readFileSync(path, "utf8").replaceAll('from ".', `from "${dirname(path)}/.`);
    if (process.env["ALL_JOURNEY_KEYS"] || !source.includes("keyValueJourney(")) return path;
    const copy = join(generator.folder, basename(path));
    const edited =
      meta.pattern === "cache-aside"
        ? replaceOrThrow(source, /(?<=ITEM_COUNT = ).*/, "100;")
        : replaceOrThrow(source, /(?<=keyValueJourney\(meta, )\{/, "{ keys: 50,");
    writeFileSync(copy, edited);
    return copy;
  }

  function openRemote(journey: DiscoveredJourney, runId: string) {
    const path = withFewerKeys(journey);
    const taskPath = join(generator.folder, "task.json");
    const target = { kind: "remote", url: proxy.url, key: running.stack.key } as const;
    const env = {
      ...journeyEnvironment({ journey, target, runId, seed: 1 }, taskPath),
      ...ACCESS_TOKEN,
    };
    return (task: Task, hooks?: RunHooks) => {
      writeFileSync(taskPath, JSON.stringify(task));
      return generator.run({ path, env }, hooks);
    };
  }

  /** Loses the response to the first request of each kind, and the tenth request itself. */
  function loseSomeOfEachKind(): Mishap {
    const counts = new Map<string, number>();
    return ({ method, path }) => {
      const kind = `${method} ${path.replace(/\d+/g, "")}`;
      const count = (counts.get(kind) ?? 0) + 1;
      counts.set(kind, count);
      if (count === 1) return "after";
      return count === 10 ? "before" : null;
    };
  }

  /** Sets up a journey, and sends a load of which a third gets error pages. */
  async function sendLossyLoad(journey: DiscoveredJourney) {
    const run = openRemote(journey, "lossy");
    proxy.loseRequests(loseSomeOfEachKind());
    const { obtained, asides } = await run({ kind: "setup", obtained: [] });
    const random = randomStream(1);
    proxy.loseRequests(() => (["before", "after"] as const)[Math.floor(random() * 6)] ?? null);
    const load = { ...SCHEDULE, requests: 150, first: 0, callers: 1 };
    const { records } = await run({ kind: "load", obtained, load });
    const indexes = records.map(({ index }) => index);
    proxy.loseRequests(loseSomeOfEachKind());
    // A stalled store may also cause a 503 or 504.
    const failed = records.filter(({ error }) => error !== null);
    return {
      errors: [
        ...new Set(
          failed.filter(({ status }) => ![503, 504].includes(status)).map(({ error }) => error),
        ),
      ],
      lost: failed.map(({ index }) => index),
      async findViolations(unknown: readonly number[]) {
        const verified = await run({ kind: "verify", obtained, indexes, unknown });
        const observed = { records, unknown, asides: [...asides, ...verified.asides] };
        const history = checkConsistency(observed, journey.meta, 0);
        assert(verified.findings.some(({ checked }) => checked > 0));
        return [...verified.findings, ...history.findings].flatMap(({ violations }) => violations);
      },
    };
  }

  /** These journeys can verify twice, and know the exact result of every write. */
  const EXACT: readonly PatternId[] = ["leaderboard", "rate-limiting", "session-store"];

  it.for(PATTERNS.map(({ id }) => id))(
    "accepts either outcome after an error page: %s",
    async (pattern, { expect }) => {
      const { errors, lost, findViolations } = await sendLossyLoad(findJourney(pattern));
      expect(errors).toEqual([EDGE_ERROR]);
      expect(await findViolations(lost)).toEqual([]);
      if (EXACT.includes(pattern)) expect(await findViolations(lost.slice(0, 5))).not.toEqual([]);
    },
  );

  it("accepts either outcome after an error page: @upstash/ratelimit", async ({ expect }) => {
    const [journey] = await discoverSdkJourneys(journeys);
    assert(journey !== undefined);
    const { errors, lost, findViolations } = await sendLossyLoad(journey);
    expect([errors, await findViolations(lost)]).toEqual([[EDGE_ERROR], []]);
  });

  it("accepts the redelivery of messages whose poll was lost", async ({ expect }) => {
    const run = openRemote(findJourney("line-streams"), "redelivery");
    await run({ kind: "setup", obtained: [] });
    let polls = 0;
    proxy.loseRequests(({ path }) => (path.endsWith("/poll") && ++polls === 1 ? "after" : null));
    // The real redelivery takes an hour.
    proxy.plant(replace(/"deliveries":1\b/g, '"deliveries":3'));
    const { records } = await run({
      kind: "load",
      obtained: [],
      load: { ...SCHEDULE, first: 0, callers: 1 },
    });
    expect(records.map(({ error }) => error)).not.toContain("handed_out_twice");
    expect(records.map(({ event }) => event)).toContain("redelivery");
  });

  it("counts an unavailable item of a batch as a rejection, and a missing one as wrong", async ({
    expect,
  }) => {
    const run = openRemote(findJourney("sharding-replica"), "partial");
    await run({ kind: "setup", obtained: [] });
    for (const status of [503, 404]) {
      proxy.plant(replace(/"status":200,[^}]*/, `"status":${status}`));
      const load = { ...SCHEDULE, first: 0, callers: 1 };
      const { records } = await run({ kind: "load", obtained: [], load });
      const failed = records.filter((record) => record.status === 200 && record.error !== null);
      expect(failed.map(isRejection)).toEqual([status === 503]);
    }
  });

  it("repeats misses if the store has forgotten its filters' counts", async ({ expect }) => {
    const paths: string[] = [];
    proxy.loseRequests(({ path }) => {
      paths.push(path);
      return null;
    });
    proxy.plant(() => ({ status: 200, body: '{"levels":[{"tables":1}],"bloom":{"negatives":0}}' }));
    const run = openRemote(findJourney("bloom-sstable"), "evicted");
    await run({ kind: "verify", obtained: [], indexes: firstIndexes(REQUESTS) });
    expect(paths.join(" ")).toMatch(/\/stats (\S+\/keys\/new-\S+ )+\S+\/stats/);
  });

  it("gives a long life only to the sessions that it deletes", async ({ expect }) => {
    const run = openRemote(findJourney("session-store"), "lifetime");
    const hours = new Set<number>();
    proxy.plant(({ status, body }) => {
      if (status === 201)
        hours.add(
          Math.ceil((new Date(JSON.parse(body).idleExpiresAt).getTime() - Date.now()) / 3_600_000),
        );
      return null;
    });
    const { obtained } = await run({ kind: "setup", obtained: [] });
    await run({ kind: "load", obtained, load: { ...SCHEDULE, first: 0, callers: 1 } });
    proxy.plant(() => null);
    expect([...hours]).toEqual([48, 1]);
  });

  it("reports the daily limit, and does not blame the setup", async ({ expect }) => {
    proxy.plant(() => ({ status: 429, headers: {}, body: "error code: 1027" }));
    const refusals: unknown[] = [];
    const run = openRemote(findJourney("leaderboard"), "refused");
    const setup = run(
      { kind: "setup", obtained: [] },
      { onOutput: ({ refusal }) => refusals.push(refusal) },
    );
    await expect(setup).rejects.toMatchObject({ isRejected: false });
    expect(refusals).toContain("daily_limit");
  });
});

describe("a journey without the lab", TIMEOUT, () => {
  const runAlone = (runId: string) =>
    generator.run({
      path: findJourney("leaderboard").path,
      env: {
        ...ACCESS_TOKEN,
        KV_LAB_URL: proxy.url,
        KV_LAB_KEY: running.stack.key,
        KV_LAB_RUN: runId,
        KV_LAB_VUS: "2",
        KV_LAB_REQUESTS: "10",
      },
    });

  it("passes if the responses and the stored data are correct", async ({ expect }) => {
    const { notes } = await runAlone("correct");
    expect(notes.map((note) => note.split(":")[0])).toEqual(["holds", "holds"]);
  });

  it("fails if the stored data is wrong, and still deletes it", async ({ expect }) => {
    const raiseScore = replace(/"score":(\d+)/, '"score":1$1');
    proxy.plant((exchange) => (exchange.path.includes("/range") ? raiseScore(exchange) : null));
    await expect(runAlone("damaged")).rejects.toThrow(/check failed: .*stored data is wrong/s);
    const { url, key } = running.stack;
    const headers = { Authorization: `Bearer ${key}`, "Kv-Deadline-Ms": "10000" };
    const boards = await fetch(`${url}/leaderboard/boards?prefix=lab-damaged`, { headers });
    expect(await boards.json()).toMatchObject({ boards: [] });
  });
});

describe("journeys that take turns", () => {
  it(
    "send all their requests correctly, beside the reference",
    TIMEOUT,
    async ({ expect, onTestFinished }) => {
      // The proxy adds a long deadline.
      const [url, key] = [proxy.url, running.stack.key];
      for (const [name, value] of Object.entries(ACCESS_TOKEN)) vi.stubEnv(name, value);
      onTestFinished(() => void vi.unstubAllEnvs());
      const local = { kind: "local", name: "local stack", url, key, restartWorker: null } as const;
      const builtIn = builtInGenerator();
      onTestFinished(builtIn.close);
      const toParticipant = (journey: DiscoveredJourney, requests = 200) => ({
        journey,
        generator: builtIn,
        runId: `turns-${requests}`,
        seed: 1,
        repeat: 0,
        signal: new AbortController().signal,
        onProgress() {},
        drive: async (send: SendLoad) =>
          void (await send({ kind: "response", callers: 1, requests })),
      });
      const chosen = [findJourney("distributed-lock"), findJourney("line-streams")];
      const results = await interleave({
        target: { ...local, stack: () => running.stack, close: async () => {} },
        group: "test",
        seed: 1,
        patterns: chosen.map((journey) => toParticipant(journey)),
        reference: toParticipant(referenceJourney(chosen), 40),
      });
      expect(results).toHaveLength(2);
      for (const result of results) {
        assert(!(result instanceof Error));
        const { failures, loads, resources } = result.session;
        expect([failures, loads[0]?.requests.durationUs.length]).toEqual([[], 200]);
        expect(loads[0]?.slices?.referenceUs?.some((us) => us > 0)).toBe(true);
        expect(resources?.timesMs).toHaveLength((loads[0]?.slices?.requests.length ?? 0) + 1);
      }
    },
  );
});
