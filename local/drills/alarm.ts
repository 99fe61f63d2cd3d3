/**
 * @module
 * Tests the alert with a real Prometheus, under each fault or in normal use.
 *
 * Each fault gets its own Worker on the stores of a shared stack, with new Durable Objects and a different `INSTANCE`.
 * That isolates the faults, and lets three run concurrently when they need different stores.
 *
 * `--normal 60` checks that the alert stays quiet for an hour.
 */
import { mkdirSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { parseEnv } from "node:util";
import { readCommandLine } from "../command/command-line.ts";
import { ROOT } from "../command/install-location.ts";
import type { StackFile } from "../stack-file.ts";
import { spawnStack } from "../supervisor/spawned-stack.ts";
import { type HostedWorker, hostWorker } from "../supervisor/worker/hosted-worker.ts";
import { devVarsFile } from "../supervisor/worker/worker-bindings.ts";
import { bundleWorker } from "../supervisor/worker/worker-bundle.ts";
import { BackgroundTraffic, type Workload } from "./background-traffic.ts";
import { type DrillContext, FAULTS, type Fault, injectTransientFault } from "./faults.ts";
import { dashboardQueries, type Prometheus, startPrometheus } from "./prometheus.ts";

const ALERT_WAIT_MAX_MS = 120_000;
/** Errors within this time after a fault are attributed to failover, and do not count as user impact. */
const FAILOVER_GRACE_MS = 10_000;
const WATCH_MIN_MS = 25_000;
const FIRST_SCRAPE_MAX_MS = 90_000;
const CONCURRENCY = 3;

const { options } = readCommandLine(
  {
    usage: "npx node local/drills/alarm.ts",
    summary:
      "Starts a local stack and Prometheus, injects one fault after another under light traffic, and reports when the alert fires. All faults together take about 25 minutes.",
    options: {
      only: {
        kind: "text",
        value: "TEXT",
        isList: true,
        help: "only faults whose name contains one of these comma-separated strings",
      },
      normal: {
        kind: "number",
        value: "MINUTES",
        range: [1, 1_440],
        help: "normal use without faults, during which the alert must never fire",
      },
      port: { kind: "number", value: "N", default: 8887, help: "first of 4 ports for Workers" },
      "redis-port": {
        kind: "number",
        value: "N",
        default: 7500,
        help: "first of 32 ports for the stores",
      },
      "prometheus-port": { kind: "number", value: "N", default: 9099, help: "port of Prometheus" },
      data: {
        kind: "text",
        value: "DIR",
        help: "parent of the data folder, which is removed at the end (default: the system's temporary folder)",
      },
    },
    more: `Requires prometheus on the PATH. Exits with 1 if the alert was wrong. Faults: ${FAULTS.map(({ name }) => name).join(", ")}.`,
  },
  process.argv.slice(2),
);

const nameFilters = options.only?.toLowerCase().split(",") ?? [""];
const chosen = FAULTS.filter(({ name }) =>
  nameFilters.some((text) => name.toLowerCase().includes(text)),
);
if (chosen.length === 0) {
  console.error(`No fault has "${options.only}" in its name. --help lists them.`);
  process.exit(2);
}

interface Drill {
  readonly stack: StackFile;
  readonly prometheus: Prometheus;
  readonly bundleDir: string;
}

/** Returns the causes of the alerts that are firing for this Worker. */
type Firing = () => Promise<string[]>;

const parent = resolve(options.data ?? tmpdir());
mkdirSync(parent, { recursive: true });
const dataDir = mkdtempSync(join(parent, "alarm-drill-"));
const spawned = spawnStack({
  bases: { port: options.port, redisPort: options["redis-port"] },
  dataDir,
});
let runs = 0;
try {
  const stack = await spawned.ready();
  const prometheus = await startPrometheus(
    join(dataDir, "prometheus"),
    options["prometheus-port"],
    stack.key,
  );
  const drill = { stack, prometheus, bundleDir: (await bundleWorker(ROOT, dataDir)).dir };
  const run = options.normal === null ? tryFaults(drill) : runWithoutFaults(drill, options.normal);
  process.exitCode = (await run.finally(prometheus.stop)) ? 0 : 1;
} finally {
  await spawned.stop();
  rmSync(dataDir, { recursive: true, force: true });
}

async function tryFaults(drill: Drill): Promise<boolean> {
  const waiting = [...chosen];
  const running = new Set<Fault>();
  let wrong = 0;
  // A shared fault in the main Redis disturbs every other fault: cache-aside also needs it, and a Worker without nodes
  // or shards falls back to it.
  const disturbs = (one: Fault, other: Fault) =>
    one.isShared && (one.use === "main" || one.use === other.use);
  const canBegin = (fault: Fault) =>
    ![...running].some((other) => disturbs(fault, other) || disturbs(other, fault));
  const lane = async (port: number) => {
    while (waiting.length > 0) {
      const fault = waiting.find(canBegin);
      if (fault === undefined) await sleep(1_000);
      else {
        waiting.splice(waiting.indexOf(fault), 1);
        running.add(fault);
        if (
          !(await withWorker(drill, { port, uses: [fault.use] }, (...given) =>
            tryFault(fault, ...given),
          ))
        )
          wrong += 1;
        running.delete(fault);
      }
    }
  };
  printRow("fault", "customers hurt?", "alarm after", "cause");
  await Promise.all(
    Array.from({ length: CONCURRENCY }, (_, index) => lane(options.port + 1 + index)),
  );
  console.log(`${chosen.length - wrong} right, ${wrong} wrong`);
  return wrong === 0;
}

async function tryFault(fault: Fault, context: DrillContext, firing: Firing): Promise<boolean> {
  const early = await firing();
  const beganAtMs = performance.now();
  const sinceMs = () => performance.now() - beganAtMs;
  const undo = await fault.begin(context);
  let causes: string[] = [];
  while (causes.length === 0 && sinceMs() < ALERT_WAIT_MAX_MS)
    causes = await sleep(1_000).then(firing);
  const after = causes.length === 0 ? "none" : `${Math.round(sinceMs() / 1_000)} s`;
  await sleep(Math.max(0, WATCH_MIN_MS - sinceMs()));
  const impact = context.traffic.failures.findLast(
    ({ atMs }) => atMs > beganAtMs + FAILOVER_GRACE_MS,
  );
  await undo?.();
  const shouldFire = impact !== undefined || fault.mustAlert === true;
  const isRight = early.length === 0 && shouldFire === causes.length > 0;
  const remark = isRight ? "" : ` WRONG${early.length > 0 ? ": it fired before the fault" : ""}`;
  printRow(fault.name, impact ? `yes: ${impact.what}` : "no", after, causes.join(", ") + remark);
  return isRight;
}

function printRow(
  ...[fault, impact, after, cause]: readonly [string, string, string, string]
): void {
  console.log(`${fault.padEnd(36)}${impact.padEnd(32)}${after.padEnd(13)}${cause}`.trimEnd());
}

function runWithoutFaults(drill: Drill, minutes: number): Promise<boolean> {
  const uses = ["main", "postgres", "nodes", "shards", "objects"] as const;
  const port = options.port + 1;
  return withWorker(drill, { port, uses }, async ({ traffic }, firing) => {
    const fired = new Set<string>();
    let notReady = 0;
    for (let minute = 0; minute < minutes; minute += 1) {
      const ready = await fetch(`http://127.0.0.1:${port}/health/ready`);
      const text = await ready.text();
      if (!ready.ok) console.log(`minute ${minute}: /health/ready (${++notReady}) ${text}`);
      await injectTransientFault(drill.stack, minute);
      for (let poll = 0; poll < 12; poll += 1) {
        for (const cause of await sleep(5_000).then(firing))
          fired.add(`minute ${minute}: ${cause}`);
      }
    }
    for (const query of dashboardQueries()) {
      console.log(
        `${String((await drill.prometheus.query(query)).length).padStart(3)} series: ${query}`,
      );
    }
    const statuses = [...traffic.statuses].sort().map(([status, count]) => `${count} × ${status}`);
    console.log(
      `Responses: ${statuses.join(", ")}. /health/ready returned 503 in ${notReady} of ${minutes} checks.`,
    );
    console.log(fired.size === 0 ? "The alert never fired." : `WRONG:\n${[...fired].join("\n")}`);
    return fired.size === 0;
  });
}

/** Starts a new Worker with background traffic, and calls `work` once Prometheus has scraped it. */
async function withWorker(
  { stack, prometheus, bundleDir }: Drill,
  { port, uses }: { readonly port: number; readonly uses: readonly Workload[] },
  work: (context: DrillContext, firing: Firing) => Promise<boolean>,
): Promise<boolean> {
  runs += 1;
  const run = `drill-${runs}`;
  const bindings = { ...parseEnv(readFileSync(devVarsFile(dataDir), "utf8")), INSTANCE: run };
  let worker: HostedWorker | null = null;
  const deploy: DrillContext["deploy"] = async (changed) => {
    await worker?.stop();
    const host = {
      bundleDir,
      persistDir: join(dataDir, run),
      bindings: { ...bindings, ...changed },
    };
    worker =
      changed === null
        ? null
        : await hostWorker(host, { port, logFile: join(dataDir, `${run}.log`) });
  };
  const traffic = new BackgroundTraffic({ url: `http://127.0.0.1:${port}`, key: stack.key }, uses);
  const firing = async () => {
    const alerts = await prometheus.query(`ALERTS{alertstate="firing",run="${run}"}`);
    return [...new Set(alerts.map(({ cause = "no answer" }) => cause))];
  };
  try {
    await deploy({});
    await traffic.start();
    prometheus.scrape(run, port);
    const untilMs = performance.now() + FIRST_SCRAPE_MAX_MS;
    while ((await prometheus.query(`up{run="${run}"} == 1`)).length === 0) {
      if (performance.now() > untilMs)
        throw new Error(
          "Prometheus cannot scrape the Worker. Check that the ports of --port are free, and the scrape settings in docs/monitoring/.",
        );
      await sleep(1_000);
    }
    return await work({ stack, traffic, bindings, deploy }, firing);
  } finally {
    prometheus.scrape(run, null);
    await traffic.stop();
    await deploy(null);
  }
}
