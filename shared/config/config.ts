/**
 * @module
 * The deployment's configuration: its bindings, parsed and validated once per isolate.
 *
 * Invariants:
 * 1. A malformed binding does not count as unset: nothing falls back to another store.
 * 2. The message for a malformed binding states the location and the rule, never the value.
 * 3. Unknown fields are ignored, so that a secret may gain one before the code that reads it. Each known field is
 *    required, so that a misspelled field is noticed.
 */

import type * as z from "zod";
import { ApiKeys, DatabaseUrl, Origins, SessionOrigins } from "./config-schema.ts";
import { readMultiTenant } from "./multi-tenant.ts";
import { allowsLanHttp } from "./origins.ts";
import {
  type Bindings,
  jsonListSetting,
  jsonSetting,
  optionalSettingError,
  requiredSettingError,
  type Setting,
  type SettingError,
  textListSetting,
  textSetting,
  valueOrNull,
} from "./read-binding.ts";
import {
  type ParsedStoresConfig,
  readStores,
  type StoresConfig,
  type StoresConfigErrors,
} from "./redis-stores.ts";
import { readCookieDomain, SESSION_SECRETS, type SessionSecret } from "./session-settings.ts";
import { type LimitStoreChoice, readLimitStore } from "./store-choice.ts";
import { readSubrequestLimit } from "./subrequest-limit.ts";
import { readWebhooks, type Webhook, type WebhooksError } from "./webhooks.ts";

/** Whether a deployment survives the loss of a Redis database: `replicated` needs both REDIS_NODES and REDIS_SHARDS. */
export type Durability = "replicated" | "single-database";

export interface Config
  extends StoresConfig,
    Pick<ParsedStoresConfig, "isWithoutRedis" | "lockStore"> {
  readonly apiKeys: z.output<typeof ApiKeys> | null;
  readonly databaseUrl: string | null;
  /** Origins that CORS allows. `*` allows any origin. */
  readonly corsOrigins: readonly string[];
  /** Secrets that sign session cookies, newest first. */
  readonly sessionSecrets: readonly [SessionSecret, ...SessionSecret[]] | null;
  /** Origins that may send requests with a session cookie, in addition to the service's own origin. */
  readonly sessionOrigins: readonly string[];
  readonly allowsLanHttp: boolean;
  readonly cookieDomain: Setting<string>;
  readonly limitStore: LimitStoreChoice;
  readonly subrequestLimit: Setting<number>;
  readonly multiTenant: Setting<boolean>;
  /** Endpoints to which line-streams delivers messages. */
  readonly webhooks: readonly Webhook[];
  readonly durability: Durability;
  readonly faults: ConfigErrors;
}

/** The reason why each setting is unusable, or null if it is usable. */
export interface ConfigErrors extends StoresConfigErrors {
  readonly apiKeys: SettingError | null;
  readonly postgres: SettingError | null;
  readonly corsOrigins: SettingError | null;
  readonly sessionSecrets: SettingError | null;
  readonly sessionOrigins: SettingError | null;
  readonly webhooks: WebhooksError | null;
}

/** Lists every unusable setting, whether or not the deployment needs it. */
export function listSettingErrors({
  faults,
  limitStore,
  lockStore,
  cookieDomain,
  subrequestLimit,
  multiTenant,
}: Config): SettingError[] {
  const choices = [limitStore, lockStore, cookieDomain, subrequestLimit, multiTenant].map(
    (choice) => (choice?.kind === "malformed" ? choice : null),
  );
  return [...Object.values<SettingError | null>({ ...faults }), ...choices].filter(
    (fault) => fault !== null,
  );
}

export function readConfig(env: Bindings): Config {
  const { faults, isReplicated, ...stores } = readStores(env);
  const apiKeys = jsonListSetting(env, "API_KEYS", ApiKeys);
  const databaseUrl = textSetting(env, "DATABASE_URL", DatabaseUrl);
  const corsOrigins = textListSetting(env, "CORS_ORIGINS", Origins);
  const sessionSecrets = jsonSetting(env, "SESSION_SECRETS", SESSION_SECRETS);
  const sessionOrigins = textListSetting(env, "SESSION_ORIGINS", SessionOrigins);
  const { webhooks, fault: webhooksFault } = readWebhooks(env);
  return {
    ...stores,
    apiKeys: valueOrNull(apiKeys),
    databaseUrl: valueOrNull(databaseUrl),
    corsOrigins: valueOrNull(corsOrigins) ?? [],
    sessionSecrets: valueOrNull(sessionSecrets),
    sessionOrigins: valueOrNull(sessionOrigins) ?? [],
    allowsLanHttp: allowsLanHttp(env),
    cookieDomain: readCookieDomain(env),
    limitStore: readLimitStore(env),
    subrequestLimit: readSubrequestLimit(env),
    multiTenant: readMultiTenant(env),
    webhooks,
    durability: isReplicated ? "replicated" : "single-database",
    faults: {
      ...faults,
      apiKeys: requiredSettingError(apiKeys),
      postgres: requiredSettingError(databaseUrl),
      corsOrigins: optionalSettingError(corsOrigins),
      sessionSecrets: requiredSettingError(sessionSecrets),
      sessionOrigins: optionalSettingError(sessionOrigins),
      webhooks: webhooksFault,
    },
  };
}
