/**
 * @module
 * Decides in which database a deploy creates the tables: the one in the secrets file or, with `--apply-schema`, the one
 * in the environment. The latter requires the flag because it may belong to another project.
 */

export type SchemaTarget =
  | { readonly kind: "database"; readonly url: string }
  /** The environment names a database, but `--apply-schema` was not given. */
  | { readonly kind: "unasked"; readonly url: string }
  /** `--apply-schema` was given, but no database is known. */
  | { readonly kind: "unknown" }
  | { readonly kind: "none" };

/**
 * `fromFile` is the DATABASE_URL in the secrets file. `known` is the DATABASE_URL from any source, including the shell.
 */
export function schemaTarget({
  fromFile,
  known,
  isAsked,
}: {
  readonly fromFile: string | undefined;
  readonly known: string | undefined;
  readonly isAsked: boolean;
}): SchemaTarget {
  // An empty value means that the deployment has no Postgres.
  if (known?.trim() === "") return { kind: isAsked ? "unknown" : "none" };
  if (fromFile !== undefined) return { kind: "database", url: fromFile };
  if (known === undefined) return { kind: isAsked ? "unknown" : "none" };
  return { kind: isAsked ? "database" : "unasked", url: known };
}

/** Host and name of the database, without user and password: safe to print. */
export function databaseName(url: string): string {
  const { host, pathname } = new URL(url);
  return `${host}${pathname}`;
}
