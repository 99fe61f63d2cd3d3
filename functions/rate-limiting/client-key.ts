/**
 * @module
 * Builds the key under which a caller is counted: the API key, else the user, else the address that Cloudflare saw.
 *
 * `X-Forwarded-For` is not read by default, because any caller can set it. An app behind its own proxy can pass that
 * header as the address. The last entry then counts, which is the one that the proxy added. An IPv6 address counts by
 * its first 64 bits, because a subscriber owns the whole /64 (RFC 6177).
 */
import { shortHash } from "../../shared/kernel/encoding/short-hash.ts";
import { warnOnce } from "../../shared/kernel/warnings.ts";

export interface Client {
  /** The id of a verified key. With unverified keys each guess would have its own limit. */
  readonly apiKey?: string | undefined;
  /** The user ID from a verified session. */
  readonly user?: string | undefined;
  /** The value of `CF-Connecting-IP` or of a proxy's header, which may be a list or include a port. */
  readonly address?: string | undefined;
}

/** Clients without an API key, user or address share one limit. */
export function clientKey({ apiKey, user, address }: Client): string {
  if (apiKey !== undefined) return `key:${toStorableId(apiKey)}`;
  if (user !== undefined) return `user:${toStorableId(user)}`;
  return `ip:${address === undefined ? "-" : toStorableId(toNetwork(address))}`;
}

/** Warns, once per isolate, if nothing tells this caller apart from others. */
export function warnIfUnidentified({ apiKey, user, address }: Client): void {
  if (apiKey || user || address) return;
  warnOnce(
    "WebSocketPair" in globalThis
      ? "Callers without an address share one rate limit. Behind a service binding, forward CF-Connecting-IP, or set `address`, `user` or `apiKey`. To share a limit on purpose, use a constant `user`."
      : 'Callers without an address share one rate limit. Outside Workers, set `address`, `user` or `apiKey`. If every request passes through Cloudflare, use `address: (c) => c.req.header("CF-Connecting-IP")`.',
  );
}

/** The inverse of `clientKey`, in the form that `kv.limiter` takes: a user is a plain string. */
export function parseClientKey(key: string): string | { apiKey: string } | { address: string } {
  const id = key.slice(key.indexOf(":") + 1);
  if (isUserKey(key)) return id;
  return key.startsWith("key:") ? { apiKey: id } : { address: id };
}

/** Upstash allows 32 KB for a whole key. */
const ENCODED_LENGTH_MAX = 30_000;

const LONE_SURROGATE = /\p{Surrogate}/u;

/** Returns the id, or its hash if the id is too long for a Redis key or is not valid Unicode. */
export function toStorableId(id: string): string {
  const fits = !LONE_SURROGATE.test(id) && encodeURIComponent(id).length <= ENCODED_LENGTH_MAX;
  return fits ? id : `sha256-${shortHash(JSON.stringify(id))}`;
}

export function isUserKey(key: string): boolean {
  return key.startsWith("user:");
}

/**
 * The eight hextets of an IPv6 address that stands for an IPv4 caller: IPv4-mapped, IPv4-translated, NAT64's well-known
 * prefix, or IPv4-compatible, which excludes `::1`. Counted by their /64, all such callers would share one limit.
 */
const IPV4_IN_IPV6 =
  /^(?:0:0:0:0:0:ffff|0:0:0:0:ffff:0|64:ff9b:0:0:0:0|0:0:0:0:0:0(?!:0:))(?::[\da-f]{1,4}){2}$/;
const DOTTED_QUAD = /^\d{1,3}(?:\.\d{1,3}){3}$/;

/**
 * Returns the last address of a list. Strips the port that some proxies add, because it changes with each connection.
 */
export function lastAddress(text: string): string {
  const last = text.slice(text.lastIndexOf(",") + 1).trim();
  return /^(?:\[(?<v6>.+)\]|(?<v4>[\d.]+))(?::\d+)?$/.exec(last)?.slice(1).find(Boolean) ?? last;
}

/** Returns an IPv4 address in dotted form, and the /64 prefix of an IPv6 address. */
function toNetwork(text: string): string {
  const address = lastAddress(text);
  if (!address.includes(":")) return address;
  const [head = "", tail] = address.toLowerCase().split("::", 2);
  const left = parseHextets(head);
  const right = tail === undefined ? [] : parseHextets(tail);
  const zeros = Array.from({ length: Math.max(0, 8 - left.length - right.length) }, () => "0");
  const hextets = [...left, ...(tail === undefined ? [] : zeros), ...right];
  if (!IPV4_IN_IPV6.test(hextets.join(":"))) return `${hextets.slice(0, 4).join(":")}::/64`;
  const halves = hextets.slice(6).map((hextet) => Number.parseInt(hextet, 16));
  return halves.flatMap((half) => [half >> 8, half & 0xff]).join(".");
}

function parseHextets(text: string): string[] {
  if (text === "") return [];
  return text.split(":").flatMap((group) => {
    if (!DOTTED_QUAD.test(group)) return group.replace(/^0+(?=.)/, "");
    const [a = 0, b = 0, c = 0, d = 0] = group.split(".").map(Number);
    return [a * 256 + b, c * 256 + d].map((half) => half.toString(16));
  });
}
