import type * as methods from "./methods.ts";
import { type Ask, objectOf } from "./object-of.ts";
import { SESSIONS } from "./surface.ts";

/** Ids that earlier versions of `signIn` accepted, and that URL parsers, routers or proxies would change or reject. */
const UNFIT_FOR_URL = /^\.\.?$|[\p{Cc}\p{Cs}]|^.{257}/su;

/** The sessions of one user. An id that no URL can carry is sent as its SHA-256. */
export function sessionsOf(ask: Ask, userId: string): methods.Sessions {
  const askByHash: Ask = async (route, input) => {
    const digest = await crypto.subtle.digest("SHA-256", new TextEncoder().encode(userId));
    const hex = [...new Uint8Array(digest)].map((byte) => byte.toString(16).padStart(2, "0"));
    const path = { ...input.path, userId: hex.join("") };
    return ask(route, { ...input, path, query: { ...input.query, by: "hash" } });
  };
  return objectOf(SESSIONS, UNFIT_FOR_URL.test(userId) ? askByHash : ask, { userId });
}
