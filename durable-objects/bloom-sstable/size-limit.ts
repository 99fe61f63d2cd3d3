/**
 * @module
 * How close a store is to `store_full`. It has two limits, one for its tables and one for its database (see
 * `space-guard.ts`), and reports the one that it will reach first.
 */
import { warnOnce } from "../../shared/kernel/warnings.ts";
import type { SizeSettings } from "./size-settings.ts";

const WARNING_PERCENT = 80;
/** The warning is repeated whenever the store has grown by this much. */
const WARNING_STEP_PERCENT = 5;

export interface SpaceUsage {
  readonly sizeBytes: number;
  readonly limitBytes: number;
}

const percentUsed = ({ sizeBytes, limitBytes }: SpaceUsage) => (100 * sizeBytes) / limitBytes;

export function nearestLimit(
  database: SpaceUsage,
  tableBytes: number,
  settings: SizeSettings,
): SpaceUsage {
  const tables = { sizeBytes: tableBytes, limitBytes: settings.storeBytes };
  const isDatabaseNearer =
    percentUsed(database) >= Math.max(WARNING_PERCENT, percentUsed(tables)) ||
    (!settings.hasTablesInR2 && database.limitBytes < tables.limitBytes);
  return isDatabaseNearer ? database : tables;
}

export function warnIfNearlyFull(id: Pick<DurableObjectId, "name">, usage: SpaceUsage): void {
  const percent = Math.min(100, percentUsed(usage));
  if (percent < WARNING_PERCENT) return;
  const step = Math.floor(percent / WARNING_STEP_PERCENT) * WARNING_STEP_PERCENT;
  warnOnce(
    `The store ${id.name ?? id} has reached ${step}% of its limit of ${Math.round(usage.limitBytes / 1e6)} MB, at which writes throw store_full. Delete keys, or spread them over more stores. On the Workers Paid plan, a limit of 1000 MB rises by itself.`,
  );
}
