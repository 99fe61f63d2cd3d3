/**
 * @module
 * `npm run smoke`: verifies a deployment with a timed write and read, and functional checks, for each pattern. It
 * imports no packages, so the installed package can run it without installing anything.
 */
import { readCommandLine } from "../../command-support/command-line.ts";
import { commandText } from "../../command-support/install-location.ts";
import { stopSignal } from "../../command-support/stop-signals.ts";
import { targetFetch } from "../../command-support/target-fetch.ts";
import type { StackFile } from "../../stack/stack-file.ts";
import { findService, TARGET_OPTIONS } from "../target/find-service.ts";
import { inspectDeployment } from "./deployment.ts";
import { PROBES, RESOURCE_NAME } from "./probes.ts";
import { probeRedis, type RedisAddress } from "./redis-probes.ts";
import { formatReport, hasPassed } from "./report.ts";
import { ROUNDS, runProbes } from "./run-probes.ts";

const EXIT = { failed: 1, usage: 2 } as const;
const PATTERNS = PROBES.map(({ pattern }) => pattern);

const { options } = readCommandLine({
  usage: commandText("smoke"),
  summary:
    "Checks each pattern of a deployment, and reports whether the Worker is far from its databases and Durable Objects.",
  options: {
    ...TARGET_OPTIONS,
    pattern: {
      kind: "text",
      value: "A,B",
      isList: true,
      help: "patterns to check (default: all that the deployment serves and has a database for)",
      problem: (list) =>
        list.split(",").every((one) => PATTERNS.some((pattern) => pattern === one))
          ? null
          : `must be one or more of ${PATTERNS.join(", ")}`,
    },
    suffix: {
      kind: "text",
      value: "TEXT",
      help: "suffix for all names: to get new Durable Objects, or for two concurrent runs",
      problem: (text) => (/^[a-z0-9]{1,16}$/.test(text) ? null : "must be 1 to 16 of a-z 0-9"),
    },
    redis: {
      kind: "text",
      value: "URL",
      help: "also probe this database, with the token in UPSTASH_REDIS_REST_TOKEN",
      problem: (url) => (/^https?:/.test(url) && URL.canParse(url) ? null : "must be its REST URL"),
    },
    health: {
      kind: "text",
      value: "PATH",
      help: "path of your Worker's health check (default /health/ready)",
      problem: (path) =>
        /^(?:\/[\w.~-]+)+$/.test(path) ? null : "must be a path such as /ops/health/ready",
    },
    data: { kind: "text", value: "DIR", help: `as for ${commandText("start")}` },
  },
  more: `Each pattern writes and reads ${ROUNDS} times, and the fastest time counts. Then checks run its Lua scripts and verify the results.
The first write is shown separately: it includes creating Durable Objects and waking databases.
A pattern is skipped if its database is not configured, but fails if --pattern names it. A malformed secret is a failure.
The scripts for background cleanup, failed nodes and shard migrations are not checked.
The report shows what the health check returns, or warns that it is not served. Neither affects the exit code.

All names start with ${RESOURCE_NAME}. Test data is deleted at the end, except for an empty store and lock space.
The key needs the read and write scopes, and boards and topics remain unless it also has the admin scope.
Pausing a group is checked only with that scope. With operator too, on Cloudflare and without R2, a throwaway
store is rewound and brought back.
The output contains no keys or addresses.
Against the service with one Redis database, a run takes about 5,700 Redis commands, and 10,000 more the first time.

--redis tests what Upstash does not document: its Lua dialect, the format of scores and errors, stale reads, and the
limit on pending entries. Differences from Redis are listed, and do not affect the exit code. It does not test the
limits on script time, memory or commands per second.

Exit code: 0 all patterns work, ${EXIT.failed} a pattern failed or all were skipped, ${EXIT.usage} invalid arguments.`,
});

try {
  const { stack, ...found } = findService(options);
  const service = { url: found.url, key: found.key };
  if (!service.key) throw new Error("The API key is missing. Pass it with --key, or set KV_KEY.");
  const redis = chooseRedis(stack);
  const name = options.suffix === null ? RESOURCE_NAME : `${RESOURCE_NAME}-${options.suffix}`;
  const signal = stopSignal();
  const { url, patterns, facts, missing } = await inspectDeployment(service, options.health);
  const selectedPatterns = options.pattern?.split(",") ?? patterns ?? PATTERNS;
  const outcomes = await runProbes({
    service: { ...service, url, fetch: targetFetch },
    probes: PROBES.filter(({ pattern }) => selectedPatterns.includes(pattern)),
    name,
    missing,
    requiresAll: options.pattern !== null,
    signal,
  });
  const findings = redis === null ? null : await probeRedis(redis, name, signal);
  const secrets = [service.key, new URL(service.url).hostname];
  if (redis !== null) secrets.push(redis.token, new URL(redis.url).hostname);
  process.stdout.write(formatReport({ facts, outcomes, findings, secrets }));
  if (!hasPassed(outcomes)) process.exitCode = EXIT.failed;
} catch (error) {
  process.stderr.write(`${error instanceof Error ? error.message : String(error)}\n`);
  process.exitCode = EXIT.usage;
}

function chooseRedis(local: StackFile | null): RedisAddress | null {
  if (options.redis === null) return local?.redis.main ?? null;
  const token = process.env["UPSTASH_REDIS_REST_TOKEN"];
  if (!token) throw new Error("--redis needs the database's token in UPSTASH_REDIS_REST_TOKEN.");
  return { url: options.redis, token };
}
