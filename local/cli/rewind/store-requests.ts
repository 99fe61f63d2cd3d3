/** @module The requests that `rewind` makes about one store, and the loop over many. Failures throw `ServiceFailed`. */
import { forEachConcurrently } from "../../../shared/kernel/for-each-concurrently.ts";
import { formatCount } from "../../../shared/kernel/format-count.ts";
import { progressLine } from "../../command-support/progress-line.ts";
import type { BackupOptions } from "../backup/backup-folder.ts";
import { STORE_CONCURRENCY, TENANT_CONCURRENCY } from "../backup/concurrently.ts";
import { listTenants } from "../backup/list-tenants.ts";
import { ServiceFailed } from "../backup/pattern-adapter.ts";
import { displayName, listStores } from "../backup/patterns/stores.ts";
import type { Bookmark, StoreName } from "./rewind-folder.ts";

/** Failures that would be the same for every store. */
const FATAL_CODES = ["cannot_rewind", "missing_scope", "unauthorized", "no_such_endpoint"];

export const label = ({ tenant, store }: StoreName): string => `${tenant}/${displayName(store)}`;

/** Returns the store that `--store` names, in each selected tenant, or else all their stores. */
export async function selectStores(backup: BackupOptions): Promise<StoreName[]> {
  const { clientOf, store, keyTenant = "" } = backup;
  if (store !== undefined)
    return [...new Set(backup.tenants ?? [keyTenant])].map((tenant) => ({ tenant, store }));
  const tenants = new Set(backup.tenants ?? (await listTenants(clientOf(), "bloom-sstable")));
  const stores: StoreName[] = [];
  await forEachConcurrently(tenants, TENANT_CONCURRENCY, async (tenant) => {
    const names = await listStores(clientOf(tenant));
    if (names.length === 0 && backup.tenants !== null)
      throw new Error(`The tenant ${tenant} has no stores. Check the spelling.`);
    for (const name of names) stores.push({ tenant, store: name });
  });
  if (stores.length === 0) throw new Error("This deployment has no stores.");
  return stores;
}

/**
 * Runs a step for each store, shows the progress, and stops early if the signal aborts. One store's failure does not hold
 * up the others, unless the service itself is in trouble.
 */
export async function forEachStore<Store extends StoreName>(
  { signal }: BackupOptions,
  stores: readonly Store[],
  step: {
    readonly name: string;
    run(store: Store): Promise<void>;
    onFailure(store: Store, error: ServiceFailed): void;
  },
): Promise<void> {
  const progress = progressLine(step.name);
  let done = 0;
  await forEachConcurrently(stores, STORE_CONCURRENCY, async (store) => {
    if (signal.aborted) return;
    await step.run(store).catch((error: unknown) => {
      if (!(error instanceof ServiceFailed) || FATAL_CODES.includes(error.code)) throw error;
      if (error.code === "no_answer") throw error;
      step.onFailure(store, error);
    });
    done += 1;
    if (stores.length > 1)
      progress.show(`${done.toLocaleString("en-US")} of ${formatCount(stores.length, "store")}`);
  }).finally(() => progress.end());
}

/** Returns the bookmark of the present state, which undoes the plan. */
export async function planRewind(
  { clientOf }: BackupOptions,
  { tenant, store }: StoreName,
  body: { readonly to: number | string | null; readonly dryRun: boolean },
): Promise<Bookmark & { readonly rewoundAt: number | null }> {
  const { data, error } = await clientOf(tenant).request(
    "POST /bloom-sstable/stores/{store}/rewinds",
    { path: { store }, body },
  );
  if (data === undefined) throw new ServiceFailed(error);
  const { undo: bookmark, version, plan, rewoundAt, erasedAt } = data;
  return { tenant, store, bookmark, version: version ?? "0", plan, rewoundAt, erasedAt };
}

export async function getPlanState({ clientOf }: BackupOptions, { tenant, store, plan }: Bookmark) {
  const { data, error } = await clientOf(tenant).request(
    "GET /bloom-sstable/stores/{store}/rewinds/{plan}",
    { path: { store, plan: plan ?? "" } },
  );
  if (data === undefined) throw new ServiceFailed(error);
  return data.state;
}

/** Counts the keys whose version is above `version`, and names the first few. */
export async function findLaterKeys(
  { clientOf, signal }: BackupOptions,
  { tenant, store }: StoreName,
  { version, examplesMax }: { readonly version: number; readonly examplesMax: number },
) {
  const later = { count: 0, examples: [] as string[] };
  for (let cursor: string | null = ""; cursor !== null && !signal.aborted;) {
    const page: { cursor: string } = { cursor };
    const { data, error } = await clientOf(tenant).request(
      "GET /bloom-sstable/stores/{store}/keys",
      { path: { store }, query: { ...page, limit: 1_000, values: "false" } },
    );
    if (data === undefined) throw new ServiceFailed(error);
    const keys = data.items.filter((item) => Number(item.version) > version).map(({ key }) => key);
    later.count += keys.length;
    later.examples.push(...keys.slice(0, examplesMax - later.examples.length));
    cursor = data.cursor;
  }
  return later;
}
