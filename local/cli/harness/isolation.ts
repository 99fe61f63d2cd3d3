/**
 * @module
 * Isolates a test app from the data of other test files, of `dev` and of deployments.
 *
 * The harness gives each Worker empty Durable Objects. Redis and Postgres come from the `exec` run, under a unique
 * `INSTANCE`. Without `exec`, the Worker gets no databases, even if `.dev.vars` or the shell configures some.
 */
import { randomBytes } from "node:crypto";
import { join } from "node:path";
import { partNames, SPLITTABLE_LISTS } from "../../../shared/config/split-variables.ts";
import { DATA_DIR_NAME } from "../../command-support/install-location.ts";
import { keyHash, LOCAL_KEY_SCOPES, readSavedSecrets } from "../../stack/supervisor/secrets.ts";
import {
  EXAMPLES_VARIABLE,
  pickStoreVariables,
  RUN_STORES_VARIABLE,
} from "../project/store-variables.ts";

/** Matches Upstash and Neon hosts, except QStash, which stores none of the app's data. */
const HOSTED_STORE = /(?<!qstash[\w-]*)\.upstash\.io\b|\.neon\.tech\b/i;

export function isUnderExec(): boolean {
  return Boolean(process.env[RUN_STORES_VARIABLE]);
}

export function randomId(): string {
  return randomBytes(16).toString("hex");
}

/** The variables that replace the app's own, except for `INSTANCE`. */
export function testVariables({ key, tenant }: Record<"key" | "tenant", string>) {
  const stores = runStores();
  const listPartNames = SPLITTABLE_LISTS.filter((list) => list in stores).flatMap(partNames);
  const entry = { id: "edge-kv-testing", sha256: keyHash(key), tenant, scopes: LOCAL_KEY_SCOPES };
  return {
    ...Object.fromEntries(listPartNames.map((name) => [name, ""])),
    ...stores,
    // Wrangler may forward the whole environment to the Worker.
    [RUN_STORES_VARIABLE]: "",
    [EXAMPLES_VARIABLE]: "true",
    SESSION_SECRETS: JSON.stringify({ test: randomId() }),
    // Use the last part of the list, so that the app's own keys keep working.
    API_KEYS_16: JSON.stringify([entry]),
  };
}

/**
 * Detects stores that an app configures under custom variable names.
 *
 * @throws Error if a variable points at a hosted store, or at one that `dev` or `start` runs for this project
 */
export function assertNoForeignStores(env: object, projectDir: string): void {
  const { tokens = {}, postgresPassword = [] } = readSavedSecrets(
    join(projectDir, DATA_DIR_NAME, "secrets.json"),
  );
  const devSecrets = Object.values(tokens).concat(postgresPassword);
  // `exec` may reuse the servers of a running stack.
  const runValues = Object.values(runStores());
  const isForeignStore = (value: string) =>
    HOSTED_STORE.test(value) ||
    (!runValues.includes(value) && devSecrets.some((secret) => value.includes(secret)));
  const names = Object.entries(env)
    .filter(([, value]) => typeof value === "string" && isForeignStore(value))
    .map(([name]) => name);
  if (names.length === 0) return;
  throw new Error(
    `Tests must not reach a hosted or development store, but the Worker is given one in ${names.join(", ")}. Override each with an empty string or the test run's value, as in createTestApp({ secrets: { ${names[0]}: process.env.UPSTASH_REDIS_REST_URL } }).`,
  );
}

interface StorageBinding {
  readonly binding: string;
  readonly remote?: boolean | undefined;
}

interface StorageConfig
  extends Record<"kv_namespaces" | "d1_databases" | "r2_buckets", readonly StorageBinding[]> {
  readonly queues: { readonly producers?: readonly StorageBinding[] | undefined };
}

/** @throws Error if a storage binding has `remote: true`, with which Wrangler would write to the deployed resource */
export function assertNoRemoteStorage(config: StorageConfig): void {
  const { kv_namespaces, d1_databases, r2_buckets, queues } = config;
  const names = [...kv_namespaces, ...d1_databases, ...r2_buckets, ...(queues.producers ?? [])]
    .filter(({ remote }) => remote)
    .map(({ binding }) => binding);
  if (names.length === 0) return;
  throw new Error(
    `Tests must not reach deployed data, but these bindings are remote: ${names.join(", ")}. Pass an env or a configPath in which they are local.`,
  );
}

function runStores(): Record<string, string> {
  return pickStoreVariables(JSON.parse(process.env[RUN_STORES_VARIABLE] || "{}"));
}
