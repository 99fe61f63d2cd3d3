/** @module Checks a deployment of the HTTP service. Unlike an app, it has every pattern, and its stores are optional. */
import * as z from "zod";
import { jsonListSetting, valueOrNull } from "../../../shared/config/read-binding.ts";
import { readStores } from "../../../shared/config/redis-stores.ts";
import { PATTERNS, type PatternId } from "../../../shared/patterns.ts";
import { checkDeployment } from "../preflight/checks.ts";
import {
  type Deployment,
  isSet,
  isSetElsewhere,
  MAIN_SECRETS,
  valuesOf,
} from "../preflight/deployment.ts";
import { type Finding, type Result, toFinding } from "../preflight/findings.ts";
import { ALL_CLASSES } from "../project/app-needs.ts";
import type { ConfigIssue } from "../project/config-checks.ts";
import { asList, valueAt } from "../project/config-file.ts";
import { STORE_VARIABLES } from "../project/store-variables.ts";
import { checkUnknownNames } from "./unknown-settings.ts";

const Keys = z.array(z.object({ scopes: z.array(z.string()) }));

export async function checkService(
  deployment: Deployment,
  shell: NodeJS.ProcessEnv,
): Promise<Finding[]> {
  const { args, known, secrets } = deployment;
  const isInRedis = hasRedis(deployment);
  // Sessions and tickets need Redis, and so does their secret.
  const required = [
    "API_KEYS",
    ...(isInRedis ? [...STORE_VARIABLES.redis, "SESSION_SECRETS"] : []),
  ];
  const hasFile = Object.values(known).some(({ source }) => source === "secrets file");
  const isTrial = args.includes("--temporary") && !hasFile;
  const needs = {
    objects: ALL_CLASSES,
    movable:
      isInRedis && !isSetElsewhere(deployment, "RATE_LIMIT_STORE")
        ? [{ id: "rate-limiting", isInRedis } as const]
        : [],
    sharesStores: true,
    paths: [],
    monitoringPaths: [],
    hasExampleGuard: false,
    secrets: secrets === null ? MAIN_SECRETS : required,
    requiredSecrets: isTrial ? [] : required,
    isChecked: () => true,
    isStrict: true,
  };
  const results: Result[] = [
    // The service is not deployed as a Preview unless its configuration has settings for one.
    ...(await checkDeployment(deployment, needs, shell)).filter(
      ([subject, issue]) => subject !== "Previews" || issue?.isError,
    ),
    ["store variables", isTrial ? null : checkLimitStore(deployment)],
    ["bindings", checkBucket(deployment)],
    ...checkUnknownNames(deployment).map((issue): Result => ["secrets", issue]),
  ];
  return results.flatMap(([subject, issue]) =>
    issue ? toFinding(deployment.project, subject, issue) : [],
  );
}

function hasRedis(deployment: Deployment): boolean {
  return [...STORE_VARIABLES.redis, ...STORE_VARIABLES["redis-nodes"]].some((name) =>
    isSet(deployment, name),
  );
}

function checkLimitStore(deployment: Deployment): ConfigIssue | null {
  const isInRedis = deployment.known["RATE_LIMIT_STORE"]?.value === "redis";
  if (deployment.secrets === null || !isInRedis || hasRedis(deployment)) return null;
  return {
    isError: true,
    problem: "RATE_LIMIT_STORE is redis, but Redis is not configured.",
    fix: 'set the Redis secrets, or set RATE_LIMIT_STORE to "durable-objects"',
  };
}

function checkBucket({ project: { config, environment } }: Deployment): ConfigIssue | null {
  const hasBucket = (...path: readonly string[]) =>
    asList(valueAt(config, ...path, "r2_buckets")).some(
      (one) => valueAt(one, "binding") === "SSTABLES",
    );
  if (environment === undefined || !hasBucket() || hasBucket("env", environment)) return null;
  return {
    isError: true,
    problem: `[env.${environment}] in wrangler.toml has no binding SSTABLES.`,
    fix: "add it there too, because an environment inherits no bindings",
  };
}

/** Lists limitations of the deployment. They do not block it. */
export function serviceNotes(deployment: Deployment): string[] {
  const values = valuesOf(deployment);
  const lacks = (name: string) => deployment.secrets !== null && !isSet(deployment, name);
  const unsetLists = STORE_VARIABLES["redis-nodes"].filter(lacks);
  // Nodes share the main Redis while their keys move out of it.
  const hosts = (readStores(values).redisNodes ?? []).map(({ url }) => URL.parse(url)?.host ?? url);
  const repeatedHost = hosts.find((host, index) => hosts.indexOf(host) !== index);
  const keys = valueOrNull(jsonListSetting(values, "API_KEYS", Keys)) ?? [];
  const granted = keys.flatMap(({ scopes }) => scopes);
  return [
    deployment.secrets !== null &&
      !hasRedis(deployment) &&
      "UPSTASH_REDIS_REST_URL and UPSTASH_REDIS_REST_TOKEN are not set: only distributed-lock, rate-limiting and bloom-sstable work without Redis. The other patterns return 503 not_configured.",
    lacks("DATABASE_URL") &&
      "DATABASE_URL is not set: without Postgres, the items of cache-aside return 503 not_configured.",
    hasRedis(deployment) &&
      unsetLists.length > 0 &&
      `${unsetLists.join(" and ")} not set: all patterns share one Redis database, and their data is lost if it is lost (Kv-Durability: single-database).`,
    repeatedHost !== undefined &&
      `REDIS_NODES lists the same database twice (${repeatedHost}), so those nodes fail together.`,
    granted.includes("admin") &&
      !granted.includes("operator") &&
      "API_KEYS has a key with the admin scope, but none with operator: nodes and shards cannot be changed, export --all fails, and /metrics needs a key with operator:read.",
  ].filter((note) => note !== false);
}

/** Lists the patterns that work with this deployment's stores. Returns `null` if all of them do. */
export function usablePatterns(deployment: Deployment): readonly PatternId[] | null {
  if (!hasRedis(deployment)) return ["distributed-lock", "rate-limiting", "bloom-sstable"];
  if (isSet(deployment, "DATABASE_URL")) return null;
  return PATTERNS.map(({ id }) => id).filter((id) => id !== "cache-aside");
}
