import { execSync, spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { Redis } from "@upstash/redis";
import { describe, it, onTestFinished } from "vitest";
import { startRedisServer } from "../../testing/stores/redis-server.ts";
import { createTempDir } from "../../testing/temp-dir.ts";
import { identify } from "../supervisor/processes/process-identity.ts";

/** Only Linux has more than one loopback address. */
const HOST = process.platform === "linux" ? "127.0.0.2" : "localhost";
const RUN = `
  import { runRedisHttpOnly } from ${JSON.stringify(new URL("./cli.ts", import.meta.url).href)};
  await runRedisHttpOnly(process.argv.slice(1));
`;

/** Runs the command in its own process. */
const run = (...args: readonly string[]) => node("--input-type=module", "-e", RUN, "--", ...args);

function node(...args: readonly string[]) {
  const child = spawn(process.execPath, args);
  onTestFinished(() => void child.kill("SIGKILL"));
  const text = { out: "", err: "" };
  child.stdout.on("data", (chunk: Buffer) => {
    text.out += chunk.toString();
  });
  child.stderr.on("data", (chunk: Buffer) => {
    text.err += chunk.toString();
  });
  const printed = async (pattern: RegExp) => {
    while (!pattern.test(text.out)) await once(child.stdout, "data");
    return pattern.exec(text.out)?.[1] ?? "";
  };
  return { child, text, printed, exit: once(child, "exit") };
}

describe("the command line of redis-http", () => {
  it("serves the given Redis, prints its variables, and stops on Ctrl-C", async ({ expect }) => {
    const server = await startRedisServer({ args: ["--requirepass", "hidden"] });
    onTestFinished(() => server.stop());
    const redis = `redis://:hidden@127.0.0.1:${server.port}`;
    const { child, text, printed, exit } = run(
      "--redis",
      redis,
      "--http-port",
      "0",
      "--read-only-token",
      "r",
    );
    const url = await printed(/^UPSTASH_REDIS_REST_URL=(http:\S+)$/m);
    const token = await printed(/^UPSTASH_REDIS_REST_TOKEN=(\S{20,})$/m);
    const sendHttp = async (path: string, bearer: string) => {
      const headers = { authorization: `Bearer ${bearer}` };
      return (await fetch(`${url}${path}`, { headers })).json();
    };
    expect(await sendHttp("/set/k/v", token)).toEqual({ result: "OK" });
    expect(await sendHttp("/get/k", "r")).toEqual({ result: "v" });
    expect(text.out).not.toContain("hidden");
    // npm forwards the signal that the terminal has already sent. It may arrive at any point in the shutdown.
    const again = setInterval(() => child.kill("SIGINT"), 1);
    onTestFinished(() => clearInterval(again));
    expect(await exit).toEqual([0, null]);
  });

  it("starts its own Redis, stops it on exit, and keeps the data and token", async ({ expect }) => {
    const data = createTempDir();
    let token: string | undefined;
    for (const count of [1, 2]) {
      const alone = join(import.meta.dirname, "standalone.ts");
      const { child, printed, exit } = node(alone, "--data", data, "--http-port", "0");
      const url = await printed(/^UPSTASH_REDIS_REST_URL=(\S+)$/m);
      token ??= await printed(/^UPSTASH_REDIS_REST_TOKEN=(\S+)$/m);
      const redis = new Redis({ url, token });
      expect(await redis.incr("starts")).toBe(count);
      const direct = await printed(/^While this is running: (.+)$/m);
      const info = execSync(`${direct} --no-auth-warning info server`);
      const pid = Number(/process_id:(\d+)/.exec(`${info}`)?.[1]);
      expect(identify(pid)).not.toBe(null);
      child.kill("SIGINT");
      expect(await exit).toEqual([0, null]);
      expect(identify(pid)).toBe(null);
    }
  });

  it("serves the address of --host, and ends when the npm that started it is killed", async ({
    expect,
  }) => {
    const data = createTempDir();
    const npm = `process.env.npm_lifecycle_event = "redis";
      child_process.spawn(process.execPath, process.argv.slice(1), { stdio: "inherit" });`;
    const alone = [join(import.meta.dirname, "standalone.ts"), "--data", data, "--http-port", "0"];
    const { child, printed } = node("-e", npm, ...alone, "--host", HOST);
    const url = await printed(/^UPSTASH_REDIS_REST_URL=(\S+)$/m);
    const token = await printed(/^UPSTASH_REDIS_REST_TOKEN=(\S+)$/m);
    expect(new URL(url).hostname).toBe(HOST);
    expect(await new Redis({ url, token }).ping()).toBe("PONG");
    expect((await fetch(`${url}/ping`)).status).toBe(401);
    child.kill("SIGKILL");
    // The command holds the other end open until it exits.
    await once(child.stdout, "close");
  });

  it("uses the given token", async ({ expect }) => {
    const server = await startRedisServer();
    onTestFinished(() => server.stop());
    const { printed } = run(
      "--redis",
      `redis://127.0.0.1:${server.port}`,
      "--http-port",
      "0",
      "--token",
      "mine",
    );
    expect(await printed(/^UPSTASH_REDIS_REST_TOKEN=(\S+)$/m)).toBe("mine");
  });

  it("lists every option for --help", async ({ expect }) => {
    const { text, exit } = run("--help");
    expect(await exit).toEqual([0, null]);
    for (const option of ["--redis", "--http-port", "--token", "--read-only-token"]) {
      expect(text.out).toContain(option);
    }
  });

  it("reports the problem without the password, and exits with 1", async ({ expect }) => {
    const server = await startRedisServer({ args: ["--requirepass", "right"] });
    onTestFinished(() => server.stop());
    const closed = await startRedisServer();
    await closed.stop();
    const cases: readonly [readonly string[], RegExp][] = [
      [
        ["--redis", `redis://127.0.0.1:${closed.port}`],
        /No Redis responds at redis:\/\/127\.0\.0\.1/,
      ],
      [
        ["--redis", `redis://:wrong@127.0.0.1:${server.port}`],
        /check the address and the password/,
      ],
      [["--redis", "localhost"], /--redis needs a URL like redis:\/\/127\.0\.0\.1:6379/],
      [
        ["--redis", `redis://:right@127.0.0.1:${server.port}`, "--http-port", `${server.port}`],
        /Port \d+ is in use: choose another with --http-port/,
      ],
    ];
    for (const [args, message] of cases) {
      const port = args.includes("--http-port") ? [] : ["--http-port", "0"];
      const { text, exit } = run(...port, ...args);
      expect(await exit).toEqual([1, null]);
      expect(text.err).toMatch(message);
      expect(text.err).not.toMatch(/wrong@|right@/);
    }
  });
});
