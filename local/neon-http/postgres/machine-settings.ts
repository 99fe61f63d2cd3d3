/**
 * @module
 * An external Postgres server has its machine's settings: time zone, locale, date style, timeouts. They would change
 * query results, and Neon's sessions do not have them, so each session starts with the Postgres defaults. Settings made
 * in SQL for the database or role still apply, as on Neon.
 */
import type { SqlResult } from "../database.ts";

/**
 * Selects the name and default value of each setting that the machine overrides. Error messages and text search are
 * reset to English, as in a database that `initdb` created without a locale.
 */
export const MACHINE_SETTINGS = `
  SELECT name, CASE name
    WHEN 'lc_messages' THEN 'C'
    WHEN 'default_text_search_config' THEN 'pg_catalog.english'
    ELSE coalesce(boot_val, '') END
  FROM pg_settings
  WHERE source IN ('configuration file', 'command line', 'environment variable')
    AND (category IN (
        'Client Connection Defaults / Statement Behavior',
        'Client Connection Defaults / Locale and Formatting')
      OR category LIKE 'Version and Platform Compatibility%')
    AND (context = 'user' OR (context = 'superuser' AND current_setting('is_superuser')::bool))`;

/** Keeps `options` from being empty, in which case `pg` would use the shell's PGOPTIONS. */
const BASE_OPTIONS = "-c application_name=neon-http";

/**
 * Builds the connection options that apply `rows` of `MACHINE_SETTINGS`, followed by the user's own `?options=`. If
 * `rows` is `null`, the session keeps the machine's settings.
 */
export function sessionOptions(
  connectionString: string,
  rows: SqlResult["rows"] | null,
): { readonly connectionString: string; readonly options: string } {
  const url = new URL(connectionString);
  const userOptions = url.searchParams.get("options");
  url.searchParams.delete("options");
  const settings = (rows ?? []).map(
    ([name, value]) => `-c ${name}=${(value ?? "").replace(/[\\\s]/g, "\\$&")}`,
  );
  return {
    connectionString: userOptions === null ? connectionString : url.href,
    options: [
      BASE_OPTIONS,
      ...settings,
      ...(userOptions === null || rows === null ? [] : [userOptions]),
    ].join(" "),
  };
}
