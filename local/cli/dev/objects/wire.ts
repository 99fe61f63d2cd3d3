/** @module Carries a Durable Object's arguments and results as JSON, including the values that RPC has and JSON lacks. */
import { fromBase64, toBase64 } from "../../../../shared/kernel/encoding/base64.ts";

type Tagged = readonly [type: string, content?: unknown];

/** Every array on the wire is a tagged value, so user data cannot be mistaken for one. */
export function encode(value: unknown): unknown {
  if (value === undefined) return ["undefined"];
  if (typeof value === "bigint") return ["bigint", String(value)];
  if (typeof value === "number" && !Number.isFinite(value)) return ["number", String(value)];
  if (typeof value !== "object" || value === null) return value;
  if (Array.isArray(value)) return ["array", value.map(encode)];
  if (value instanceof Uint8Array) return ["bytes", toBase64(value)];
  if (value instanceof ArrayBuffer) return ["buffer", toBase64(new Uint8Array(value))];
  if (value instanceof Map) return ["map", [...value].map(encode)];
  if (value instanceof Set) return ["set", [...value].map(encode)];
  return mapValues(value, encode);
}

export function decode(value: unknown): unknown {
  if (typeof value !== "object" || value === null) return value;
  if (!Array.isArray(value)) return mapValues(value, decode);
  const [type, content] = value as unknown as Tagged;
  if (type === "undefined") return undefined;
  if (type === "bigint") return BigInt(String(content));
  if (type === "number") return Number(content);
  if (type === "bytes") return fromBase64(String(content));
  if (type === "buffer") return fromBase64(String(content)).buffer;
  const items = (content as unknown[]).map(decode);
  if (type === "map") return new Map(items as [unknown, unknown][]);
  return type === "set" ? new Set(items) : items;
}

function mapValues(object: object, convert: (value: unknown) => unknown): object {
  return Object.fromEntries(Object.entries(object).map(([key, value]) => [key, convert(value)]));
}

/** Carries the relay's secret, which must not be in the URL: Wrangler stores traces of requests in the project. */
export const SECRET_HEADER = "Kv-Relay-Secret";

/** The Worker's files contain only this hash of the relay's secret, because a dev server may serve them. */
export async function hashSecret(secret: string): Promise<string> {
  return toBase64(
    new Uint8Array(await crypto.subtle.digest("SHA-256", new TextEncoder().encode(secret))),
  );
}

/** The environment variable that holds a `Relay`, as JSON. */
export const RELAY_VARIABLE = "EDGE_KV_PATTERNS_OBJECTS";

export interface Relay {
  /** Where to post an `ObjectCall`. */
  readonly url: string;
  readonly secret: string;
  /** The folder in which the dev server's platform proxy keeps its state. */
  readonly proxyState: string | undefined;
  readonly bindings: readonly string[];
  /** The consumer groups that a send must wake, and the declared number of partitions, by topic. */
  readonly groups: readonly (readonly [
    topic: string,
    groups: readonly string[],
    partitions: number | null,
  ])[];
}

export type ObjectCall = readonly [binding: string, name: string, method: string, args: unknown[]];
