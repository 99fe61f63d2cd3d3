/**
 * @module
 * Reads the settings of all Redis databases. The Worker and its Durable Objects read the same bindings.
 */
import * as z from "zod";
import {
  NAME_FORMAT,
  normalizeRedisUrl,
  readMainRedis,
  TOKEN_FORMAT,
  URL_FORMAT,
} from "./main-redis.ts";
import {
  type Bindings,
  jsonListSetting,
  optionalSettingError,
  type Setting,
  type SettingError,
  type TextFormat,
  valueOrNull,
} from "./read-binding.ts";
import { type LockStoreChoice, readLockStore } from "./store-choice.ts";

const stringMatching = ({ form, message }: TextFormat): z.ZodString =>
  z.string("it must be a string").regex(form, message);

export const Instance: z.ZodString = stringMatching(NAME_FORMAT);

/** A Redis database that is accessed through Upstash's REST API. */
const Database = z.object({
  url: stringMatching(URL_FORMAT).transform(normalizeRedisUrl),
  token: stringMatching(TOKEN_FORMAT),
});

const NamedDatabase = Database.extend({ id: Instance });

const RedisNodes = z
  .array(
    NamedDatabase.extend({ role: z.enum(["voter", "spare"], "it must be voter or spare") }),
    "it must be a list",
  )
  .min(1, "it must list at least one node")
  .refine(isUniqueBy("id"), "each node must have a unique id");

const RedisShards = z
  .array(
    z.object({ id: Instance, primary: Database, replicas: z.array(NamedDatabase) }),
    "it must be a list",
  )
  .min(1, "it must list at least one shard")
  .refine(isUniqueBy("id"), "each shard must have a unique id");

export interface StoresConfig {
  /** Prefix of every store key. */
  readonly instance: string;
  readonly redis: RedisAddress | null;
  readonly redisNodes: readonly (NamedAddress & { readonly role: "voter" | "spare" })[] | null;
  readonly redisShards:
    | readonly {
        readonly id: string;
        readonly primary: RedisAddress;
        readonly replicas: readonly NamedAddress[];
      }[]
    | null;
}

export interface RedisAddress {
  readonly url: string;
  readonly token: string;
}

interface NamedAddress extends RedisAddress {
  readonly id: string;
}

/** The reason why each setting is unusable, or null if it is usable. */
export type StoresConfigErrors = Readonly<Record<keyof StoresConfig, SettingError | null>>;

export interface ParsedStoresConfig extends StoresConfig {
  readonly faults: StoresConfigErrors;
  /** Whether both REDIS_NODES and REDIS_SHARDS are set, even if malformed. */
  readonly isReplicated: boolean;
  /** Whether all Redis settings are absent. False if any is set, even if it is malformed or incomplete. */
  readonly isWithoutRedis: boolean;
  /** `LOCK_STORE`, if it is set. */
  readonly lockStore: LockStoreChoice | undefined;
}

export function readStores(env: Bindings): ParsedStoresConfig {
  const { instance, redis, isConfigured, faults } = readMainRedis(env);
  const redisNodes = jsonListSetting(env, "REDIS_NODES", RedisNodes);
  const redisShards = jsonListSetting(env, "REDIS_SHARDS", RedisShards);
  const isSet = (setting: Setting<unknown>) => setting.kind !== "unset";
  return {
    instance,
    redis,
    redisNodes: valueOrNull(redisNodes),
    redisShards: valueOrNull(redisShards),
    faults: {
      ...faults,
      redisNodes: optionalSettingError(redisNodes),
      redisShards: optionalSettingError(redisShards),
    },
    isReplicated: isSet(redisNodes) && isSet(redisShards),
    isWithoutRedis: !isConfigured && !isSet(redisNodes) && !isSet(redisShards),
    lockStore: readLockStore(env),
  };
}

export function isUniqueBy<Key extends string>(
  key: Key,
): (entries: readonly Readonly<Record<Key, string>>[]) => boolean {
  return (entries) => new Set(entries.map((entry) => entry[key])).size === entries.length;
}
