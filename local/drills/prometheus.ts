/**
 * @module
 * Runs a real Prometheus on loopback with the files in `docs/monitoring/`. Only the scheme and the targets differ.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { copyFileSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { ROOT } from "../command/install-location.ts";
import { exitWithThisProcess, STOP_SIGNAL } from "../supervisor/processes/exit-with-parent.ts";

const SHIPPED = join(ROOT, "docs", "monitoring");
const START_MS = 60_000;

type Labels = Readonly<Record<string, string>>;

export interface Prometheus {
  /** Starts scraping `port` with the label `run`. A null port stops scraping that run. */
  scrape(run: string, port: number | null): void;
  /** Returns the labels of each matching series. Throws if the expression is invalid. */
  query(expression: string): Promise<Labels[]>;
  stop(): Promise<void>;
}

export async function startPrometheus(dir: string, port: number, key: string): Promise<Prometheus> {
  const [config, address] = [join(dir, "prometheus.yml"), `127.0.0.1:${port}`];
  const ports = new Map<string, number>();
  const configure = () => {
    const targets = [...ports].map(([run, at]) => ({
      targets: [`127.0.0.1:${at}`],
      labels: { run },
    }));
    const text = readFileSync(join(SHIPPED, "prometheus.yml"), "utf8")
      .replace("scheme: https", "scheme: http")
      .replace(/static_configs:\n.*/, `static_configs: ${JSON.stringify(targets)}`);
    writeFileSync(config, text);
  };
  mkdirSync(dir, { recursive: true });
  copyFileSync(join(SHIPPED, "alarm.yml"), join(dir, "alarm.yml"));
  writeFileSync(join(dir, "edge-kv.key"), key, { mode: 0o600 });
  configure();
  const child = spawn(
    "prometheus",
    [
      `--config.file=${config}`,
      `--storage.tsdb.path=${dir}/data`,
      `--web.listen-address=${address}`,
      "--log.level=error",
    ],
    { stdio: ["ignore", "ignore", "inherit"], detached: true },
  );
  await once(child, "spawn").catch(() => {
    throw new Error("Prometheus is not on the PATH. Install it: https://prometheus.io/download");
  });
  exitWithThisProcess(child);
  const exited = once(child, "exit");
  const query = async (expression: string) => {
    const response = await fetch(
      `http://${address}/api/v1/query?query=${encodeURIComponent(expression)}`,
    );
    if (!response.ok)
      throw new Error(
        `Prometheus rejected the query ${expression}. Fix it in docs/monitoring/: ${await response.text()}`,
      );
    const { data } = (await response.json()) as { data: { result: { metric: Labels }[] } };
    return data.result.map(({ metric }) => metric);
  };
  for (let waitedMs = 0; (await query("up").catch(() => null)) === null; waitedMs += 500) {
    if (child.exitCode !== null || waitedMs > START_MS)
      throw new Error(
        "Prometheus did not start. See its output above, and check that its port is free.",
      );
    await sleep(500);
  }
  return {
    query,
    scrape(run, at) {
      if (at === null) ports.delete(run);
      else ports.set(run, at);
      configure();
      child.kill("SIGHUP");
    },
    async stop() {
      child.kill(STOP_SIGNAL);
      await exited;
    },
  };
}

export function dashboardQueries(): string[] {
  const { panels } = JSON.parse(readFileSync(join(SHIPPED, "grafana.json"), "utf8")) as {
    panels: { targets: { expr: string }[] }[];
  };
  return panels.flatMap(({ targets }) => targets.map(({ expr }) => expr));
}
