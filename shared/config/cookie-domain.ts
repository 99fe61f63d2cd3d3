/** @module `SESSION_COOKIE_DOMAIN`: the domain whose subdomains share the session cookie. */
import { defineRule, type Setting, textSetting } from "./read-binding.ts";

/**
 * Browsers ignore a leading dot, but it is customary. The last label must start with a letter, which rules out IP
 * addresses.
 */
const DOMAIN = /^\.?((?:[a-z0-9-]+\.)+[a-z][a-z0-9-]*)$/;

const CookieDomain = /* @__PURE__ */ defineRule<string>((value) => {
  const data = DOMAIN.exec(String(value).toLowerCase())?.[1];
  return data ? { data } : { message: "it must be a domain such as shop.example" };
});

export function readCookieDomain(env: unknown): Setting<string> {
  return textSetting(Object(env), "SESSION_COOKIE_DOMAIN", CookieDomain);
}
