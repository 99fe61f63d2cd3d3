/**
 * @module
 * Checks that every Redis database whose URL and token are known locally responds, and has eviction off. With
 * UPSTASH_EMAIL and UPSTASH_API_KEY, it also queries the Upstash account for databases with read regions: a read in
 * another region may be stale, which the patterns cannot tolerate.
 */
import { readStores } from "../../../shared/config/redis-stores.ts";
import { asRecord } from "../../../shared/kernel/as-record.ts";
import { maskUserData } from "../../../shared/kernel/store-calls/provider-errors.ts";
import { evictionWarning, isEvictionOn } from "../../../shared/redis/eviction.ts";
import { restApi } from "../../../shared/redis/rest-api.ts";
import type { ConfigIssue } from "../project/config-checks.ts";

export interface RedisDatabase {
  /** A label for messages, such as `REDIS_NODES node-1`. */
  readonly name: string;
  readonly url: string;
  readonly token: string;
}

const TIMEOUT_MS = 5000;
const ACCOUNT_API_URL = "https://api.upstash.com";

/** Lists the configured Redis databases. Malformed values are skipped, because `value-checks.ts` reports them. */
export function redisDatabases(values: Readonly<Record<string, string>>): readonly RedisDatabase[] {
  const { redis, redisNodes, redisShards } = readStores(values);
  return [
    ...(redis === null ? [] : [{ name: "UPSTASH_REDIS_REST_URL", ...redis }]),
    ...(redisNodes ?? []).map(({ id, url, token }) => ({ name: `REDIS_NODES ${id}`, url, token })),
    ...(redisShards ?? []).map(({ id, primary }) => ({ name: `REDIS_SHARDS ${id}`, ...primary })),
  ];
}

interface Grading {
  /** Whether a check that gets no answer is an error. Otherwise it is a warning, because this machine may be offline. */
  readonly isStrict: boolean;
}

/** @param shell may hold the credentials of the Upstash account */
export async function checkDatabases(
  databases: readonly RedisDatabase[],
  { UPSTASH_EMAIL: email, UPSTASH_API_KEY: apiKey }: NodeJS.ProcessEnv,
  grading: Grading,
): Promise<ConfigIssue[]> {
  if (databases.length === 0) return [];
  const issues = await Promise.all([
    findUnreachableDatabases(databases, grading),
    checkEviction(databases),
    email && apiKey ? databasesWithReadRegions(databases, { email, apiKey }, grading) : [],
  ]);
  return issues.flat();
}

/** Reports the databases that do not respond to a PING with their token. */
export async function findUnreachableDatabases(
  databases: readonly RedisDatabase[],
  { isStrict }: Grading,
): Promise<readonly ConfigIssue[]> {
  const failures = await Promise.all(databases.map(ping));
  return failures.flatMap((failure, index) => {
    const name = databases[index]?.name ?? "";
    const fix = "correct its URL and token, or upgrade its plan if it has reached a limit";
    if (failure === null) return [];
    const isError = isStrict || failure.startsWith("HTTP 401");
    return [{ isError, problem: `${name} does not respond: ${failure}`, fix }];
  });
}

/** Warns about the databases that have eviction on. One that does not say counts as having it off. */
async function checkEviction(databases: readonly RedisDatabase[]): Promise<ConfigIssue[]> {
  const replies = await Promise.all(
    databases.map((database) =>
      restApi(database)([["INFO"]], AbortSignal.timeout(TIMEOUT_MS)).catch(() => []),
    ),
  );
  const evicting = databases.filter((_, at) => isEvictionOn(String(replies[at])));
  if (evicting.length === 0) return [];
  const problem = evictionWarning(evicting.map(({ name }) => name));
  return [{ isError: false, problem, fix: "turn eviction off" }];
}

export interface Account {
  readonly email: string;
  readonly apiKey: string;
  /** Base URL of the Upstash developer API. Overridden in tests. */
  readonly apiUrl?: string;
}

/** Reports the account's databases that have read regions. Voters and the main database must have none. */
export async function databasesWithReadRegions(
  databases: readonly RedisDatabase[],
  { email, apiKey, apiUrl = ACCOUNT_API_URL }: Account,
  { isStrict }: Grading,
): Promise<readonly ConfigIssue[]> {
  const response = await fetch(`${apiUrl}/v2/redis/databases`, {
    headers: { authorization: `Basic ${Buffer.from(`${email}:${apiKey}`).toString("base64")}` },
    signal: AbortSignal.timeout(TIMEOUT_MS),
  }).catch(() => null);
  if (!response?.ok) {
    const reason = response === null ? "cannot be reached" : `returned HTTP ${response.status}`;
    return [
      {
        isError: isStrict,
        problem: `the Upstash account could not be checked: its API ${reason}`,
        fix: "correct UPSTASH_EMAIL and UPSTASH_API_KEY, or unset them to skip this check",
      },
    ];
  }
  const accountDatabases = (await response.json()) as readonly AccountDatabase[];
  return databases
    .filter(({ name }) => !name.startsWith("REDIS_SHARDS"))
    .flatMap(({ name, url }) => {
      const endpoint = new URL(url).hostname.split(".")[0];
      const database = accountDatabases.find((one) => one.endpoint.split(".")[0] === endpoint);
      const regions = database?.read_regions ?? [];
      if (regions.length === 0) return [];
      return [
        {
          isError: true,
          problem: `${name} has read regions (${regions.join(", ")})`,
          fix: "remove the read regions in the Upstash console, or use a database without them",
        },
      ];
    });
}

/** The fields of Upstash's developer API that are used (GET /v2/redis/databases). */
interface AccountDatabase {
  /** Host name, with or without its domain. */
  readonly endpoint: string;
  readonly read_regions?: readonly string[];
}

/** Returns a description of the failure, or `null` on success. The text never contains the token. */
async function ping({ url, token }: RedisDatabase): Promise<string | null> {
  try {
    const response = await fetch(`${url}/ping`, {
      headers: { authorization: `Bearer ${token}` },
      signal: AbortSignal.timeout(TIMEOUT_MS),
    });
    if (response.ok) return null;
    const { error } = asRecord(await response.json().catch(() => null));
    const reason = typeof error === "string" ? ` (${maskUserData(error, [token])})` : "";
    return `HTTP ${response.status}${reason}`;
  } catch (error) {
    return error instanceof Error && error.name === "TimeoutError"
      ? `no response within ${TIMEOUT_MS / 1000} s`
      : "it cannot be reached";
  }
}
