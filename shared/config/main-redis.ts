/**
 * @module
 * Reads the settings of the main Redis database, and the key prefix. Like `read-binding.ts`, this module avoids zod,
 * because it is all the configuration that small Workers need.
 */

import { PLAIN_NAME, PLAIN_NAME_RULE } from "../kernel/name-rule.ts";
import {
  type Bindings,
  optionalFault,
  requiredFault,
  type SettingFault,
  type TextForm,
  textRule,
  textSetting,
  valueOrNull,
} from "./read-binding.ts";

/** The format of names and IDs, which must be safe to use in a URL path. */
export const NAME_FORM: TextForm = { form: PLAIN_NAME, message: `it ${PLAIN_NAME_RULE}` };

export const URL_FORM: TextForm = {
  form: /^https?:\/\/[^\s#$./?][^\s?#]*$/i,
  message: "it must be an http or https URL",
};

export const TOKEN_FORM: TextForm = {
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
  readonly faults: { readonly instance: SettingFault | null; readonly redis: SettingFault | null };
}

export function readMainRedis(env: Bindings): MainRedis {
  const instance = textSetting(env, "INSTANCE", textRule(NAME_FORM));
  const redisUrl = textSetting(env, "UPSTASH_REDIS_REST_URL", textRule(URL_FORM));
  const redisToken = textSetting(env, "UPSTASH_REDIS_REST_TOKEN", textRule(TOKEN_FORM));
  const [url, token] = [valueOrNull(redisUrl), valueOrNull(redisToken)];
  return {
    instance: valueOrNull(instance) ?? INSTANCE_DEFAULT,
    redis: url === null || token === null ? null : { url: normalizeRedisUrl(url), token },
    isConfigured: redisUrl.kind !== "unset" || redisToken.kind !== "unset",
    faults: {
      instance: optionalFault(instance),
      redis: requiredFault(redisUrl) ?? requiredFault(redisToken),
    },
  };
}

/** Normalizes a URL for the SDK: lowercases the scheme and strips trailing slashes. */
export function normalizeRedisUrl(url: string): string {
  return url.replace(/^https?/i, (scheme) => scheme.toLowerCase()).replace(/\/+$/, "");
}
