/** @module Decides which tenant a data folder, and therefore its API key, belongs to. */
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { MAIN_TENANT } from "../../shared/config/scopes-and-tenants.ts";

/** Stacks of commit 60eb3bcd and earlier used it, and wrote it down nowhere. */
const FORMER_TENANT = "local";

const DATA = ["redis", "postgres", "worker"];

/**
 * The tenant is written down with the first data, so that they are found for as long as they exist. The folder must exist,
 * and nothing of the stack may run.
 */
export function tenantOf(dataDir: string): string {
  const path = join(dataDir, "tenant");
  const isEmpty = !DATA.some((folder) => existsSync(join(dataDir, folder)));
  if (!isEmpty) return existsSync(path) ? readFileSync(path, "utf8").trim() : FORMER_TENANT;
  writeFileSync(path, `${MAIN_TENANT}\n`);
  return MAIN_TENANT;
}
