/**
 * @module
 * Reads the settings of the main Redis database, and the key prefix. Like `read-binding.ts`, this module avoids zod,
 * because it is all the configuration that small Workers need.
 */

import { PLAIN_NAME, PLAIN_NAME_RULE } from "../kernel/name-rule.ts";
import { trimEnd } from "../kernel/trim.ts";
import {
  type Bindings,
  optionalSettingError,
  requiredSettingError,
  type SettingError,
  type TextFormat,
  textRule,
  textSetting,
  valueOrNull,
} from "./read-binding.ts";

/** The format of names and IDs, which must be safe to use in a URL path. */
export const NAME_FORMAT: TextFormat = { form: PLAIN_NAME, message: `it ${PLAIN_NAME_RULE}` };

export const URL_FORMAT: TextFormat = {
  form: /^https?:\/\/[^\s#$./?][^\s?#]*$/i,
  message: "it must be an http or https URL",
};

export const TOKEN_FORMAT: TextFormat = {
  form: /^[\x21-\x7e]+$/,
  message: "it must be a token without spaces",
};

const INSTANCE_DEFAULT = "main";

export interface MainRedis {
  /** Prefix of every store key. */
  readonly instance: string;
  readonly redis: { readonly url: string; readonly token: string } | null;
  /** Whether the URL or the token is set, even if malformed. */
  readonly isConfigured: boolean;
  /** The reason why each setting is unusable, or null if it is usable. */
  readonly faults: { readonly instance: SettingError | null; readonly redis: SettingError | null };
}

export function readMainRedis(env: Bindings): MainRedis {
  const instance = textSetting(env, "INSTANCE", textRule(NAME_FORMAT));
  const redisUrl = textSetting(env, "UPSTASH_REDIS_REST_URL", textRule(URL_FORMAT));
  const redisToken = textSetting(env, "UPSTASH_REDIS_REST_TOKEN", textRule(TOKEN_FORMAT));
  const [url, token] = [valueOrNull(redisUrl), valueOrNull(redisToken)];
  return {
    instance: valueOrNull(instance) ?? INSTANCE_DEFAULT,
    redis: url === null || token === null ? null : { url: normalizeRedisUrl(url), token },
    isConfigured: redisUrl.kind !== "unset" || redisToken.kind !== "unset",
    faults: {
      instance: optionalSettingError(instance),
      redis: requiredSettingError(redisUrl) ?? requiredSettingError(redisToken),
    },
  };
}

/** Normalizes a URL for the SDK: lowercases the scheme and strips trailing slashes. */
export function normalizeRedisUrl(url: string): string {
  return trimEnd(url, "/").replace(/^https?/i, (scheme) => scheme.toLowerCase());
}
