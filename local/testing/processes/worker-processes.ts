/**
 * @module
 * The Worker in several processes on the same stores, like in a deployment. Each process is a workerd with its own
 * isolates, objects and clock.
 */
import { cp, mkdir, mkdtemp, readFile, rename, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { SERVICE_DEADLINE_MS_MAX } from "../../../shared/client/limits.ts";
import { ROOT } from "../../command-support/install-location.ts";
import { type HostedWorker, hostWorker } from "../../stack/supervisor/worker/hosted-worker.ts";
import { copyBundle } from "./prepared-data.ts";

/** Gives a request the longest deadline unless it sets one, because a stalled store can miss the default. */
const ENTRY = `import service from "./service.mjs";
export * from "./service.mjs";
export default {
  ...service,
  fetch(request, ...rest) {
    if (request.headers.has("Kv-Deadline-Ms")) return service.fetch(request, ...rest);
    const headers = [...request.headers, ["Kv-Deadline-Ms", "${SERVICE_DEADLINE_MS_MAX}"]];
    return service.fetch(new Request(request, { headers, signal: request.signal }), ...rest);
  },
};`;

export interface WorkerProcess {
  /** How far this process's clock is ahead of the machine's. Default: 0. */
  readonly aheadMs?: number;
  /** Bindings in addition to the shared ones. */
  readonly bindings?: Readonly<Record<string, string>>;
}

export interface WorkerProcesses {
  readonly urls: readonly string[];
  /** Kills one process's runtime with SIGKILL. It restarts automatically at the same address. */
  kill(index: number): void;
  stop(): Promise<void>;
}

export async function startWorkerProcesses(
  bindings: Readonly<Record<string, string>>,
  processes: readonly WorkerProcess[],
): Promise<WorkerProcesses> {
  await mkdir(join(ROOT, ".local"), { recursive: true });
  const dir = await mkdtemp(join(ROOT, ".local/worker-processes-"));
  const hosted: HostedWorker[] = [];
  const stop = async () => {
    await Promise.all(hosted.map((worker) => worker.stop()));
    await rm(dir, { recursive: true, force: true });
  };
  try {
    const bundle = await copyBundle(dir);
    for (const [index, { aheadMs = 0, bindings: own = {} }] of processes.entries()) {
      const bundleDir = join(dir, `bundle-${index}`);
      await cp(bundle, bundleDir, { recursive: true });
      const service = join(bundleDir, "service.mjs");
      await rename(join(bundleDir, "index.js"), service);
      await writeFile(join(bundleDir, "index.js"), ENTRY);
      if (aheadMs !== 0) await shiftClock(service, aheadMs);
      const persistDir = join(dir, `state-${index}`);
      const config = { bundleDir, persistDir, bindings: { ...bindings, ...own } };
      // Tests inject faults, which the Worker logs. A failed start still reports the end of the log.
      hosted.push(await hostWorker(config, { logFile: join(dir, `worker-${index}.log`) }));
    }
    const kill = (index: number) => hosted[index]?.kill();
    return { urls: hosted.map(({ url }) => url), kill, stop };
  } catch (error) {
    await stop();
    throw error;
  }
}

async function shiftClock(entry: string, aheadMs: number): Promise<void> {
  const code = await readFile(entry, "utf8");
  const shift = `Date.now = ((now) => () => now() + ${aheadMs})(Date.now);\n`;
  await writeFile(entry, shift + code);
}
