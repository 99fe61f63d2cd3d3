-- The items table and its outbox. The outbox lists items whose old value may still be cached, because Redis has not
-- confirmed the invalidation.
--
-- This is a single statement, because Neon's HTTP API accepts one statement per request. It is idempotent, and safe to
-- apply concurrently. A function whose behavior changes gets a new version in its name, because two versions of the
-- Worker run side by side during a deploy.
--
-- Before format 5, the names had no `edge_kv_` prefix. Existing tables keep their names, because other programs write to
-- them. `auto-migrate.ts` detects which names are in use.
DO $schema$
DECLARE
  -- Whether the unprefixed `items` table is visible in the search path; null if there is no such table.
  is_visible boolean;
  original_path CONSTANT text := current_setting('search_path');
  name_prefix text;
  open_table regclass;
BEGIN
  -- Requests wait for this statement, so fail fast if another transaction has locked the tables. It is retried later.
  PERFORM set_config('lock_timeout', '500ms', true);
  PERFORM pg_advisory_xact_lock(5205101901);

  -- A table named `items` may belong to another application. Ours has all these columns, and an outbox next to it.
  SELECT pg_table_is_visible(c.oid) INTO is_visible
    FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
    WHERE to_regclass('edge_kv_items') IS NULL
      AND c.relname = 'items' AND n.nspname = ANY (current_schemas(false))
      AND to_regclass(format('%I.items_outbox', n.nspname)) IS NOT NULL
      AND '{instance,tenant,id,value,version,ops,deleted_at,updated_at}' <@ ARRAY(
        SELECT a.attname::text FROM pg_attribute a WHERE a.attrelid = c.oid AND NOT a.attisdropped)
    ORDER BY 1 DESC;
  IF NOT is_visible THEN
    RAISE EXCEPTION 'The table items of edge-kv-patterns is hidden by another table items, in a schema that comes first'
      USING HINT = 'Rename it: see "Names in Postgres" in CHANGELOG.md.';
  END IF;

  name_prefix := CASE WHEN is_visible THEN '' ELSE 'edge_kv_' END;

  -- Work in the schema of an existing table. Otherwise, an empty table in an earlier schema of the path would hide it.
  PERFORM set_config('search_path', relnamespace::regnamespace::text, true)
    FROM pg_class WHERE oid = to_regclass(name_prefix || 'items');

  EXECUTE replace($tables$
  CREATE SEQUENCE IF NOT EXISTS edge_kv_items_version;

  -- value       the JSON text exactly as it was sent (json, because jsonb rewrites numbers and rejects \u0000);
  --             null for a tombstone, which records the writes to an item that does not exist
  -- version     above the item's previous version, and at least the clock in microseconds, so that it never repeats even if
  --             a schema-diffing tool restarts the sequence; 0 if the item never had a value
  -- ops         recent writes, by operation ID: {"u": latest expiry of its copies, in ms; "b": hash of the body, or ""
  --             for a write without an idempotency key; "n": nonce of the request that got the first result;
  --             "k": kind of that result; "v": its version; "c": whether it created the item}
  -- deleted_at  null while there is a value
  CREATE TABLE IF NOT EXISTS edge_kv_items (
    instance   text        NOT NULL,
    tenant     text        NOT NULL,
    id         text        NOT NULL,
    value      json,
    version    bigint      NOT NULL,
    ops        jsonb       NOT NULL DEFAULT '{}',
    deleted_at timestamptz,
    updated_at timestamptz NOT NULL,
    PRIMARY KEY (instance, tenant, id),
    CHECK ((value IS NULL) = (deleted_at IS NOT NULL))
  );

  -- Recent writes whose condition did not hold, in the format of `ops`. They have their own column and limit, so
  -- that they never evict an applied write. ALTER TABLE blocks reads even with IF NOT EXISTS, so check first.
  DO $column$ BEGIN
    IF NOT EXISTS (SELECT FROM pg_attribute WHERE attrelid = 'edge_kv_items'::regclass AND attname = 'rejections') THEN
      ALTER TABLE edge_kv_items ADD COLUMN IF NOT EXISTS rejections jsonb NOT NULL DEFAULT '{}';
      -- Compressing a full list would double the work that each rejection does while the row is locked.
      ALTER TABLE edge_kv_items ALTER COLUMN rejections SET STORAGE EXTERNAL;
    END IF;
  END $column$;

  -- Assigns a new version when another program writes a value, so that a version always identifies one value. This
  -- service sets value and version together. The other program may have a different search_path, or lack the privilege
  -- to use the sequence.
  CREATE OR REPLACE FUNCTION edge_kv_items_new_version() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $version$
  BEGIN
    NEW.version := greatest(nextval(format('%I.edge_kv_items_version', TG_TABLE_SCHEMA)::regclass),
      OLD.version + 1, (extract(epoch FROM clock_timestamp()) * 1000000)::bigint);
    RETURN NEW;
  END
  $version$;

  CREATE OR REPLACE TRIGGER edge_kv_items_changed BEFORE UPDATE OF value ON edge_kv_items
    FOR EACH ROW WHEN (NEW.version = OLD.version) EXECUTE FUNCTION edge_kv_items_new_version();

  CREATE OR REPLACE TRIGGER edge_kv_items_inserted BEFORE INSERT ON edge_kv_items
    FOR EACH ROW WHEN (NEW.value IS NOT NULL) EXECUTE FUNCTION edge_kv_items_new_version();

  CREATE INDEX IF NOT EXISTS edge_kv_items_tombstones
    ON edge_kv_items (instance, updated_at) WHERE deleted_at IS NOT NULL;

  -- An item stays in the outbox from the commit of a write until Redis confirms that no older value is cached.
  CREATE TABLE IF NOT EXISTS edge_kv_items_outbox (
    instance  text        NOT NULL,
    tenant    text        NOT NULL,
    id        text        NOT NULL,
    version   bigint      NOT NULL,
    queued_at timestamptz NOT NULL,
    PRIMARY KEY (instance, tenant, id)
  );

  CREATE INDEX IF NOT EXISTS edge_kv_items_outbox_age ON edge_kv_items_outbox (instance, queued_at);

  -- Writes an item, or deletes it if the value is null. The write is applied once per operation ID, and only before its
  -- expiry and if its condition holds. Retries and late copies are safe: a recorded operation returns its first result
  -- and changes nothing.
  --
  -- p_op             the operation ID. The item records it with its result until the latest expiry of its copies. A
  --                  write with an idempotency key is retained a minute longer, because its caller may retry it,
  --                  unless 128 later ones need the space. Applied and rejected writes are counted separately
  -- p_body           hash of the body, or '' for a write without an idempotency key
  -- p_nonce          identifies the request: a copy of the same request is not a replay
  -- p_expires_at_ms  the write is rejected from this time on, by this server's clock, checked after the row is locked
  -- p_only_if        the condition: 'any' | 'exists' | 'absent' | 'version', which uses p_only_version
  --
  -- kind           'written' | 'deleted' | 'refused' (the condition does not hold) | 'mismatch' (the operation ID was
  --                used with another body) | 'expired' (also if the expiry is further ahead than clock skew allows)
  -- at_version     the version of the write; for 'refused', the item's version; null if there is no item
  -- replayed       whether this is the stored result of an earlier request
  -- Raises KV001 instead of recording a 65th unexpired applied write, or a 257th unexpired rejection. In that case,
  -- nothing was applied or recorded.
  --
  -- A connection keeps this function's plans, so one that was made for a small table would still scan it after it has
  -- grown. Triggers inherit both settings. Before Postgres 18, a scan that they cannot avoid would look expensive enough
  -- to be compiled on every write.
  CREATE OR REPLACE FUNCTION edge_kv_items_write_v5(
    p_instance text, p_tenant text, p_id text, p_value json, p_op text, p_body text, p_nonce text,
    p_expires_at_ms bigint, p_only_if text, p_only_version text,
    OUT kind text, OUT at_version bigint, OUT created boolean, OUT replayed boolean, OUT now_ms bigint
  ) LANGUAGE plpgsql SET enable_seqscan = off SET jit = off AS $write$
  DECLARE
    ops_max         CONSTANT int    := 64;
    rejections_max  CONSTANT int    := 256;
    known_max       CONSTANT int    := 128;
    repeats_kept_ms CONSTANT bigint := 60000;
    -- The longest deadline (10 s), and the time by which two clocks may differ (4 s).
    ahead_max_ms    CONSTANT bigint := 14000;
    item            record;
    known           jsonb;
    still_known     jsonb;
    unexpired_count int;
    is_present      boolean;
    is_rejected     boolean;
    version_min     bigint;
  BEGIN
    -- An item that does not exist gets a tombstone, so that there is a row to lock. Another request may
    -- delete it between the two statements, if it is old.
    FOR round IN 1..3 LOOP
      SELECT i.version, i.deleted_at, i.ops, i.rejections INTO item FROM edge_kv_items i
        WHERE i.instance = p_instance AND i.tenant = p_tenant AND i.id = p_id FOR UPDATE;
      EXIT WHEN item.version IS NOT NULL;
      INSERT INTO edge_kv_items (instance, tenant, id, version, deleted_at, updated_at)
        VALUES (p_instance, p_tenant, p_id, 0, clock_timestamp(), clock_timestamp())
        ON CONFLICT DO NOTHING;
    END LOOP;
    IF item.version IS NULL THEN
      RAISE EXCEPTION 'the item kept changing' USING ERRCODE = '40001';
    END IF;

    now_ms := floor(extract(epoch FROM clock_timestamp()) * 1000);
    created := false;
    replayed := false;
    is_present := item.deleted_at IS NULL;
    IF p_expires_at_ms <= now_ms OR p_expires_at_ms > now_ms + ahead_max_ms THEN
      kind := 'expired';
      RETURN;
    END IF;

    SELECT r INTO known FROM unnest(ARRAY[item.ops -> p_op, item.rejections -> p_op]) r
      WHERE (r ->> 'u')::bigint + CASE r ->> 'b' WHEN '' THEN 0 ELSE repeats_kept_ms END > now_ms;
    IF FOUND THEN
      -- This copy, too, must be remembered for as long as it could arrive again.
      IF p_expires_at_ms > (known ->> 'u')::bigint THEN
        UPDATE edge_kv_items i
          SET ops = CASE WHEN i.ops -> p_op = known
                THEN jsonb_set(i.ops, ARRAY[p_op, 'u'], to_jsonb(p_expires_at_ms)) ELSE i.ops END,
              rejections = CASE WHEN i.rejections -> p_op = known
                THEN jsonb_set(i.rejections, ARRAY[p_op, 'u'], to_jsonb(p_expires_at_ms)) ELSE i.rejections END,
              updated_at = clock_timestamp()
          WHERE i.instance = p_instance AND i.tenant = p_tenant AND i.id = p_id;
      END IF;
      IF known ->> 'b' <> p_body THEN
        kind := 'mismatch';
        RETURN;
      END IF;
      kind := known ->> 'k';
      at_version := (known ->> 'v')::bigint;
      created := (known ->> 'c')::boolean;
      replayed := known ->> 'n' IS DISTINCT FROM p_nonce;
      RETURN;
    END IF;

    is_rejected := (p_only_if = 'exists' AND NOT is_present)
      OR (p_only_if = 'absent' AND is_present)
      OR (p_only_if = 'version' AND NOT (is_present AND item.version::text = p_only_version));

    -- Trims the list that this write joins. Unexpired records always stay, and the oldest of the others go first.
    -- Before format 14, `ops` also held rejections. Those do not count against applied writes.
    still_known := CASE WHEN is_rejected THEN item.rejections ELSE item.ops END;
    SELECT still_known - coalesce(array_agg(o.key) FILTER (
          WHERE o.until_ms + CASE WHEN o.has_key AND o.place < known_max THEN repeats_kept_ms ELSE 0 END <= now_ms
        ), '{}'),
        count(*) FILTER (WHERE o.until_ms > now_ms AND o.was_rejected = is_rejected)
      INTO still_known, unexpired_count
      FROM (
        SELECT r.*, row_number() OVER (
            PARTITION BY r.was_rejected, r.has_key OR r.until_ms > now_ms ORDER BY r.until_ms DESC) AS place
          FROM (
            SELECT e.key, (e.value ->> 'u')::bigint AS until_ms, e.value ->> 'b' <> '' AS has_key,
                e.value ->> 'k' = 'refused' AS was_rejected
              FROM jsonb_each(still_known) e
          ) r
      ) o;
    IF unexpired_count >= (CASE WHEN is_rejected THEN rejections_max ELSE ops_max END) THEN
      RAISE EXCEPTION 'too many writes of one item' USING ERRCODE = 'KV001';
    END IF;

    version_min := greatest(item.version + 1, (extract(epoch FROM clock_timestamp()) * 1000000)::bigint);
    IF is_rejected THEN
      kind := 'refused';
      at_version := CASE WHEN is_present THEN item.version END;
    ELSIF p_value IS NULL THEN
      kind := 'deleted';
      at_version := CASE WHEN is_present THEN greatest(nextval('edge_kv_items_version'), version_min) END;
    ELSE
      kind := 'written';
      at_version := greatest(nextval('edge_kv_items_version'), version_min);
      created := NOT is_present;
    END IF;

    still_known := still_known || jsonb_build_object(p_op, jsonb_build_object(
      'u', p_expires_at_ms, 'b', p_body, 'n', p_nonce, 'k', kind, 'v', at_version, 'c', created));
    IF is_rejected THEN
      UPDATE edge_kv_items i SET rejections = still_known, updated_at = clock_timestamp()
        WHERE i.instance = p_instance AND i.tenant = p_tenant AND i.id = p_id;
      RETURN;
    ELSIF at_version IS NULL THEN
      UPDATE edge_kv_items i SET ops = still_known, updated_at = clock_timestamp()
        WHERE i.instance = p_instance AND i.tenant = p_tenant AND i.id = p_id;
      RETURN;
    END IF;

    UPDATE edge_kv_items i
      SET value = p_value, version = at_version, ops = still_known, updated_at = clock_timestamp(),
          deleted_at = CASE WHEN p_value IS NULL THEN clock_timestamp() END,
          -- Frees the space of a race that is long over.
          rejections = CASE WHEN EXISTS (
            SELECT FROM jsonb_each(i.rejections) e WHERE (e.value ->> 'u')::bigint + repeats_kept_ms > now_ms
          ) THEN i.rejections ELSE '{}' END
      WHERE i.instance = p_instance AND i.tenant = p_tenant AND i.id = p_id;
    INSERT INTO edge_kv_items_outbox AS o (instance, tenant, id, version, queued_at)
      VALUES (p_instance, p_tenant, p_id, at_version, clock_timestamp())
      ON CONFLICT (instance, tenant, id) DO UPDATE SET version = EXCLUDED.version;
  END
  $write$;

  -- Writes many items with distinct ids, each as edge_kv_items_write_v5 would. Returns a row for each. If its write
  -- raised an error that concerns this item alone, the row has only `error_code`, and the other writes are unaffected.
  CREATE OR REPLACE FUNCTION edge_kv_items_write_many_v2(
    p_instance text, p_tenant text, p_ids text[], p_values json[], p_op text, p_body text, p_nonce text,
    p_expires_at_ms bigint, p_if_absent boolean
  ) RETURNS TABLE (
    item_id text, kind text, at_version bigint, created boolean, replayed boolean, now_ms bigint, error_code text
  ) LANGUAGE plpgsql SET enable_seqscan = off SET jit = off SET lock_timeout = '1s' AS $write_many$
  DECLARE
    ahead_max_ms CONSTANT bigint := 14000;
    version_min  CONSTANT bigint := extract(epoch FROM clock_timestamp()) * 1000000;
    new_ids      text[];
    new_rows     tid[];
    item         record;
  BEGIN
    -- An item without a row has no earlier writes to check, so all of these are inserted at once. Rows are locked in
    -- the order of their ids, so that two calls do not deadlock.
    BEGIN
      WITH inserted AS (
        INSERT INTO edge_kv_items (instance, tenant, id, value, version, updated_at)
          SELECT p_instance, p_tenant, w.id, w.value, greatest(nextval('edge_kv_items_version'), version_min),
              clock_timestamp()
            FROM unnest(p_ids, p_values) w (id, value) ORDER BY w.id
          ON CONFLICT DO NOTHING RETURNING ctid, id, version
      ), queued AS (
        INSERT INTO edge_kv_items_outbox (instance, tenant, id, version, queued_at)
          SELECT p_instance, p_tenant, id, version, clock_timestamp() FROM inserted
          ON CONFLICT (instance, tenant, id) DO UPDATE SET version = EXCLUDED.version
      )
      SELECT coalesce(array_agg(id), '{}'), coalesce(array_agg(ctid), '{}') INTO new_ids, new_rows FROM inserted;
      now_ms := floor(extract(epoch FROM clock_timestamp()) * 1000);
      IF p_expires_at_ms <= now_ms OR p_expires_at_ms > now_ms + ahead_max_ms THEN
        RAISE EXCEPTION 'the write has expired';
      END IF;
      IF (SELECT count(*) FROM edge_kv_items WHERE ctid = ANY (new_rows)) <> cardinality(new_rows) THEN
        RAISE EXCEPTION 'a trigger of the user has updated a new row, which changes its address';
      END IF;
      -- A trigger replaces the inserted versions, so they are known only now. The rows are found by their addresses,
      -- because up to Postgres 16, a list of ids can become a filter on all rows of the tenant.
      RETURN QUERY UPDATE edge_kv_items i
        SET ops = jsonb_build_object(p_op, jsonb_build_object(
          'u', p_expires_at_ms, 'b', p_body, 'n', p_nonce, 'k', 'written', 'v', i.version, 'c', true))
        WHERE i.ctid = ANY (new_rows) AND i.id = ANY (new_ids)
        RETURNING i.id, 'written'::text, i.version, true, false, now_ms, NULL::text;
    EXCEPTION WHEN OTHERS THEN
      -- The inserts are undone, and the loop finds out which item the error belongs to.
      new_ids := '{}';
    END;

    FOR item IN SELECT * FROM unnest(p_ids, p_values) w (id, value) WHERE w.id <> ALL (new_ids) ORDER BY w.id LOOP
      BEGIN
        RETURN QUERY SELECT item.id, w.*, NULL::text FROM edge_kv_items_write_v5(p_instance, p_tenant, item.id,
          item.value, p_op, p_body, p_nonce, p_expires_at_ms, CASE WHEN p_if_absent THEN 'absent' ELSE 'any' END, NULL) w;
      EXCEPTION WHEN SQLSTATE 'KV001' OR lock_not_available OR transaction_rollback OR data_exception
          OR integrity_constraint_violation OR raise_exception THEN
        RETURN QUERY SELECT item.id, NULL::text, NULL::bigint, false, false, now_ms, SQLSTATE;
        -- Other writers wait for the rows that this call has locked, so it does not wait a second time.
        IF SQLSTATE = '55P03' THEN
          PERFORM set_config('lock_timeout', '1ms', true);
        END IF;
      END;
    END LOOP;

    -- Each write has checked the expiry, but none is committed until the last item has got its lock.
    IF p_expires_at_ms * 1000 BETWEEN version_min AND extract(epoch FROM clock_timestamp()) * 1000000 THEN
      RAISE EXCEPTION 'the writes expired before they could be committed' USING ERRCODE = '40001';
    END IF;
  END
  $write_many$;

  -- Tables from before formats 22 and 14 come with these functions, which must not outlive the migration. The first would
  -- store a version below the item's last one, and the second ignores `rejections`.
  DROP FUNCTION IF EXISTS edge_kv_items_write_v4, edge_kv_items_write_v3;
  $tables$, 'edge_kv_', name_prefix);

  -- Neon's Data API can grant its two roles every table. The policy compares names, because those roles may not exist
  -- yet. A table with policies or row-level security is left alone: another policy would widen access to it, and
  -- enabling the app's own could lock its roles out.
  FOR open_table IN
    SELECT c.oid FROM pg_class c
      WHERE c.oid IN (to_regclass(name_prefix || 'items'), to_regclass(name_prefix || 'items_outbox'))
        AND NOT c.relrowsecurity AND NOT EXISTS (SELECT FROM pg_policy WHERE polrelid = c.oid)
      ORDER BY c.relname
  LOOP
    EXECUTE format(
      $$CREATE POLICY edge_kv_no_data_api ON %s USING (current_user NOT IN ('authenticated', 'anonymous'))$$, open_table);
    EXECUTE format('ALTER TABLE %s ENABLE ROW LEVEL SECURITY', open_table);
  END LOOP;

  PERFORM set_config('search_path', original_path, true);
END
$schema$;
