/** @module Decides which tenant a data folder, and therefore its API key, belongs to. */
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { MAIN_TENANT } from "../../shared/config/scopes-and-tenants.ts";

/** The tenant of stacks from commit 60eb3bcd and earlier, which did not record it. */
const FORMER_TENANT = "local";

const DATA = ["redis", "postgres", "worker"];

/**
 * Returns the folder's tenant. It is recorded before the first data is written, so that the data stays reachable for as
 * long as it exists. The folder must exist, and the stack must not be running.
 */
export function resolveTenant(dataDir: string): string {
  const path = join(dataDir, "tenant");
  const isEmpty = !DATA.some((folder) => existsSync(join(dataDir, folder)));
  if (!isEmpty) return existsSync(path) ? readFileSync(path, "utf8").trim() : FORMER_TENANT;
  writeFileSync(path, `${MAIN_TENANT}\n`);
  return MAIN_TENANT;
}
