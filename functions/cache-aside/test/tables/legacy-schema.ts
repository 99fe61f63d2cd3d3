import { replaceOrThrow } from "../../../../shared/testing/program-edits.ts";
import schema from "./schema-0.6.0.sql";

/** The schema that versions before format 5 applied: the same tables, with unprefixed names. */
export const EARLIER_SCHEMA = `DO $schema$ BEGIN
  ${replaceOrThrow(schema.split("$tables$")[1] ?? "", /edge_kv_/g, "")}
END $schema$`;

/** Simulates a role that may not alter tables. */
export const REFUSE_CHANGES = `DO $do$ BEGIN
  CREATE OR REPLACE FUNCTION refuse_changes() RETURNS event_trigger LANGUAGE plpgsql AS
    $refuse$ BEGIN RAISE EXCEPTION 'no right' USING ERRCODE = '42501'; END $refuse$;
  CREATE EVENT TRIGGER refuse_changes ON ddl_command_start EXECUTE FUNCTION refuse_changes();
END $do$`;
export const ALLOW_CHANGES = "DROP EVENT TRIGGER IF EXISTS refuse_changes";
