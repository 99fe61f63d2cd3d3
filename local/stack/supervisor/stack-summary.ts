/** @module The summary printed when the stack is ready: what runs where, an example call, and how to stop it. */
import { relative } from "node:path";
import { MAIN_TENANT } from "../../../shared/config/scopes-and-tenants.ts";
import type { StackFile, StackRedis } from "../stack-file.ts";
import { noPostgresAdvice } from "./postgres-plans.ts";
import { derivePageKey } from "./secrets.ts";
import { devVarsFile, LOOPBACK } from "./worker/worker-bindings.ts";

type Row = readonly [name: string, value: string];

export function stackSummary(options: {
  readonly file: StackFile;
  readonly dataDir: string;
  readonly tookMs: number;
}): string {
  const { file, dataDir, tookMs } = options;
  const { main, nodes, shards } = file.redis;
  const shardServers = shards.flatMap(({ primary, replicas }) => [primary, ...replicas]);
  const folder = relative(".", dataDir);
  // Use loopback even with `--host`, because browsers treat other hosts as secure contexts only over HTTPS.
  const page = `http://${LOOPBACK}:${new URL(file.url).port}`;
  const examplePath = file.postgres ? "/cache-aside/stats" : "/rate-limiting/policies";
  const rows: readonly Row[] = [
    [
      "Service",
      `${file.url}  (${file.postgres ? "all ten" : "nine"} patterns, in the stack's own Worker)`,
    ],
    ["Redis", `${main.id}  ${main.url}  (RESP ${main.port})`],
    ...portRangeRows("", nodes),
    ...portRangeRows("", shardServers),
    ...postgresRows(file),
    ["Faults", file.faults.url],
    ["Data", folder.startsWith("..") || folder === "" ? dataDir : folder],
    ["API key", file.key + otherTenantNote(file)],
    ["Console", `${page}/#key=${file.key}`],
    ["Try", `curl -H "Authorization: Bearer ${file.key}" ${file.url}${examplePath}`],
    ["Stop", "Ctrl-C"],
  ];
  const lines = rows.map(([name, value]) => `  ${name.padEnd(10)}${value}`);
  return `Ready after ${(tookMs / 1000).toFixed(1)} s

${lines.join("\n")}

To call this service as in the manual's examples, paste this line into another shell:
${exportLine(file)}
`;
}

/** The shell command that sets the variables of the manual's examples. */
export function exportLine({ url, key, faults }: StackFile): string {
  return `export URL=${url} KEY=${key} CONTROL=${faults.url} PAGE_KEY=${derivePageKey(key)}`;
}

/** Points out another tenant than the default, because a program that uses the default tenant would not find this folder's data. */
function otherTenantNote({ tenant }: StackFile): string {
  if (tenant === MAIN_TENANT) return "";
  return `  (tenant "${tenant}", because this folder has data from an earlier version; a new folder uses "${MAIN_TENANT}")`;
}

/**
 * Explains how to connect the user's own Worker to these databases. It prints the same `INSTANCE` as the variables file
 * has, so that copying the lines and using the file lead to the same data. `written` is the `--dev-vars` file, if the
 * variables were added to it.
 */
export function ownWorkerVariables(
  { redis, postgres }: StackFile,
  {
    dataDir,
    written,
    instance,
  }: {
    readonly dataDir: string;
    readonly written: string | null;
    readonly instance: string | null;
  },
): string {
  const intro =
    "URL is not your own Worker, which has its own port and data but accepts the same KEY.";
  if (written !== null)
    return `${intro}\nFor your own Worker, the variables are in ${relative(".", written)} until the stack stops.\n`;
  const file = relative(".", devVarsFile(dataDir));
  return `${intro}
For your own Worker, copy these lines into its .dev.vars, or run: npx wrangler dev --env-file ${file}
${instance === null ? "" : `INSTANCE='${instance}'\n`}UPSTASH_REDIS_REST_URL='${redis.main.url}'
UPSTASH_REDIS_REST_TOKEN='${redis.main.token}'
${postgres === null ? "" : `DATABASE_URL='${postgres.url}'\n`}`;
}

function postgresRows({ postgres }: StackFile): readonly Row[] {
  if (postgres === null) return [["Postgres", noPostgresAdvice()]];
  return [
    ["Postgres", postgres.url],
    ["", `for Neon's driver: neonConfig.fetchEndpoint = "${postgres.sqlUrl}";`],
  ];
}

/** One line for servers with consecutive ports. */
function portRangeRows(name: string, servers: readonly StackRedis[]): readonly Row[] {
  const first = servers[0];
  const last = servers.at(-1);
  if (first === undefined || last === undefined) return [];
  const lastHttpPort = new URL(last.url).port;
  return [
    [
      name,
      `${first.id} … ${last.id}  ${first.url} … ${lastHttpPort}  (RESP ${first.port} … ${last.port})`,
    ],
  ];
}
