/**
 * @module
 * The secrets of one data folder (`secrets.json`, mode 0600). They persist across restarts, so that a saved API key
 * keeps working. Secrets that a newer version needs are added to the file.
 */
import { createHash, createHmac, randomBytes } from "node:crypto";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { type KeyScope, SEND_SCOPE } from "../../../shared/config/scopes-and-tenants.ts";
import { parseJson } from "../../../shared/kernel/json/parse-json.ts";
import { writeStateFile } from "../../command-support/state-file.ts";
import { readTextFile } from "../../command-support/text-file.ts";

export interface Secrets {
  /** The API key that has every scope. */
  readonly key: string;
  readonly postgresPassword: string;
  readonly sessionSecret: string;
  /** By Redis ID, the token for redis-http, which is also the RESP password. */
  readonly tokens: Readonly<Record<string, string>>;
  /** By Redis ID, the read-only token for redis-http. */
  readonly readOnlyTokens: Readonly<Record<string, string>>;
}

const SECRET_BYTES = 24;

/**
 * Reads `<dataDir>/secrets.json`, generates any missing secrets, including tokens for `redisIds`, and saves it. The
 * folder must exist.
 */
export function loadSecrets(dataDir: string, redisIds: readonly string[]): Secrets {
  const path = join(dataDir, "secrets.json");
  const saved = readSavedSecrets(path);
  const secrets: Secrets = {
    key: saved.key ?? `local_${randomSecret()}`,
    postgresPassword: saved.postgresPassword ?? randomSecret(),
    sessionSecret: saved.sessionSecret ?? randomSecret(),
    tokens: withMissingTokens(saved.tokens, redisIds),
    readOnlyTokens: withMissingTokens(saved.readOnlyTokens, redisIds),
  };
  writeStateFile(path, secrets);
  return secrets;
}

/** Hashes a key into the form that API_KEYS stores: SHA-256 in lowercase hex. */
export function keyHash(key: string): string {
  return createHash("sha256").update(key).digest("hex");
}

/** Empty if there is no such file. */
export function readSavedSecrets(path: string): Partial<Secrets> {
  if (!existsSync(path)) return {};
  const parsed = parseJson(readTextFile(path));
  if (parsed.kind === "json") return parsed.value as Partial<Secrets>;
  throw new Error(
    `${path} ${parsed.fault}. Fix the file, or delete it to get new secrets on the next start.`,
  );
}

function withMissingTokens(
  saved: Readonly<Record<string, string>> | undefined,
  ids: readonly string[],
): Readonly<Record<string, string>> {
  return { ...saved, ...Object.fromEntries(ids.map((id) => [id, saved?.[id] ?? randomSecret()])) };
}

/** Hex, so that the secret needs no escaping in URLs, headers or redis.conf. */
function randomSecret(): string {
  return randomBytes(SECRET_BYTES).toString("hex");
}

/** The scopes of the main key of a local stack or a test app, which may do everything. */
export const LOCAL_KEY_SCOPES: readonly KeyScope[] = [
  "read",
  "write",
  "admin",
  "operator",
  SEND_SCOPE,
];

/**
 * The scopes of a local stack's second API key. It can only read leaderboards, so it is safe to embed in a web page.
 */
export const PAGE_KEY_SCOPES: readonly KeyScope[] = ["leaderboard:read"];

/**
 * Derives the page key from the stack's main key, so that it survives restarts. The result does not reveal the main
 * key.
 */
export function derivePageKey(key: string): string {
  return `page_${createHmac("sha256", key).update("page").digest("hex")}`;
}
