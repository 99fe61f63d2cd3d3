import { execFile } from "node:child_process";
import { createHash } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync } from "node:fs";
import { connect, type Socket } from "node:net";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { build } from "esbuild";
import { Redis } from "ioredis";
import { afterAll, assert, beforeAll, describe, it, onTestFinished } from "vitest";
import { createClient } from "../../../shared/client/index.ts";
import { PATTERNS } from "../../../shared/patterns.ts";
import { hostWorker } from "../../stack/supervisor/worker/hosted-worker.ts";
import { addressOf } from "../../testing/address-of.ts";
import { copyBundle } from "../../testing/processes/prepared-data.ts";
import { freeBases, type StartedStack, startStack } from "../../testing/processes/started-stack.ts";
import { commandsSoFar } from "../../testing/stores/store-costs.ts";
import { useTempDir } from "../../testing/temp-dir.ts";
import { expectEqual, type Fixture } from "./checks/check.ts";
import { inspectDeployment } from "./deployment.ts";
import { PROBES, type Probe, RESOURCE_NAME } from "./probes.ts";
import { formatReport, hasPassed } from "./report.ts";
import { type Outcome, runProbes } from "./run-probes.ts";
import { NOT_REACHED, redisKeywords, scriptsMissingFrom } from "./test/scripts.ts";

const SMOKE = join(import.meta.dirname, "main.ts");
const dataDir = useTempDir();
let running: StartedStack;

beforeAll(async () => {
  running = await startStack({ bases: await freeBases(), dataDir });
});

afterAll(async () => {
  running.process.kill("SIGINT");
  if (running.process.exitCode === null) await once(running.process, "exit");
});

function smoke(...args: string[]): Promise<{ readonly code: unknown; readonly output: string }> {
  return new Promise((resolve) => {
    execFile(process.execPath, [SMOKE, "--data", dataDir, ...args], (error, stdout, stderr) =>
      resolve({ code: error?.code ?? 0, output: `${stdout}${stderr}` }),
    );
  });
}

async function reportFor(probes: readonly Probe[]): Promise<string> {
  const { signal } = new AbortController();
  const service = addressOf(running.stack);
  const outcomes = await runProbes({ service, probes, name: RESOURCE_NAME, missing: [], signal });
  return formatReport({ facts: {}, outcomes, findings: null, secrets: [] });
}

/** Injects a fault until the test ends. */
async function inject(fault: object): Promise<void> {
  const { faults, key } = running.stack;
  const send = (init: RequestInit) =>
    fetch(`${faults.url}/faults`, { ...init, headers: { Authorization: `Bearer ${key}` } });
  assert((await send({ method: "POST", body: JSON.stringify(fault) })).ok);
  onTestFinished(async () => void (await send({ method: "DELETE" })));
}

/** Records the scripts that `work` runs on any database of the stack, and counts the commands. */
async function watchingRedis<Result>(work: () => Promise<Result>) {
  const { main, nodes, shards } = running.stack.redis;
  const databases = [main, ...nodes, ...shards.map(({ primary }) => primary)];
  const connections = databases.map(({ port, token }) => new Redis({ port, password: token }));
  // Plain sockets: ioredis's monitor() fails when another client's command arrives together with its OK.
  const monitors = databases.map(({ port, token }) => {
    const socket = connect(port, "127.0.0.1");
    socket.write(`AUTH ${token}\r\nMONITOR\r\n`);
    return socket;
  });
  onTestFinished(() => {
    for (const connection of connections) connection.disconnect();
    for (const monitor of monitors) monitor.destroy();
  });
  const sources: string[] = [];
  /** The commands that have run, and their keywords. */
  const words = new Set<string>();
  const listen = (input: Socket) =>
    new Promise<void>((resolve) => {
      let confirmations = 0;
      createInterface({ input }).on("line", (line) => {
        if (line === "+OK" && ++confirmations === 2) resolve();
        if (/^[^"]*"eval(_ro)?" /i.test(line)) sources.push(line);
        for (const [, word = ""] of line.matchAll(/ "([A-Za-z]{2,20})"/g))
          words.add(word.toUpperCase());
      });
    });
  await Promise.all(monitors.map(listen));
  // Now each script is sent with its source once. That is also the worst case for subrequests.
  await Promise.all(connections.map((connection) => connection.script("FLUSH")));
  const count = async () =>
    (await Promise.all(connections.map(commandsSoFar))).reduce((sum, one) => sum + one);
  const before = await count();
  const result = await work();
  return { result, sources, words, commands: (await count()) - before };
}

/**
 * Starts a Worker with only these bindings until the test ends, and returns its URL. Its API key, `key`, lacks the
 * `admin` scope.
 */
async function deploy(bindings: Readonly<Record<string, string>>): Promise<string> {
  const dir = mkdtempSync(join(dataDir, "worker-"));
  const sha256 = createHash("sha256").update("key").digest("hex");
  const API_KEYS = JSON.stringify([{ id: "k", sha256, tenant: "t", scopes: ["read", "write"] }]);
  const worker = await hostWorker(
    {
      bundleDir: await copyBundle(dir),
      persistDir: join(dir, "state"),
      bindings: { INSTANCE: "partial", API_KEYS, ...bindings },
    },
    { logFile: join(dir, "worker.log") },
  );
  onTestFinished(() => worker.stop());
  return worker.url;
}

describe("npm run smoke", () => {
  it("runs every script of ordinary use within the Free plans, and leaves nothing behind", async ({
    expect,
  }) => {
    const { result, sources, words, commands } = await watchingRedis(smoke);
    const { code, output: report } = result;
    for (const { id } of PATTERNS)
      expect(report).toMatch(new RegExp(`^${id}( +\\d+ ms){3} +(\\d) of \\2$`, "m"));
    expect(report).toMatch(/^\d+ of \d+ probes of the database match Redis/m);
    expect([code, report.split("\n").at(-2)]).toEqual([0, "10 passed, 0 failed"]);
    expect(
      scriptsMissingFrom(sources).filter((path) => !NOT_REACHED.includes(path)),
      "add a check to local/cli/smoke/checks/, or list the script in local/cli/smoke/test/scripts.ts",
    ).toEqual([]);
    expect(
      redisKeywords().filter((word) => !words.has(word)),
      "add a probe of the command to local/cli/smoke/redis-probes.ts",
    ).toEqual([]);
    expect(scriptsMissingFrom([])).toEqual(expect.arrayContaining([...NOT_REACHED]));
    expect(Number(/at most (\d+) in one call/.exec(report)?.[1])).toSatisfy(
      (n) => n > 0 && n <= 50,
    );
    expect(commands, "with the setup of a new deployment: 5% of Upstash Free").toBeLessThan(25_000);
    const { url, key } = running.stack;
    const lists = [
      ...["coordinator-ring", "quorum-consistency", "sharding-replica"].map((id) => `${id}/keys`),
      `bloom-sstable/stores/${RESOURCE_NAME}/keys`,
      `distributed-lock/${RESOURCE_NAME}/locks`,
      "cache-aside/items",
      "leaderboard/boards",
      "line-streams/topics",
      "rate-limiting/policies",
    ];
    for (const list of lists) {
      const response = await fetch(`${url}/${list}`, {
        headers: { Authorization: `Bearer ${key}` },
      });
      expect(response.status, list).toBe(200);
      expect(await response.text(), list).not.toContain(
        `${RESOURCE_NAME}${list.includes(RESOURCE_NAME) ? "-" : ""}`,
      );
    }
  });

  it("reports that the Worker is far from a database", async ({ expect }) => {
    await inject({ target: "*", kind: "delay", delayMs: 40 });
    const timed = ["leaderboard", "cache-aside", "quorum-consistency"];
    const probes = PROBES.filter(({ pattern }) => timed.includes(pattern));
    const report = await reportFor(probes.map((probe) => ({ ...probe, checks: [] })));
    for (const place of ["the main Redis", "Postgres", "the Redis nodes"])
      expect(report).toMatch(new RegExp(`^${place} +\\d+ ms +far$`, "m"));
    expect(report).toContain("--region");
    expect(report).toContain("3 passed, 0 failed");
  });

  it("names the pattern that fails, and continues with the others", async ({ expect }) => {
    const message = "Your project has exceeded the compute time quota";
    await inject({ target: "postgres", kind: "error", status: 402, message });
    const { code, output: report } = await smoke("--pattern", "cache-aside,bloom-sstable");
    expect(report).toMatch(/^cache-aside +write failed: .*^cache-aside:\n.*Neon.*To fix it: /ms);
    expect([code, report.split("\n").at(-2)]).toEqual([1, "1 passed, 1 failed"]);
  });

  it("skips what needs a database that the deployment does not have", async ({ expect }) => {
    const { code, output: report } = await smoke("--target", await deploy({}), "--key", "key");
    expect(report).toMatch(/^rate-limiting .* 5 of 5$/m);
    expect(report).toMatch(/^leaderboard +skipped: no Redis is configured$/m);
    expect(report).toContain("add --redis URL");
    expect([code, report.split("\n").at(-2)]).toEqual([0, "3 passed, 0 failed, 7 skipped"]);
  });

  it("does not pass if it has skipped every pattern", async ({ expect }) => {
    const probes = PROBES.filter(({ pattern }) => pattern === "leaderboard");
    const { signal } = new AbortController();
    const run = { service: addressOf(running.stack), probes, name: RESOURCE_NAME, signal };
    expect(hasPassed(await runProbes({ ...run, missing: ["Redis"] }))).toBe(false);
  });

  it("does not mistake half of a pair of secrets for a deployment without Redis", async ({
    expect,
  }) => {
    const url = await deploy({ UPSTASH_REDIS_REST_URL: running.stack.redis.main.url });
    expect((await inspectDeployment({ url, key: "key" })).missing).toEqual([]);
  });

  it("names the check that fails, continues with the others, and cleans up after it", async ({
    expect,
  }) => {
    const [probe] = PROBES.filter(({ pattern }) => pattern === "bloom-sstable");
    assert(probe);
    const cleaned: string[] = [];
    const checks = [2, 1].map((actual) => ({
      name: `number ${actual}`,
      async run({ defer }: Fixture) {
        defer(async () => cleaned.push(`number ${actual}`));
        expectEqual("count", actual, 1);
      },
    }));
    const report = await reportFor([{ ...probe, checks }]);
    expect(report).toContain("bloom-sstable (number 2):\n  Wrong count: expected 1, got 2.");
    expect(report).toContain("0 passed, 1 failed");
    expect(cleaned).toEqual(["number 1", "number 2"]);
  });

  it("redacts the address in an error", async ({ expect }) => {
    const { url, key } = running.stack;
    const target = ["--target", `${url}/elsewhere`, "--key", key];
    const { output: report } = await smoke(...target, "--pattern", "bloom-sstable");
    expect(report).toContain("http://[redacted]:");
    expect(report).not.toContain(new URL(url).hostname);
  });

  it("reports a wrong key only once", async ({ expect }) => {
    const { code, output: report } = await smoke("--target", running.stack.url, "--key", "another");
    expect(report.match(/To fix it: use a key/g)).toHaveLength(1);
    expect(code).toBe(1);
  });

  it("fails when a read does not return what was written, and still cleans up", async ({
    expect,
  }) => {
    const [probe] = PROBES.filter(({ pattern }) => pattern === "bloom-sstable");
    assert(probe);
    const forgetful = {
      ...probe,
      steps: (...given: Parameters<typeof probe.steps>) => {
        const steps = probe.steps(...given);
        return { ...steps, write: () => steps.write(1) };
      },
    };
    const { signal } = new AbortController();
    const options = {
      service: addressOf(running.stack),
      probes: [forgetful],
      name: "stale",
      missing: [],
      signal,
    };
    expect((await runProbes(options))[0]?.failures).toMatchObject([{ code: "wrong_answer" }]);
    const { request } = createClient(addressOf(running.stack));
    const { data } = await request("GET /bloom-sstable/stores/{store}/keys", {
      path: { store: "stale" },
    });
    expect(JSON.stringify(data)).not.toContain("stale-");
  });

  it("gives advice only about distant stores and leftover data", ({ expect }) => {
    const reportAt = (objectMs: number, leftover: Outcome["leftover"] = null) =>
      formatReport({
        facts: {},
        findings: null,
        secrets: [],
        outcomes: PROBES.map((probe) => ({
          probe,
          times: { write: 90, read: 90 },
          firstWriteMs: 90,
          distanceMs: probe.distance?.timing === "do" ? objectMs : 3,
          lacks: null,
          checksPassed: probe.checks.length,
          checksSkipped: 0,
          notes: [],
          failures: [],
          leftover,
          requestsMax: 1,
        })),
      });
    expect(reportAt(3)).not.toMatch(/far|note/);
    expect(reportAt(80)).toContain("LOCATION_HINT");
    expect(reportAt(80)).not.toContain("--region");
    expect(reportAt(3, { step: "", code: "missing_scope", detail: "" })).toContain("admin scope");
  });

  it("imports no package, so that nothing is installed for it", async ({ expect }) => {
    const { metafile } = await build({
      entryPoints: [SMOKE],
      bundle: true,
      write: false,
      metafile: true,
      platform: "node",
      format: "esm",
    });
    expect(Object.keys(metafile.inputs).filter((path) => path.includes("node_modules"))).toEqual(
      [],
    );
  });
});
