-- The schema that 0.7.0 applies, without its comments.
DO $schema$
DECLARE
  is_visible boolean;
  original_path CONSTANT text := current_setting('search_path');
BEGIN
  PERFORM set_config('lock_timeout', '500ms', true);
  PERFORM pg_advisory_xact_lock(5205101901);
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
      USING HINT = 'Rename it: see "Names in Postgres" in docs/upgrades.md.';
  END IF;
  PERFORM set_config('search_path', relnamespace::regnamespace::text, true)
    FROM pg_class WHERE oid = to_regclass(CASE WHEN is_visible THEN 'items' ELSE 'edge_kv_items' END);
  EXECUTE replace($tables$
  DO $sequence$ BEGIN
    IF to_regclass('edge_kv_items_version') IS NULL THEN
      CREATE SEQUENCE edge_kv_items_version;
      IF to_regclass('edge_kv_items') IS NOT NULL THEN
        PERFORM setval('edge_kv_items_version',
            greatest(max(version) + 1, (extract(epoch FROM clock_timestamp()) * 1000000)::bigint), false)
          FROM edge_kv_items;
      END IF;
    END IF;
  END $sequence$;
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
  DO $column$ BEGIN
    IF NOT EXISTS (SELECT FROM pg_attribute WHERE attrelid = 'edge_kv_items'::regclass AND attname = 'rejections') THEN
      ALTER TABLE edge_kv_items ADD COLUMN IF NOT EXISTS rejections jsonb NOT NULL DEFAULT '{}';
      ALTER TABLE edge_kv_items ALTER COLUMN rejections SET STORAGE EXTERNAL;
    END IF;
  END $column$;
  CREATE OR REPLACE FUNCTION edge_kv_items_new_version() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $version$
  BEGIN
    NEW.version := nextval(format('%I.edge_kv_items_version', TG_TABLE_SCHEMA)::regclass);
    RETURN NEW;
  END
  $version$;
  CREATE OR REPLACE TRIGGER edge_kv_items_changed BEFORE UPDATE OF value ON edge_kv_items
    FOR EACH ROW WHEN (NEW.version = OLD.version) EXECUTE FUNCTION edge_kv_items_new_version();
  CREATE OR REPLACE TRIGGER edge_kv_items_inserted BEFORE INSERT ON edge_kv_items
    FOR EACH ROW WHEN (NEW.value IS NOT NULL) EXECUTE FUNCTION edge_kv_items_new_version();
  CREATE INDEX IF NOT EXISTS edge_kv_items_tombstones
    ON edge_kv_items (instance, updated_at) WHERE deleted_at IS NOT NULL;
  CREATE TABLE IF NOT EXISTS edge_kv_items_outbox (
    instance  text        NOT NULL,
    tenant    text        NOT NULL,
    id        text        NOT NULL,
    version   bigint      NOT NULL,
    queued_at timestamptz NOT NULL,
    PRIMARY KEY (instance, tenant, id)
  );
  CREATE INDEX IF NOT EXISTS edge_kv_items_outbox_age ON edge_kv_items_outbox (instance, queued_at);
  CREATE OR REPLACE FUNCTION edge_kv_items_write_v4(
    p_instance text, p_tenant text, p_id text, p_value json, p_op text, p_body text, p_nonce text,
    p_expires_at_ms bigint, p_only_if text, p_only_version text,
    OUT kind text, OUT at_version bigint, OUT created boolean, OUT replayed boolean, OUT now_ms bigint
  ) LANGUAGE plpgsql AS $write$
  DECLARE
    ops_max         CONSTANT int    := 64;
    rejections_max  CONSTANT int    := 256;
    known_max       CONSTANT int    := 128;
    repeats_kept_ms CONSTANT bigint := 60000;
    ahead_max_ms    CONSTANT bigint := 14000;
    item            record;
    known           jsonb;
    still_known     jsonb;
    unexpired_count int;
    is_present      boolean;
    is_rejected     boolean;
  BEGIN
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
    IF is_rejected THEN
      kind := 'refused';
      at_version := CASE WHEN is_present THEN item.version END;
    ELSIF p_value IS NULL THEN
      kind := 'deleted';
      at_version := CASE WHEN is_present THEN nextval('edge_kv_items_version') END;
    ELSE
      kind := 'written';
      at_version := nextval('edge_kv_items_version');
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
          rejections = CASE WHEN EXISTS (
            SELECT FROM jsonb_each(i.rejections) e WHERE (e.value ->> 'u')::bigint + repeats_kept_ms > now_ms
          ) THEN i.rejections ELSE '{}' END
      WHERE i.instance = p_instance AND i.tenant = p_tenant AND i.id = p_id;
    INSERT INTO edge_kv_items_outbox AS o (instance, tenant, id, version, queued_at)
      VALUES (p_instance, p_tenant, p_id, at_version, clock_timestamp())
      ON CONFLICT (instance, tenant, id) DO UPDATE SET version = EXCLUDED.version;
  END
  $write$;
  CREATE OR REPLACE FUNCTION edge_kv_items_write_v3(
    p_instance text, p_tenant text, p_id text, p_value json, p_op text, p_body text, p_nonce text,
    p_expires_at_ms bigint, p_only_if text, p_only_version text,
    OUT kind text, OUT at_version bigint, OUT created boolean, OUT replayed boolean, OUT now_ms bigint
  ) LANGUAGE sql AS 'SELECT * FROM edge_kv_items_write_v4($1, $2, $3, $4, $5, $6, $7, $8, $9, $10)';
  $tables$, 'edge_kv_', CASE WHEN is_visible THEN '' ELSE 'edge_kv_' END);
  IF is_visible IS NULL AND to_regproc('items_new_version') IS NULL THEN
    CREATE FUNCTION items_new_version() RETURNS void LANGUAGE sql AS '';
  END IF;
  IF is_visible IS NULL AND to_regproc('items_write_v2') IS NULL THEN
    CREATE FUNCTION items_write_v2(text, text, text, json, text, text, text, bigint, text, text) RETURNS void
      LANGUAGE sql AS '';
  END IF;
  PERFORM set_config('search_path', original_path, true);
END
$schema$;
