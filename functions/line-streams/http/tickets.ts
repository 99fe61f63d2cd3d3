/**
 * @module
 * Subscription tickets for browsers: `EventSource` cannot send headers, and a page must not see an API key. The server requests
 * a ticket, and the page subscribes with it.
 *
 * An expired ticket is rejected with 403. `EventSource` gives up after any status but 200, and reconnects after a stream that
 * ends (WHATWG HTML, "Server-sent events", "announce the connection").
 */
import { attemptRead } from "../../../shared/kernel/attempts.ts";
import type { Call, GuestSpec } from "../../http/endpoint.ts";
import { ErrorReply } from "../../http/problems/problem.ts";
import { getSigningSecrets } from "../../runtime/signing-secrets.ts";
import { type GroupName, withGroup } from "../context.ts";
import { signTicket, type Ticket, verifyTicket } from "../identifiers/ticket.ts";
import { reject } from "./problems.ts";
import { createContext } from "./request-context.ts";

/**
 * Issues a ticket for the caller's subscription to a group, which need not exist yet. Takes no round trip if the group
 * is cached.
 */
export async function issueTicket(
  call: Call,
  { topic, group }: GroupName,
  { consumer, ttlMs }: { readonly consumer: string; readonly ttlMs: number },
): Promise<{ readonly ticket: string; readonly expiresAt: number }> {
  const { config, clock } = call.deps;
  const [newestSecret] = getSigningSecrets(config);
  const expiresAt = clock() + ttlMs;
  const { tenant } = call.principal;
  const scope = { instance: config.instance, topic, group };
  const context = createContext(call);
  const lookup = await attemptRead(context.attempts, (timeoutMs) =>
    withGroup(context, topic, group, { timeoutMs }, async ({ revision }) => ({
      kind: "known" as const,
      revision,
    })),
  );
  const issued = lookup.kind === "known" ? { revision: lookup.revision, atMs: clock() } : null;
  const ticket = { tenant, consumer, expiresAtMs: expiresAt, issued };
  return { ticket: signTicket(ticket, scope, newestSecret), expiresAt };
}

/** Admits callers that have a ticket for the subscription in the path. */
export const TICKET_AUTH: GuestSpec = {
  scheme: "ticket",
  admit({ deps, params, query }) {
    const text = query instanceof ErrorReply ? undefined : query["ticket"];
    if (text === undefined) return null;
    const { config, clock } = deps;
    const { topic = "", group = "" } = params;
    const scope = { instance: config.instance, topic, group };
    const ticket = verifyTicket(text, scope, getSigningSecrets(config));
    if (ticket === null) return reject("bad_ticket");
    if (clock() >= ticket.expiresAtMs) return reject("ticket_expired");
    const principal = { keyId: "ticket", tenant: ticket.tenant, scopes: new Set<never>() };
    return { principal, credential: new TicketCredential(ticket) };
  },
};

/** Returns the ticket with which the caller was admitted, or null if it used an API key. */
export function getTicket(call: Call): Ticket | null {
  const credential = call.credential;
  return credential instanceof TicketCredential ? credential.ticket : null;
}

/** A class, so that `getTicket` can distinguish it from another pattern's credential. */
class TicketCredential {
  readonly ticket: Ticket;

  constructor(ticket: Ticket) {
    this.ticket = ticket;
  }
}
