import { it } from "vitest";
import { PATTERNS } from "../patterns.ts";
import { isKeyScope, TENANT_SCOPES } from "./scopes-and-tenants.ts";

it("a scope can name any pattern, and nothing else", ({ expect }) => {
  const scopes = PATTERNS.flatMap(({ id }) => TENANT_SCOPES.map((scope) => `${id}:${scope}`));
  expect(scopes.filter(isKeyScope)).toEqual(scopes);
  expect(["leaderboards:read", "leaderboard:operator", "leaderboard"].some(isKeyScope)).toBe(false);
});
