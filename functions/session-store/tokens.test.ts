import { createHash } from "node:crypto";
import { describe, it } from "vitest";
import { deriveInitialToken, deriveSuccessor, TOKEN_CHARACTERS, tokenHash } from "./tokens.ts";

const SECRET = "s".repeat(32);
const TOKEN = "t".repeat(TOKEN_CHARACTERS);

describe("a derived token", () => {
  it("is always the same for the same input, and different for any other input", ({ expect }) => {
    const creation = { idempotencyKey: "k", nonce: "n" };
    const tokens = [
      deriveSuccessor(TOKEN, SECRET),
      deriveSuccessor(TOKEN, `${SECRET}x`),
      deriveSuccessor(`${TOKEN.slice(1)}u`, SECRET),
      deriveSuccessor(deriveSuccessor(TOKEN, SECRET), SECRET),
      deriveInitialToken(SECRET, creation),
      deriveInitialToken(`${SECRET}x`, creation),
      deriveInitialToken(SECRET, { ...creation, nonce: "m" }),
      deriveInitialToken(SECRET, { ...creation, idempotencyKey: "j" }),
      deriveInitialToken(SECRET, { idempotencyKey: TOKEN, nonce: "" }),
    ];
    expect(new Set(tokens).size).toBe(tokens.length);
    expect(deriveSuccessor(TOKEN, SECRET)).toBe(tokens[0]);
    for (const token of tokens) expect(token).toMatch(/^[A-Za-z0-9_-]{43}$/);
  });

  it("is stored as its SHA-256", ({ expect }) => {
    expect(tokenHash(TOKEN)).toBe(createHash("sha256").update(TOKEN).digest("hex"));
  });
});
