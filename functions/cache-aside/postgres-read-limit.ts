/**
 * @module
 * Limits an isolate's concurrent Postgres reads while Redis is unavailable.
 *
 * Invariants:
 *
 * 1. At most `ticketsMax` tickets are valid at the same time.
 * 2. Every ticket expires, because a request that the platform cancels does not return its ticket.
 */
export interface ReadLimit {
  /**
   * Acquires a slot for one read. Returns a ticket that is valid until `untilMs`, or null if the limit has been
   * reached.
   */
  enter(nowMs: number, untilMs: number): number | null;
  leave(ticket: number): void;
}

export function createReadLimit(ticketsMax: number): ReadLimit {
  const untilMsByTicket = new Map<number, number>();
  let lastTicket = 0;
  return {
    enter(nowMs, untilMs) {
      if (untilMsByTicket.size >= ticketsMax) {
        for (const [ticket, endMs] of untilMsByTicket) {
          if (endMs <= nowMs) untilMsByTicket.delete(ticket);
        }
      }
      if (untilMsByTicket.size >= ticketsMax) return null;
      lastTicket += 1;
      untilMsByTicket.set(lastTicket, untilMs);
      return lastTicket;
    },
    leave(ticket) {
      untilMsByTicket.delete(ticket);
    },
  };
}
