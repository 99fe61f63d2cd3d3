import { list } from "../../../../shared/redis/reply.ts";
import { decodeEntry } from "../../entry.ts";
import { dataKey, type ItemRef, loadKeys } from "../../redis/keys.ts";
import { GRANT_TTL_MS, type RealStores } from "./stepping-stores.ts";

/** Upper bound on the number of versions that a run creates. */
const VERSIONS_MAX = 100;

/**
 * Normalizes a result, so that equivalent results have the same text. Versions become their position in the run. Other
 * numbers are removed, because they differ between runs without affecting how a run continues.
 */
export function digestFrom(firstVersion: number): (result: unknown) => string {
  return (result) =>
    (JSON.stringify(result) ?? "").replace(/\d+/g, (digits) => {
      const place = Number(digits) - firstVersion;
      return place >= 0 && place < VERSIONS_MAX ? `v${place}` : "#";
    });
}

const STORED = `SELECT i.value, i.version, o.version AS pending,
  (SELECT array_agg(op ORDER BY op) FROM jsonb_object_keys(i.ops || i.rejections) op) AS ops
FROM edge_kv_items i LEFT JOIN edge_kv_items_outbox o USING (instance, tenant, id) WHERE i.instance = $1`;

/** An item's complete state in Postgres. */
export function storedRows({ postgres }: RealStores, { instance }: ItemRef) {
  return postgres.query(STORED, [instance]);
}

/**
 * An item's complete state in Redis. Grants are timestamps, which differ between runs. The newest grant is therefore
 * replaced by whether it is recent, and every other grant by whether a reader holds it (`held`, by token).
 */
export async function cachedKeys(
  { redis }: RealStores,
  item: ItemRef,
  held: ReadonlyMap<string, string>,
) {
  const [entry, stored, awaited, handoff] = list(await redis.command(["MGET", ...loadKeys(item)]));
  const [newest = "", ...grants] = typeof stored === "string" ? stored.split(" ") : [];
  const nowUs = Date.now() * 1_000;
  const isYoung = (grant: string) => Math.abs(nowUs - Number(grant)) < GRANT_TTL_MS * 500;
  return [
    entry,
    awaited,
    handoff,
    newest === "" ? null : isYoung(newest),
    grants.map((text, place) => {
      const token = grants[place - 1];
      return place % 2 === 0 || token === undefined ? text : held.get(token) === text;
    }),
  ];
}

/** `absent` if the item does not exist. */
export async function storedVersion({ postgres }: RealStores, item: ItemRef): Promise<string> {
  const select = "SELECT version FROM edge_kv_items WHERE instance = $1 AND deleted_at IS NULL";
  const [row] = await postgres.query(select, [item.instance]);
  return row?.["version"] ?? "absent";
}

/** `absent` if the item is cached as missing, and `none` if nothing is cached. */
export async function cachedVersion({ redis }: RealStores, item: ItemRef): Promise<string> {
  const text = await redis.command(["GET", dataKey(item)]);
  if (typeof text !== "string") return "none";
  return decodeEntry(text)?.version ?? "absent";
}
