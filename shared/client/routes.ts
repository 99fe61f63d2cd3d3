/**
 * @module
 * What the client must know of an operation to send it, and to send it again. `api.test.ts` lists the operations, and compares
 * them with the OpenAPI document. The patterns are short because every page that uses the client loads them.
 */
import type { Operations } from "./api.ts";

/** Method and path, as `/docs` shows them. */
export type Route = keyof Operations;

/** Writes that take an `Idempotency-Key`: a repeat with the same key counts once and gets the first answer. */
const KEYED =
  /^(PUT|DELETE) .*(store}|\w)\/(keys|items)\/{\w+}$|^POST .*\/(batch|scores|messages|settle|sessions|add|mset)$/;
const READING = /^GET |\/(mget|ranks|rank-among)$/;
/**
 * Writes whose repeat finds its own effect, by a lease or a receipt, or sets again what is set. `PUT` sets a state, as HTTP
 * defines it.
 */
const REPEATABLE =
  /^PUT |\/(invalidate|heartbeat|release|{resource}\/check|restore|cancel|n?ack|extend|tickets)$/;
/** Reads whose answer is no JSON: the value of a key, a text, a stream. */
const RAW = /^GET .*((store}|\w)\/keys\/{key}|\/docs|\/metrics|\/watch|\/subscribe)$/;

export const takesKey = (route: string): boolean => KEYED.test(route);
export const isRead = (route: string): boolean => READING.test(route);
export const isRaw = (route: string): boolean => RAW.test(route);
export const isStream = (route: string): boolean => route.endsWith("/subscribe");

/** Whether the operation may be sent again although it may have taken effect. */
export function isRepeatable(route: string, body: unknown): boolean {
  return (
    isRead(route) ||
    takesKey(route) ||
    REPEATABLE.test(route) ||
    // The lock service recognises a request by it.
    Object(body).requestId !== undefined
  );
}
