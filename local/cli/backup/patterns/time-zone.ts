/** @module Restores a board or quota whose time zone is an abbreviation, with which the service creates nothing. */
import { resolveAbbreviation } from "../../../../shared/kernel/time-zone.ts";
import type { ServiceResult } from "../pattern-adapter.ts";

/** Falls back to the IANA name of the zone that the backup's periods were counted in. */
export async function putInSameZone<Body extends { readonly timeZone?: string | undefined }>(
  body: Body,
  { isBackup }: { readonly isBackup: boolean | undefined },
  put: (body: Body) => Promise<ServiceResult>,
): Promise<ServiceResult> {
  const result = await put(body);
  const timeZone =
    isBackup && result.error?.code === "bad_body" && resolveAbbreviation(body.timeZone);
  return timeZone ? await put({ ...body, timeZone }) : result;
}
