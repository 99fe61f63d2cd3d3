/** @module A Redis server of the operator's own: configured by a file, and behind the proxy that `databases.md` names. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Redis } from "ioredis";
import type { TestContext } from "vitest";
import { ROOT } from "../../command-support/install-location.ts";
import { exitWithThisProcess } from "../../stack/supervisor/processes/exit-with-parent.ts";
import { type RedisServer, startRedisServer } from "../stores/redis-server.ts";
import type { Database } from "./database.ts";
import type { Deployment } from "./deployment.ts";

export interface SelfHosted extends Pick<Database, "address" | "port" | "dir" | "loseDisk"> {
  /** Starts or restarts the server, by default with the lines of its last start. */
  start(lines?: readonly string[]): Promise<void>;
  /** Whether the server has rejected a user's password since it started. */
  hasRejectedLogin(): Promise<boolean>;
}

type Rehearsal = Pick<TestContext, "onTestFinished"> & { readonly app: Deployment };

/** In the `lines` of its `redis.conf`, `/data` stands for the server's data directory. */
export async function startSelfHosted(
  { app, onTestFinished }: Rehearsal,
  lines: readonly string[],
): Promise<SelfHosted> {
  const home = mkdtempSync(join(app.dir, "server-"));
  const [dir, file] = [join(home, "data"), join(home, "redis.conf")];
  let current = lines;
  const launch = (at?: Pick<RedisServer, "port">) => {
    mkdirSync(dir, { recursive: true });
    writeFileSync(file, `${current.join("\n").replaceAll("/data", dir)}\n`);
    return startRedisServer({ ...at, args: ["--repl-diskless-sync", "no", "--include", file] });
  };
  let server = await launch();
  onTestFinished(() => server.stop());
  const { port } = server;
  const password = /^requirepass (.+)$/m.exec(lines.join("\n"))?.[1] ?? "";
  const url = `redis://:${password}@127.0.0.1:${port}`;
  return {
    address: await startProxy(url, onTestFinished),
    port,
    dir,
    async loseDisk() {
      await server.stop();
      rmSync(dir, { recursive: true, force: true });
    },
    async start(newLines = current) {
      current = newLines;
      await server.stop();
      server = await launch({ port });
    },
    async hasRejectedLogin() {
      const redis = new Redis(url);
      const entries = await redis.acl("LOG").finally(() => redis.disconnect());
      return Array.isArray(entries) && entries.length > 0;
    },
  };
}

async function startProxy(redisUrl: string, onTestFinished: TestContext["onTestFinished"]) {
  const command = join(ROOT, "local/stack/redis-http/standalone.ts");
  const child = spawn(process.execPath, [command, "--redis", redisUrl, "--http-port", "0"], {
    stdio: ["ignore", "pipe", "inherit"],
  });
  exitWithThisProcess(child);
  onTestFinished(() => void child.kill("SIGKILL"));
  const [output] = await once(child.stdout, "data");
  const [, url = "", token = ""] = /_URL=(\S+)\n\w+_TOKEN=(\S+)/.exec(String(output)) ?? [];
  return { url, token };
}
