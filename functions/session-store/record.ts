/**
 * @module
 * A session in Redis is one hash with a separate field for each value, so that writes to different values never
 * overwrite each other.
 *
 *     d:<field>        JSON text
 *     c:<sku>          quantity; `%`, `=` and spaces in the SKU are percent-encoded
 *     o:<sku>          the session version that added the item. Below 1 if it was added in an adopted session, and
 *                      missing if an earlier release added it
 *     m:token          hash of the current token
 *     p:<token hash>   `<valid until> <kid>`: an older token in its grace period, and the id of the secret that its
 *                      successor is derived from
 *     m:public m:user m:epoch                    public id, user id, and the user's epoch when the session was created
 *     m:created m:seen m:until m:absolute        creation, last use, idle expiry, absolute expiry
 *     m:idle                                     idle timeout in ms, if one was set for this session
 *     m:guest                                    1 for a visitor who has not signed in
 *     m:replaces                                 `<tenant> <user hash> <public id>` of the browser's previous session,
 *                                                until that has ended (`replaced.ts`)
 *     m:adopted                                  `cart <sku>=<quantity> ...` as it was adopted, for as long
 *     m:version                                  counts changes of fields and cart
 *     m:bytes m:fields m:skus                    size and number of the fields, number of cart items
 *
 * All times are milliseconds since 1970.
 */
import type { RedisReply } from "../../shared/redis/port.ts";
import { integer, list, MalformedReply, text } from "../../shared/redis/reply.ts";

/** When a session was created, and when it expires. */
export interface Lifetime {
  /** Identifies the session in lists and in `end`. It cannot be used to sign in. */
  readonly publicId: string;
  /** The time of the sign-in, in Unix milliseconds. */
  readonly createdAtMs: number;
  /** When the session expires unless it is used again. */
  readonly idleExpiresAtMs: number;
  /** When the session expires regardless of use. */
  readonly absoluteExpiresAtMs: number;
}

/** Returns how long the browser must retain the session's cookie. */
export function cookieLifetimeMs({
  createdAtMs,
  absoluteExpiresAtMs,
}: Pick<Lifetime, "createdAtMs" | "absoluteExpiresAtMs">): number {
  return absoluteExpiresAtMs - createdAtMs;
}

export interface Session extends Lifetime {
  /** The ID given at sign-in. */
  readonly userId: string;
  /** Set only for a visitor who has not signed in. */
  readonly isGuest?: true;
  /** Sorted by field. */
  readonly data: readonly (readonly [field: string, json: string])[];
  /** In the order in which the items were added. */
  readonly cart: readonly CartLine[];
  readonly version: string;
  /** Can lag by up to a tenth of the idle timeout, and at most by a day. */
  readonly lastSeenAtMs: number;
}

export type CartLine = readonly [sku: string, quantity: number];

/**
 * Returns the hash field that holds an item's quantity. The SKU is escaped, because stored results use spaces and `=`
 * as separators.
 */
export function cartItemField(sku: string): `c:${string}` {
  return `c:${sku.replace(/[% =]/g, encodeURIComponent)}`;
}

/** An item's SKU, quantity and version, as stored. Items without a version sort first. */
export type StoredLine = readonly (string | undefined)[];

/** Decodes the cart, in the order in which the items were added. */
export function decodeCart(lines: readonly StoredLine[]): CartLine[] {
  const getAddedVersion = ([, , version]: StoredLine) => Number(version ?? Number.MIN_SAFE_INTEGER);
  return lines
    .toSorted((a, b) => getAddedVersion(a) - getAddedVersion(b) || byName(a, b))
    .map(([sku, quantity]) => [decodeURIComponent(text(sku)), integer(quantity)]);
}

/**
 * Decodes a session's hash.
 *
 * @throws MalformedReply if a required field is missing
 */
export function decodeSession(flat: RedisReply | undefined): Session {
  const metadata = new Map<string, string>();
  const data: [string, string][] = [];
  const cart: [string, string][] = [];
  const addedVersionBySku = new Map<string, string>();
  for (const [name, value] of fieldPairs(flat)) {
    const unprefixedName = name.slice(2);
    if (name.startsWith("d:")) data.push([unprefixedName, value]);
    else if (name.startsWith("c:")) cart.push([unprefixedName, value]);
    else if (name.startsWith("o:")) addedVersionBySku.set(unprefixedName, value);
    else if (name.startsWith("m:")) metadata.set(unprefixedName, value);
  }
  const getMetadata = (name: string) => text(metadata.get(name));
  return {
    publicId: getMetadata("public"),
    userId: getMetadata("user"),
    ...(metadata.has("guest") ? { isGuest: true } : {}),
    data: data.sort(byName),
    cart: decodeCart(cart.map(([sku, quantity]) => [sku, quantity, addedVersionBySku.get(sku)])),
    version: getMetadata("version"),
    createdAtMs: integer(getMetadata("created")),
    lastSeenAtMs: integer(getMetadata("seen")),
    idleExpiresAtMs: integer(getMetadata("until")),
    absoluteExpiresAtMs: integer(getMetadata("absolute")),
  };
}

/** The pairs of a hash, which Redis returns as one flat list. */
export function fieldPairs(flat: RedisReply | undefined): [string, string][] {
  const texts = list(flat).map(text);
  if (texts.length % 2 === 1) throw new MalformedReply();
  return Array.from({ length: texts.length / 2 }, (_, i) => [
    texts[2 * i] ?? "",
    texts[2 * i + 1] ?? "",
  ]);
}

function byName([a = ""]: StoredLine, [b = ""]: StoredLine): number {
  return a < b ? -1 : 1;
}
