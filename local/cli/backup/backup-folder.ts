/**
 * @module
 * What `export --all` and `import --all` share. A backup is a folder with one file for each tenant, pattern and store,
 * and a `backup.json` that lists the files with their checksums.
 */
import { createHash } from "node:crypto";
import { createReadStream, existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import * as z from "zod";
import type { Client } from "../../../shared/client/index.ts";
import { parseMissingSetting } from "../../../shared/client/older-services.ts";
import { asRecord } from "../../../shared/kernel/as-record.ts";
import { hash32 } from "../../../shared/kernel/encoding/hash32.ts";
import type { Manifest } from "../../../shared/tooling.ts";
import type { TransferOptions } from "./export-file.ts";
import { type AdapterOptions, ServiceFailed } from "./pattern-adapter.ts";
import {
  createTransfer,
  EXPORTABLE_PATTERNS,
  type ExportablePattern,
  type FileTransfer,
} from "./patterns/patterns.ts";
import { displayName } from "./patterns/stores.ts";

export interface BackupOptions extends TransferOptions {
  /** Creates a client for a tenant, by default the API key's tenant. */
  readonly clientOf: (tenant?: string) => Client;
  /** The tenant of the API key. An older service does not report it. */
  readonly keyTenant?: string | undefined;
  /** The manifest of the target, if it is a Worker's tooling mount rather than the full service. */
  readonly mount?: Manifest | null;
  /** The tenants to include, or null for all. */
  readonly tenants: readonly string[] | null;
  readonly patterns: readonly ExportablePattern[] | null;
  /** Set for `--replace`, which clears each store before it is restored. */
  readonly isReplacing?: boolean;
  readonly log: (sentence: string) => void;
}

export interface TransferResult {
  readonly isComplete: boolean;
  readonly text: string;
}

const INDEX_FILE = "backup.json";

const BackupIndex = z.object({
  format: z.literal(1),
  createdAt: z.string(),
  /** Whether the backup records `resetAt` for boards that had been reset. Earlier versions did not. */
  recordsResets: z.boolean().default(false),
  files: z.array(
    z.object({
      tenant: z.string(),
      pattern: z.enum(EXPORTABLE_PATTERNS),
      store: z.string(),
      records: z.int(),
      sha256: z.string(),
      /** For a store: whether the file is from one snapshot. Earlier versions took none, and omit this. */
      snapshot: z.boolean().optional(),
    }),
  ),
});

export type BackupIndex = z.infer<typeof BackupIndex>;
export type IndexedFile = BackupIndex["files"][number];
export type Source = Pick<IndexedFile, "tenant" | "pattern" | "store">;

export function servedPatterns({ mount }: BackupOptions): ExportablePattern[] {
  return EXPORTABLE_PATTERNS.filter((name) => mount?.patterns.includes(name) ?? true);
}

export function notServedMessage(pattern: string): string {
  return `The Worker's tooling mount does not list ${pattern}. Add it to the mount's patterns.`;
}

/** Returns the index, with only the files to restore. Throws if any of them is missing or fails its checksum. */
export async function readBackup(backup: BackupOptions): Promise<BackupIndex> {
  const { file: folder, tenants, patterns, isReplacing } = backup;
  const { files: all, ...index } = readIndex(folder);
  const missing =
    tenants?.find((name) => !all.some(({ tenant }) => tenant === name)) ??
    patterns?.find(
      (name) => name !== "bloom-sstable" && !all.some(({ pattern }) => pattern === name),
    );
  if (missing !== undefined)
    throw new Error(
      `${folder} contains no data for ${missing}. Check the names against its backup.json. Nothing was imported.`,
    );
  const files = all.filter(
    ({ tenant, pattern, records }) =>
      (records > 0 || isReplacing) &&
      (tenants?.includes(tenant) ?? true) &&
      (patterns?.includes(pattern) ?? true),
  );
  for (const listed of files) {
    const file = join(folder, getFilePath(listed));
    if (existsSync(file) && (await scanFile(file)).sha256 === listed.sha256) continue;
    throw new Error(
      `${file} is missing or has changed since the export. Use an intact copy of the backup. Nothing was imported.`,
    );
  }
  return { ...index, files };
}

function readIndex(folder: string) {
  try {
    return BackupIndex.parse(JSON.parse(readFileSync(join(folder, INDEX_FILE), "utf8")));
  } catch {
    throw new Error(
      `${folder} is not a complete backup: it lacks ${INDEX_FILE}, which export --all writes last. Check the path, or export again.`,
    );
  }
}

export function describeAge({ createdAt }: BackupIndex): string {
  return `The backup was created at ${createdAt}, when its export ended. It may lack any write made after the export began.`;
}

export function writeIndex(folder: string, files: readonly IndexedFile[]): void {
  const index = { format: 1, createdAt: new Date().toISOString(), recordsResets: true, files };
  writeFileSync(join(folder, INDEX_FILE), `${JSON.stringify(index, null, 2)}\n`);
}

export function createFileTransfer(
  { clientOf, log }: BackupOptions,
  source: Source & Pick<AdapterOptions, "legacyBackupAtMs" | "onKept">,
): FileTransfer {
  const { tenant } = source;
  const notify = (sentence: string) => log(`Tenant ${tenant}: ${sentence}`);
  return createTransfer(clientOf(tenant), { ...source, prefix: "", isBackup: true, log: notify });
}

const DATABASE_SETTINGS = ["DATABASE_URL", "UPSTASH_REDIS_REST_URL", "REDIS_NODES", "REDIS_SHARDS"];

/**
 * Returns the name of the unset variable if the error means that the deployment has no database for a pattern. A
 * malformed secret or a missing token is a real failure.
 */
export function missingDatabaseSetting(error: unknown): string | undefined {
  if (!(error instanceof ServiceFailed) || error.code !== "not_configured") return undefined;
  const name = error.missingSetting ?? parseMissingSetting(error.message);
  return DATABASE_SETTINGS.find((setting) => setting === name);
}

export const formatFailure = ({ tenant, pattern, store }: Source, error: unknown): string =>
  `${pattern}${store && `, store ${displayName(store)},`} of tenant ${tenant}: ${asRecord(error)["message"]}`;

export function getFilePath({ tenant, pattern, store }: Source): string {
  return `${join(toSafeFileName(tenant), pattern, store && toSafeFileName(store))}.jsonl`;
}

/** Makes a name safe for file systems that ignore case, or that reject colons or device names. */
function toSafeFileName(name: string): string {
  const plain = name.toLowerCase().replace(/[^a-z0-9_-]|^(?=(con|prn|aux|nul|com\d|lpt\d)$)/g, "_");
  return plain === name ? name : `${plain}~${hash32(name).toString(16)}`;
}

const LINE_FEED = 10;

export async function scanFile(file: string): Promise<Pick<IndexedFile, "records" | "sha256">> {
  const sha256 = createHash("sha256");
  let records = 0;
  for await (const bytes of createReadStream(file) as AsyncIterable<Buffer>) {
    sha256.update(bytes);
    for (let at = bytes.indexOf(LINE_FEED); at >= 0; at = bytes.indexOf(LINE_FEED, at + 1))
      records += 1;
  }
  return { records, sha256: sha256.digest("hex") };
}

/** Formats the total record count, followed by one line per tenant. */
export function formatSummary(files: readonly IndexedFile[]): string {
  const count = (some: readonly IndexedFile[]) =>
    some.reduce((sum, { records }) => sum + records, 0).toLocaleString("en-US");
  const lines = [...new Set(files.map(({ tenant }) => tenant))].map((tenant) => {
    const counts = EXPORTABLE_PATTERNS.flatMap((pattern) => {
      const records = count(
        files.filter((one) => one.tenant === tenant && one.pattern === pattern),
      );
      return records === "0" ? [] : `${pattern} ${records}`;
    });
    return `  ${tenant}: ${counts.join("; ") || "nothing"}`;
  });
  return [`${count(files)} records.`, ...lines].join("\n");
}
