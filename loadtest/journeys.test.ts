import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, assert, beforeAll, describe, it, vi } from "vitest";
import { freeBases, type StartedStack, startStack } from "../local/testing/started-stack.ts";
import { useTempDir } from "../local/testing/temp-dir.ts";
import { PATTERNS, type PatternId } from "../shared/patterns.ts";
import { checkConsistency } from "./checks/check-consistency.ts";
import { checkResponses } from "./checks/check-session.ts";
import {
  type DiscoveredJourney,
  discoverJourneys,
  discoverSdkJourneys,
  referenceJourney,
} from "./plan/discover.ts";
import type { SendLoad } from "./plan/plan.ts";
import type { Output } from "./protocol/k6-output.ts";
import type { Task } from "./protocol/tasks.ts";
import { builtInGenerator, GeneratorProcess } from "./runner/generators/built-in.ts";
import { journeyEnvironment } from "./runner/generators/generator.ts";
import { interleave } from "./runner/interleaving/interleave.ts";
import {
  ACCESS_TOKEN,
  startTamperingProxy,
  type Tamper,
  type TamperingProxy,
} from "./test/tampering-proxy.ts";

const REQUESTS = 60;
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
  const schedule = { requests: REQUESTS, perSecond: null, withinMs: 1e6, moreMsEach: 0, leadMs: 0 };
  const sendLoad = (first: number, callers: number) =>
    run({ kind: "load", obtained, load: { ...schedule, first, callers } });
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
