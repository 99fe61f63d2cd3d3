/**
 * @module
 * The operations, and which of them do not respond with JSON. `../api.test.ts` compares that list with the OpenAPI document.
 */
import type { Operations } from "../api.ts";

/** Method and path, as `/docs` shows them. */
export type Route = keyof Operations;

const EVENT_STREAM: Route = "GET /line-streams/topics/{topic}/groups/{group}/subscribe";

/** Reads whose response is not JSON: a stored value, a page or a stream. */
const RAW_READS: ReadonlySet<string> = new Set<Route>([
  "GET /docs",
  "GET /metrics",
  "GET /bloom-sstable/stores/{store}/keys/{key}",
  "GET /coordinator-ring/keys/{key}",
  "GET /coordinator-ring/keys/{key}/watch",
  "GET /quorum-consistency/keys/{key}",
  "GET /quorum-consistency/keys/{key}/watch",
  "GET /sharding-replica/keys/{key}",
  "GET /sharding-replica/keys/{key}/watch",
  EVENT_STREAM,
]);

export const isRaw = (route: string): boolean => RAW_READS.has(route);
export const isStream = (route: string): boolean => route === EVENT_STREAM;
