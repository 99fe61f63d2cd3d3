import { describe, it } from "vitest";
import { isTicketFor, signTicket, type TicketScope, verifyTicket } from "./ticket.ts";

const ONE = { kid: "one", secret: "1".repeat(32) };
const TWO = { kid: "two", secret: "2".repeat(32) };
const SCOPE: TicketScope = { instance: "main", topic: "news", group: "pages" };
const TICKET = {
  tenant: "shop.eu",
  consumer: "auth0|62/é",
  expiresAtMs: 1_795_400_000_000,
  issued: { revision: "r-1_A", atMs: 1_795_399_000_000 },
};

describe("a ticket", () => {
  it("is valid for its subscription, even if its secret is not the newest", ({ expect }) => {
    const text = signTicket(TICKET, SCOPE, ONE);
    expect(encodeURIComponent(text)).toBe(text);
    expect(verifyTicket(text, SCOPE, [TWO, ONE])).toEqual(TICKET);
  });

  it("is valid for any group with its name if it was issued before the group existed, or by the first version", ({
    expect,
  }) => {
    const text =
      "1.one.1795400000000.YXV0aDB8NjIvw6k.vCW9oO0Wpv_BAQJ5B7YAX9OmLZsnUc20PaSJ-W6UqDY.shop.eu";
    const ticket = { ...TICKET, issued: null };
    expect(signTicket(ticket, SCOPE, ONE)).toBe(text);
    expect(verifyTicket(text, SCOPE, [ONE])).toEqual(ticket);
    expect(isTicketFor({ revision: "r-2", createdAtMs: 2_000_000_000_000 }, ticket)).toBe(true);
  });

  it("is not valid for a later group with the same name", ({ expect }) => {
    const { revision, atMs } = TICKET.issued;
    expect(isTicketFor({ revision, createdAtMs: atMs + 500 }, TICKET)).toBe(true);
    expect(isTicketFor({ revision: "r-2", createdAtMs: atMs }, TICKET)).toBe(false);
    // Issued by an isolate that had cached the earlier group.
    expect(isTicketFor({ revision: "r-2", createdAtMs: atMs - 1 }, TICKET)).toBe(true);
  });

  it("is valid for no other subscription", ({ expect }) => {
    const text = signTicket(TICKET, SCOPE, ONE);
    const others = [{ topic: "new" }, { group: "page" }, { instance: "staging" }];
    for (const other of others)
      expect(verifyTicket(text, { ...SCOPE, ...other }, [ONE])).toBe(null);
    expect(verifyTicket(text, SCOPE, [TWO])).toBe(null);
    expect(verifyTicket(text, SCOPE, [{ ...ONE, secret: TWO.secret }])).toBe(null);
  });

  it("is invalid if any part of it is changed", ({ expect }) => {
    const text = signTicket(TICKET, SCOPE, ONE);
    for (let at = 0; at < text.length; at += 1) {
      for (const character of ["A", "1", "."]) {
        const forged = text.slice(0, at) + character + text.slice(at + 1);
        if (forged !== text)
          expect([forged, verifyTicket(forged, SCOPE, [ONE])]).toEqual([forged, null]);
      }
    }
    for (const forged of ["", "1", `${text}x`, ` ${text}`]) {
      expect(verifyTicket(forged, SCOPE, [ONE])).toBe(null);
    }
  });
});
