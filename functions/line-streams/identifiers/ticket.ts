/**
 * @module
 * A ticket lets a browser open one subscription without an API key.
 *
 *     2.<group revision>.<issued at, ms>.<kid>.<expires at, ms>.<consumer>.<mac>.<tenant>
 *     1.<kid>.<expires at, ms>.<consumer>.<mac>.<tenant>
 *
 * The first number is the format version. Version 1 is still used when the group does not exist yet. The consumer is
 * encoded as base64url. The MAC is HMAC-SHA-256 with the secret named `kid`. It covers all other fields, plus the
 * instance, topic and group, which the ticket does not contain. A ticket can therefore be verified without a store, and
 * is valid for no other subscription.
 */
import type { SessionSecret } from "../../../shared/config/session-settings.ts";
import { findSecret, isTimingSafeEqual, mac } from "../../../shared/config/signatures.ts";
import { fromBase64Url, toBase64Url } from "../../../shared/kernel/encoding/base64.ts";
import type { Group } from "../../../shared/protocols/line-streams/group-config.ts";
import type { GroupName } from "../context.ts";

export interface Ticket {
  readonly tenant: string;
  readonly consumer: string;
  readonly expiresAtMs: number;
  /** The group revision that the ticket was issued for, and when. Null if it is valid for any group with that name. */
  readonly issued: { readonly revision: string; readonly atMs: number } | null;
}

/** The values that a ticket's MAC covers in addition to its own fields. */
export interface TicketScope extends GroupName {
  readonly instance: string;
}

const TICKET =
  /^(1|2\.([A-Za-z0-9_-]{1,64})\.(\d{1,15}))\.([A-Za-z][A-Za-z0-9_-]{0,31})\.(\d{1,15})\.([A-Za-z0-9_-]{1,342})\.([A-Za-z0-9_-]{43})\.([A-Za-z0-9._~:@-]{1,128})$/;

export function signTicket(
  { tenant, consumer, expiresAtMs, issued }: Ticket,
  scope: TicketScope,
  { kid, secret }: SessionSecret,
): string {
  const encodedConsumer = toBase64Url(new TextEncoder().encode(consumer));
  const version = issued === null ? "1" : `2.${issued.revision}.${issued.atMs}`;
  const head = [version, kid, expiresAtMs, encodedConsumer].join(".");
  return `${head}.${computeMac(head, tenant, scope, secret)}.${tenant}`;
}

/** Returns null unless the text was signed with one of the secrets for this scope. Does not check expiry. */
export function verifyTicket(
  text: string,
  scope: TicketScope,
  secrets: readonly SessionSecret[],
): Ticket | null {
  const [
    ,
    version,
    revision,
    issuedAt,
    kid = "",
    expiresAt,
    encodedConsumer = "",
    signature = "",
    tenant = "",
  ] = TICKET.exec(text) ?? [];
  const secret = findSecret(secrets, kid);
  if (secret === null) return null;
  const head = [version, kid, expiresAt, encodedConsumer].join(".");
  const bytes = fromBase64Url(encodedConsumer);
  if (bytes === null || !isTimingSafeEqual(computeMac(head, tenant, scope, secret), signature))
    return null;
  const consumer = new TextDecoder().decode(bytes);
  const issued = revision === undefined ? null : { revision, atMs: Number(issuedAt) };
  return { tenant, consumer, expiresAtMs: Number(expiresAt), issued };
}

/** Returns false if the ticket was issued for an earlier group with the same name. */
export function isTicketFor(
  { revision, createdAtMs }: Pick<Group, "revision" | "createdAtMs">,
  { issued }: Pick<Ticket, "issued">,
): boolean {
  // A ticket issued after the group was created is accepted, because its issuer may still have had the earlier group
  // cached.
  return issued === null || issued.revision === revision || issued.atMs > createdAtMs;
}

function computeMac(head: string, tenant: string, scope: TicketScope, secret: string): string {
  const { instance, topic, group } = scope;
  return mac(secret, ["line-streams-ticket", instance, tenant, topic, group, head].join("\n"));
}
