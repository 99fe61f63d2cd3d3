/**
 * @module
 * An external Postgres server has its machine's settings: time zone, locale, date style, timeouts. They would change
 * query results, and Neon's sessions do not have them, so each session starts with the Postgres defaults. Settings made
 * in SQL for the database or role still apply, as on Neon.
 */
import type { SqlResult } from "../database.ts";

/**
 * Rows of name and value, for everything that this machine has set. Errors are in English, and texts are searched in
 * English, as in a database that `initdb` has made without a language.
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

/** Never empty, because `pg` would then take PGOPTIONS of the shell. */
const ALWAYS = "-c application_name=neon-http";

/**
 * The part of a connection that sets `rows` of `MACHINE_SETTINGS`, and after them what the user asks for with `?options=`.
 * Without rows (`null`) the session is as the machine makes it.
 */
export function sessionOptions(
  connectionString: string,
  rows: SqlResult["rows"] | null,
): { readonly connectionString: string; readonly options: string } {
  const url = new URL(connectionString);
  const asked = url.searchParams.get("options");
  url.searchParams.delete("options");
  const settings = (rows ?? []).map(
    ([name, value]) => `-c ${name}=${(value ?? "").replace(/[\\\s]/g, "\\$&")}`,
  );
  return {
    connectionString: asked === null ? connectionString : url.href,
    options: [ALWAYS, ...settings, ...(asked === null || rows === null ? [] : [asked])].join(" "),
  };
}
