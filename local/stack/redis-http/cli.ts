/**
 * @module
 * Runs redis-http without the rest of the stack, in front of a redis-server that it starts or, with `--redis
 * redis://…`, your own.
 *
 * Recent commands need a recent `redis-server`: 7.4 for hash field expiry, 8.0 for `json.*`, `hgetdel`, `hgetex` and
 * `hsetex`, and 8.2 for `xackdel` and `xdelex`.
 */
import { randomBytes } from "node:crypto";
import { join, relative, resolve } from "node:path";
import { readCommandLine } from "../../command-support/command-line.ts";
import { commandText, DATA_DIR, makeDataDir } from "../../command-support/install-location.ts";
import { savedPassword } from "../../command-support/saved-password.ts";
import { onStopSignal } from "../../command-support/stop-signals.ts";
import { shellQuote, withArguments } from "../../command-support/suggest-command.ts";
import { ensureRedisServer, redisCliProgram } from "../dependencies/redis-server.ts";
import { HOST_OPTION, startHostForwarder } from "../supervisor/host-forwarding.ts";
import { onLauncherExit } from "../supervisor/processes/exit-with-parent.ts";
import { lockFolder } from "../supervisor/processes/folder-lock.ts";
import { ManagedProcess } from "../supervisor/processes/managed-process.ts";
import { redisPlan } from "../supervisor/redis-process.ts";
import { reservePort } from "../supervisor/reserved-ports.ts";
import { type RedisHttp, startRedisHttp } from "./server.ts";

const NODE_ID = "redis";

const HELP_DETAILS = `It serves commands in a JSON body or in the path, /pipeline, /multi-exec, /subscribe, /psubscribe and /monitor, with base64
or RESP2 replies. The token may also be sent as _token.

If Redis fails, a command is never sent twice, and the connection is restored automatically:
  503  Redis is unreachable or overloaded. Nothing was sent.
  502  The connection broke. The command may have been applied.
  504  There was no reply within 30 s. The command may still be applied.

Differences from Upstash:
  - Search, vectors, scan with withType and ACL users are not available.
  - CLIENT SETINFO needs Redis 7.2, BITOP DIFF 8.2, and arrays 8.8. The error for a missing command names the version that it needs.
  - SCAN examines about 1,000 keys at most, whatever its COUNT, as is reported of Upstash.
  - REPLICAOF NO ONE is accepted while the server behind --redis is a replica, so that a shard can promote it.
  - WAIT returns after 20 s at the latest.
  - Upstash's limit of 1,000 pending entries per consumer is not checked in scripts without the flag allow-key-locking, and
    XREADGROUP without COUNT counts as a read of one entry.
  - allow-key-locking has no effect in a script that is not valid UTF-8. With the flag, an error may lack its line number if the
    script's last statement calls redis.call under another name.
  - Lua and SORT ALPHA compare strings by the server's locale. With --redis, start your server with LC_ALL=C to compare bytes.`;

interface CommandVariant {
  readonly usage: string;
  /** The default for `--redis`. If `null`, a redis-server is started. */
  readonly redis: string | null;
}

const ONLY_REDIS_HTTP: CommandVariant = {
  usage: withArguments(commandText("start"), "--only redis-http"),
  redis: "redis://127.0.0.1:6379",
};

/** Serves until Ctrl-C. Exits with a message on stderr if the arguments are invalid or Redis is unusable. */
export async function runRedisHttpOnly(
  argv: readonly string[],
  variant: CommandVariant = ONLY_REDIS_HTTP,
): Promise<void> {
  const { options } = readCommandLine(
    {
      usage: variant.usage,
      summary: "Runs a local Redis behind Upstash's REST API until Ctrl-C.",
      options: {
        redis: {
          kind: "text",
          value: "URL",
          help: `use this Redis: redis:// or rediss://, with user, password and database if needed (default: ${variant.redis ?? "start a new one"})`,
        },
        data: {
          kind: "text",
          value: "DIR",
          default: relative(".", join(DATA_DIR, "redis-http")),
          help: "data folder of the Redis that this command starts",
        },
        "http-port": {
          kind: "number",
          value: "N",
          default: 8079,
          help: "port to listen on; 0 picks a free one",
        },
        host: HOST_OPTION,
        token: {
          kind: "text",
          value: "T",
          help: "read-write token (default: stored in the data folder; with --redis, a new one)",
        },
        "read-only-token": {
          kind: "text",
          value: "T",
          help: "read-only token (default: none)",
        },
      },
      more: HELP_DETAILS,
    },
    argv,
  );
  const { token: givenToken, "read-only-token": readOnlyToken } = options;
  const externalUrl = options.redis ?? variant.redis;
  const managedRedis = externalUrl === null ? await startManagedRedis(resolve(options.data)) : null;
  const redis = managedRedis?.url ?? externalUrl ?? "";
  const token = givenToken ?? managedRedis?.password ?? randomBytes(24).toString("base64url");
  if (!URL.canParse(redis) || !/^rediss?:$/.test(new URL(redis).protocol)) {
    fail("--redis needs a URL like redis://127.0.0.1:6379.");
  }
  const http = await start({ redis, port: options["http-port"], token, readOnlyToken });
  const port = http.nodes.get(NODE_ID)?.port ?? 0;
  const host = await startHostForwarder(options.host, [port], "--http-port").catch((error: Error) =>
    fail(error.message),
  );
  const stopped = new Promise<void>((resolve) => onLauncherExit(onStopSignal(resolve)));
  process.stdout.write(
    [
      `redis-http serves ${managedRedis === null ? withoutPassword(redis) : `Redis (data in ${resolve(options.data)})`}. Ctrl-C stops it.`,
      ...(host.notice === null ? [] : [host.notice]),
      "",
      `UPSTASH_REDIS_REST_URL=http://${host.name}:${port}`,
      `UPSTASH_REDIS_REST_TOKEN=${token}`,
      ...(readOnlyToken === null ? [] : ["", `Read-only token: ${readOnlyToken}`]),
      ...(managedRedis === null
        ? []
        : ["", `While this is running: ${shellQuote(redisCliProgram())} -u ${redis}`]),
      "",
    ].join("\n"),
  );
  await stopped;
  await http.close();
  await managedRedis?.stop();
  // Exit explicitly. On a natural exit Node removes its signal handlers first, and a repeated signal would kill it.
  process.exit(0);
}

async function startManagedRedis(folder: string): Promise<ManagedRedis> {
  if (!(await ensureRedisServer((line) => process.stderr.write(`${line}\n`)))) process.exit(1);
  return startStandaloneRedis(folder).catch((error: Error) => fail(error.message));
}

interface StartOptions {
  readonly redis: string;
  readonly port: number;
  readonly token: string;
  readonly readOnlyToken: string | null;
}

async function start({ redis, port, token, readOnlyToken }: StartOptions): Promise<RedisHttp> {
  const readOnly = readOnlyToken === null ? {} : { readOnlyToken };
  const node = { id: NODE_ID, redis: { url: redis }, port, token, ...readOnly };
  let http: RedisHttp;
  try {
    http = await startRedisHttp({ nodes: [node] });
  } catch (error) {
    const isPortTaken = error instanceof Error && "code" in error && error.code === "EADDRINUSE";
    return fail(
      isPortTaken ? `Port ${port} is in use: choose another with --http-port.` : String(error),
    );
  }
  if (http.isReady(NODE_ID)) return http;
  await http.close();
  return fail(
    `No Redis responds at ${withoutPassword(redis)}: check the address and the password.`,
  );
}

function withoutPassword(redisUrl: string): string {
  const url = new URL(redisUrl);
  if (url.password !== "") url.password = "***";
  return url.href;
}

function fail(message: string): never {
  process.stderr.write(`${message}\n`);
  process.exit(1);
}

// Runs a redis-server without a stack. This process supervises it.

export interface ManagedRedis {
  readonly url: string;
  readonly password: string;
  stop(): Promise<void>;
}

/** Rejects with a user-facing error if the folder is in use or Redis does not start. */
async function startStandaloneRedis(folder: string): Promise<ManagedRedis> {
  makeDataDir(folder);
  const lock = await lockFolder(folder);
  const password = savedPassword(folder);
  const respPort = await reservePort();
  const plan = redisPlan({
    node: { id: "main", role: "main", respPort, httpPort: 0, replication: null, fsync: "everysec" },
    redisDir: folder,
    password,
    primaryPassword: null,
  });
  const server = new ManagedProcess(plan, (_, event) => {
    if (event.kind === "died") process.stderr.write(`Redis stopped unexpectedly: ${event.cause}\n`);
  });
  const stop = async () => {
    await server.stop();
    await lock.release();
  };
  try {
    await server.start();
  } catch (error) {
    await stop();
    throw error;
  }
  return { url: `redis://default:${password}@127.0.0.1:${respPort}`, password, stop };
}
