/**
 * @module
 * A ticket: with it a browser opens one subscription, and needs no API key.
 *
 *     2.<revision of the group>.<when it was issued, in ms>.<kid>.<when it ends, in ms>.<consumer>.<mac>.<tenant>
 *     1.<kid>.<when it ends, in ms>.<consumer>.<mac>.<tenant>
 *
 * The first number is the version of the format. The first version is still written when there is no group yet. The
 * consumer is written as base64url. The MAC is HMAC-SHA-256 with the secret named
 * `kid`, over all the rest and over the instance, topic and group, which the ticket does not name. So it is checked without a
 * store, and fits no other subscription.
 */
import type { SessionSecret } from "../../../shared/config/session-secrets.ts";
import { findSecret, isTimingSafeEqual, mac } from "../../../shared/config/signatures.ts";
import { fromBase64Url, toBase64Url } from "../../../shared/kernel/encoding/base64.ts";
import type { GroupName } from "../context.ts";
import type { Group } from "../group-config.ts";

export interface Ticket {
  readonly tenant: string;
  readonly consumer: string;
  readonly expiresAtMs: number;
  /** For which group it was issued, and when; null if it opens any group with its name. */
  readonly issued: { readonly revision: string; readonly atMs: number } | null;
}

/** What a ticket is for, beside its own content. */
export interface TicketScope extends GroupName {
  readonly instance: string;
}

const TICKET =
  /^(1|2\.([A-Za-z0-9_-]{1,64})\.(\d{1,15}))\.([A-Za-z][A-Za-z0-9_-]{0,31})\.(\d{1,15})\.([A-Za-z0-9_-]{1,342})\.([A-Za-z0-9_-]{43})\.([A-Za-z0-9._~:@-]{1,128})$/;

export function sealTicket(
  { tenant, consumer, expiresAtMs, issued }: Ticket,
  scope: TicketScope,
  { kid, secret }: SessionSecret,
): string {
  const name = toBase64Url(new TextEncoder().encode(consumer));
  const version = issued === null ? "1" : `2.${issued.revision}.${issued.atMs}`;
  const head = [version, kid, expiresAtMs, name].join(".");
  return `${head}.${sealOf(head, tenant, scope, secret)}.${tenant}`;
}

/** Null when the text was not signed with one of the secrets, or for something else. It may have ended. */
export function openTicket(
  text: string,
  scope: TicketScope,
  secrets: readonly SessionSecret[],
): Ticket | null {
  const [, version, revision, issuedAt, kid = "", expiresAt, name = "", seal = "", tenant = ""] =
    TICKET.exec(text) ?? [];
  const secret = findSecret(secrets, kid);
  if (secret === null) return null;
  const head = [version, kid, expiresAt, name].join(".");
  const bytes = fromBase64Url(name);
  if (bytes === null || !isTimingSafeEqual(sealOf(head, tenant, scope, secret), seal)) return null;
  const consumer = new TextDecoder().decode(bytes);
  const issued = revision === undefined ? null : { revision, atMs: Number(issuedAt) };
  return { tenant, consumer, expiresAtMs: Number(expiresAt), issued };
}

/** False when the ticket was issued for an earlier group with this name. */
export function isTicketFor(
  { revision, createdAtMs }: Pick<Group, "revision" | "createdAtMs">,
  { issued }: Pick<Ticket, "issued">,
): boolean {
  // Whoever issued it after the group was created may have cached the earlier one.
  return issued === null || issued.revision === revision || issued.atMs > createdAtMs;
}

function sealOf(head: string, tenant: string, scope: TicketScope, secret: string): string {
  const { instance, topic, group } = scope;
  return mac(secret, ["line-streams-ticket", instance, tenant, topic, group, head].join("\n"));
}
