/**
 * @module
 * Serves a framework's app: its build in workerd, or its source in the framework's dev server.
 */
import { spawn } from "node:child_process";
import { hash } from "node:crypto";
import { once } from "node:events";
import { glob, readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { vi } from "vitest";
import { createTestHarness } from "wrangler";
import { exitWithThisProcess } from "../../../stack/supervisor/processes/exit-with-parent.ts";
import { freeBases } from "../../../testing/processes/started-stack.ts";
import type { App } from "./apps/app.ts";
import { frameworkEnv } from "./build-app.ts";

const START_TIMEOUT_MS = 10 * 60_000;

type Secrets = Record<string, string>;

export interface AppServer {
  /** Where a browser reaches the app. */
  readonly url: URL;
  /** The origin that the app sees in requests from `fetch`. */
  readonly origin: string;
  fetch(
    url: string,
    init: { method?: string; body?: string; headers: Record<string, string>; redirect: "manual" },
  ): Promise<
    Pick<Response, "status" | "text"> & { headers: Pick<Headers, "get" | "getSetCookie"> }
  >;
  log(): string;
  clearLog(): void;
  close(): Promise<void>;
}

export async function serveBuild(root: string, secrets: Secrets, app: App): Promise<AppServer> {
  const server = createTestHarness();
  await server.update({
    root,
    workers: [{ configPath: app.builtConfig ?? "wrangler.json", secrets }],
  });
  const { url } = await server.listen();
  if ("@opennextjs/cloudflare" in app.dependencies)
    await populateNextCache(root, await server.getWorker<NextEnv>().getEnv());
  return {
    url,
    // With this origin, the Worker uses the cookie of a deployment.
    origin: "https://shop.test",
    fetch: (target, init) => server.fetch(target, init),
    log: () =>
      server
        .getLogs()
        .map(({ message }) => message)
        .join("\n"),
    clearLog: () => server.clearLogs(),
    close: () => server.close(),
  };
}

interface NextEnv {
  readonly NEXT_INC_CACHE_R2_BUCKET: { put(key: string, value: string): Promise<unknown> };
}

/** Uploads the prerendered pages, as OpenNext's `preview` and `deploy` do. Those cannot reach the harness's bucket. */
async function populateNextCache(root: string, env: NextEnv): Promise<void> {
  const cwd = join(root, ".open-next/cache");
  for await (const file of glob("**/*.cache", { cwd })) {
    const [, buildId, page = ""] = /^([^/]+)(.+)\.cache$/.exec(file) ?? [];
    const key = `incremental-cache/${buildId}/${hash("sha256", page)}.cache`;
    await env.NEXT_INC_CACHE_R2_BUCKET.put(key, await readFile(join(cwd, file), "utf8"));
  }
}

export async function serveNuxtDev(root: string, secrets: Secrets): Promise<AppServer> {
  const varsFile = join(root, ".dev.vars");
  await writeFile(
    varsFile,
    Object.entries(secrets).map(([name, value]) => `${name}='${value}'\n`),
  );
  const url = new URL(`http://127.0.0.1:${(await freeBases()).port}`);
  const args = [
    "node_modules/.bin/nuxt",
    "dev",
    "--no-fork",
    "--host",
    url.hostname,
    "--port",
    url.port,
  ];
  const child = spawn(process.execPath, args, { cwd: root, env: frameworkEnv(), detached: true });
  exitWithThisProcess(child);
  const exited = once(child, "exit");
  const output: string[] = [];
  for (const stream of [child.stdout, child.stderr])
    stream.on("data", (chunk) => output.push(String(chunk)));
  const assertReady = async () => {
    const response = await fetch(url).catch(() => null);
    if (!response?.ok) throw new Error(`nuxt dev is not ready.\n${output.join("")}`);
  };
  await vi.waitFor(assertReady, { timeout: START_TIMEOUT_MS, interval: 1_000 });
  return {
    url,
    origin: url.origin,
    fetch,
    log: () => output.join(""),
    clearLog: () => void output.splice(0),
    async close() {
      // The process group includes the workerd that provides the bindings.
      process.kill(-Number(child.pid), "SIGKILL");
      await exited;
      await rm(varsFile);
    },
  };
}
