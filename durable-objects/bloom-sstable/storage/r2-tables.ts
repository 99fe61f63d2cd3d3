/**
 * @module
 * Stores tables in R2, for stores that are too large for a Durable Object. R2 is strongly consistent: every
 * read after a confirmed write sees it (Cloudflare docs, "Consistency model").
 */
import { after, raceTimeout } from "../../../shared/kernel/time.ts";
import { throttledWarning } from "../../../shared/kernel/warnings.ts";
import type { TableStorage } from "./table-storage.ts";

/** Maximum number of objects that one call can delete (Cloudflare docs, "Workers API reference"). */
const DELETE_BATCH_SIZE = 1_000;
/** The error code of R2 for a range that begins after the end of the object. */
const RANGE_ERROR_CODE = "(10039)";

/**
 * R2's binding has no timeout and takes no signal, so one hanging call would block flushes and compaction forever. A
 * call that finishes after its timeout is harmless, because table names are never reused.
 */
const TIMEOUT_MS = 30_000;

/** @param prefix the key prefix of this store's objects, which must be unique to the store */
export function r2Tables(bucket: R2Bucket, prefix: string): TableStorage {
  const warn = throttledWarning(() => Date.now());
  /** Logs failures, because the Worker only learns that the Durable Object has failed. */
  const callR2 = <Result>(call: Promise<Result>) =>
    raceTimeout(after, TIMEOUT_MS, call).catch((error: unknown) => {
      if (!isRangeError(error))
        warn(`bloom-sstable: a call to the R2 bucket SSTABLES failed (${error})`);
      throw error;
    });
  return {
    async write(table, bytes) {
      await callR2(bucket.put(prefix + table, bytes));
    },
    async read(table, offset, length) {
      try {
        const part = await callR2(bucket.get(prefix + table, { range: { offset, length } }));
        return new Uint8Array(part === null ? new ArrayBuffer() : await callR2(part.arrayBuffer()));
      } catch (error) {
        if (isRangeError(error)) return new Uint8Array();
        throw error;
      }
    },
    async remove(tables) {
      for (let at = 0; at < tables.length; at += DELETE_BATCH_SIZE) {
        const next = tables.slice(at, at + DELETE_BATCH_SIZE);
        await callR2(bucket.delete(next.map((table) => prefix + table)));
      }
    },
    async list() {
      const names: string[] = [];
      let cursor: string | null = "";
      while (cursor !== null) {
        const from: R2ListOptions = cursor === "" ? {} : { cursor };
        const page = await callR2(bucket.list({ prefix: prefix, ...from }));
        names.push(...page.objects.map(({ key }) => key.slice(prefix.length)));
        cursor = page.truncated ? page.cursor : null;
      }
      return names;
    },
  };
}

function isRangeError(error: unknown): boolean {
  return String(error).includes(RANGE_ERROR_CODE);
}

/** Writes new tables to `next`. Older tables stay in `previous` until compactions have replaced them. */
export function migratingTables(previous: TableStorage, next: TableStorage): TableStorage {
  let unmigrated: ReadonlySet<string> | undefined;
  return {
    write: (table, bytes) => next.write(table, bytes),
    async read(...part) {
      const bytes = await previous.read(...part);
      return bytes.length > 0 ? bytes : await next.read(...part);
    },
    async remove(tables) {
      await previous.remove(tables);
      await next.remove(tables);
    },
    list: async () => [...(await previous.list()), ...(await next.list())],
    async unmigrated() {
      unmigrated ??= new Set(await previous.list());
      return unmigrated;
    },
  };
}
