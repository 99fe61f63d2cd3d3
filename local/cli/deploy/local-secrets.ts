/** @module Recognizes the secrets that `dev` and `start` generate, which must never reach a deployment. */
import { keyHash, type Secrets } from "../../stack/supervisor/secrets.ts";

/** The local `SESSION_SECRETS` and `API_KEYS`, whichever machine or data folder they come from. */
const GENERATED_VALUE = /"local":"[0-9a-f]{48}"|"id":"(edge-kv-|)local","sha256".*"id":"\1page"/;

/**
 * Returns the names of the variables that contain a local secret.
 *
 * @param saved the secrets of a data folder, which are also recognized in an edited value
 */
export function findLocalSecrets(
  variables: Readonly<Record<string, unknown>>,
  saved: Partial<Secrets> = {},
): string[] {
  const { key, sessionSecret, postgresPassword, tokens = {} } = saved;
  const secrets = [key && keyHash(key), sessionSecret, postgresPassword, ...Object.values(tokens)];
  const isLocal = (text: string) =>
    GENERATED_VALUE.test(text) || secrets.some((secret) => secret && text.includes(secret));
  return Object.entries(variables)
    .filter(([, value = ""]) => isLocal(typeof value === "string" ? value : JSON.stringify(value)))
    .map(([name]) => name);
}
