import { listNames, type NamesPage } from "../../shared/protocols/quorum-consistency/list.ts";
import type { Quorum } from "../../shared/protocols/quorum-consistency/query-voters.ts";
import { type FoundValue, readMany } from "../../shared/protocols/quorum-consistency/read-many.ts";
import { stripTenant, tenantKey } from "../../shared/redis/keys.ts";

export interface ListKeysQuery {
  readonly tenant: string;
  readonly prefix: string;
  /** The last key of the previous page, or null for the first page. */
  readonly after: string | null;
  readonly limit: number;
  /** The page ends when its values total this many bytes. With 0, values are omitted. */
  readonly valueBytes: number;
}

export interface KeysPage {
  readonly items: readonly ({ readonly key: string } & FoundValue)[];
  /** The last key of the page, which may have been deleted; null when no keys are left. */
  readonly next: string | null;
}

/**
 * Lists one page of keys.
 * @throws NoAgreement if there is no quorum, or if the nodes do not agree on the first key, which would otherwise be
 * skipped
 */
export async function listKeys(
  quorum: Quorum,
  { tenant, prefix, after, limit, valueBytes }: ListKeysQuery,
): Promise<KeysPage> {
  const { names, next } = await listNames(quorum, {
    prefix: tenantKey(tenant, prefix),
    after: after === null ? "" : tenantKey(tenant, after),
    limit,
  });
  const page = await readPage(quorum, { names, next }, valueBytes);
  return { ...page, next: page.next === null ? null : stripTenant(page.next) };
}

/** Reads the listed keys, and ends the page before the first key whose value could not be read. */
async function readPage(
  quorum: Quorum,
  { names, next }: NamesPage,
  valueBytes: number,
): Promise<KeysPage> {
  const { values, failure } = await readMany(quorum, { names, valueBytes });
  const isMissing = (name: string) =>
    !values.has(name) || (valueBytes > 0 && values.get(name)?.valueBase64 === null);
  const end = names.findIndex(isMissing);
  const [first] = names;
  if (end === 0 && first !== undefined) {
    if (!values.has(first)) throw failure;
    // The nodes disagreed on the first key, so it was read last, after the other values had used up the byte limit.
    return await readPage(quorum, { names: [first], next: first }, valueBytes);
  }
  const items = (end < 0 ? names : names.slice(0, end)).flatMap((name) => {
    const value = values.get(name) ?? null;
    return value === null ? [] : [{ key: stripTenant(name), ...value }];
  });
  return { items, next: end < 0 ? next : (names[end - 1] ?? null) };
}
