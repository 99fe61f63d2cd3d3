/**
 * @module
 * Schemas of the bindings. Callers can see the error messages, so each message states the rule and never includes the
 * value.
 */
import * as z from "zod";
import { isOrigin, parseOrigins } from "./origins.ts";
import { Instance, isUniqueBy } from "./redis-stores.ts";
import { hasMixedScopes, isKeyScope, type KeyScope, SCOPES } from "./scopes-and-tenants.ts";

const Sha256 = z
  .string("it must be a string")
  .regex(/^[0-9a-f]{64}$/, "it must be 64 lower-case hexadecimal digits");

const Scopes = z
  .array(
    z.custom<KeyScope>(
      isKeyScope,
      `it must be one of ${SCOPES.join(", ")}, or a pattern with read, write or admin, such as leaderboard:read`,
    ),
  )
  .min(1)
  .refine(
    (scopes) => !hasMixedScopes(scopes),
    "either all scopes of a key must name a pattern, or none",
  );

/**
 * Unknown fields are normally ignored. A `pattern` or `patterns` field is rejected, because its author would wrongly
 * assume that it restricts the key.
 */
const NoPatterns = z
  .never("to limit a key, name the pattern in each of its scopes, such as leaderboard:read")
  .optional();

export const ApiKeys = z
  .array(
    z.object({
      id: Instance,
      sha256: Sha256,
      tenant: Instance,
      scopes: Scopes,
      pattern: NoPatterns,
      patterns: NoPatterns,
    }),
    "it must be a list",
  )
  .min(1, "it must list at least one key")
  .refine(isUniqueBy("sha256"), "each key must be unique")
  .refine(isUniqueBy("id"), "each key must have a unique id");

export const DatabaseUrl = z
  .string("it must be a string")
  .refine(
    isPostgresUrl,
    "it must look like postgresql://user:password@host/database, with # / ? in the password written as %23 %2F %3F",
  );

/** Origins, separated by commas or spaces. */
export const Origins = z
  .string("it must be a string")
  .transform(parseOrigins)
  .refine(
    (origins) => origins.every((origin) => origin === "*" || isOrigin(origin)),
    "each must be * or an origin like https://host",
  );

/** Requests from these origins carry the session cookie, so the wildcard is not allowed. */
export const SessionOrigins = Origins.refine((origins) => !origins.includes("*"), {
  error: "each must be an origin like https://host, and not *",
});

/** Applies the driver's own checks up front, because the driver's error would include the whole connection string. */
function isPostgresUrl(text: string): boolean {
  if (!URL.canParse(text)) return false;
  const { protocol, username, password, hostname, pathname } = new URL(text);
  const isPostgres = protocol === "postgres:" || protocol === "postgresql:";
  return isPostgres && username !== "" && password !== "" && hostname !== "" && pathname.length > 1;
}
