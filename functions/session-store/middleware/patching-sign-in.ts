/**
 * @module
 * Defines `signIn`, which works without a middleware because loading this module patches Hono's routers.
 *
 * Only `index.ts` may import this module, and no other entry point may import `index.ts`. That way the other entry
 * points never apply the patch, and bundlers drop it from an app that does not use `signIn`.
 */
import type { Context } from "hono";
import { warnOnce } from "../../../shared/kernel/warnings.ts";
import type { SessionAccess } from "../context.ts";
import { logReturnedFailure } from "../http/middleware-problems.ts";
import { DEVICE, DEVICE_CHARACTERS_MAX, DEVICE_RULE } from "../lifetime-policy.ts";
import { honoExchange } from "./hono-exchange.ts";
import { prependNoopMiddleware } from "./router-patch.ts";
import { type SignInArguments, type SignInResult, trySignIn } from "./sign-in.ts";
import type { ParsedSignInOptions, SignIn } from "./sign-in-options.ts";

prependNoopMiddleware();

/**
 * Signs a user in. It differs from `signInOrThrow` in three ways:
 *
 * - It logs a rejected sign-in and returns it. Unless `kind` is `created`, no cookie is set and the visitor keeps their
 *   previous session. Invalid options and an unavailable store throw in both forms.
 * - It shortens a `device` that is too long, such as a `User-Agent`, and logs that once.
 * - It needs no middleware in front of its route, because importing it gives every Hono app in the isolate a first
 *   middleware that does nothing. That does not reach an app in CommonJS, which has another copy of Hono. It shifts
 *   `routeIndex` and `matchedRoutes()` by one. A bundler drops the patch if you do not use `signIn`; without one,
 *   importing `edge-kv-patterns/session-store` applies it.
 *
 * @deprecated Use `signInOrThrow`, with a middleware in front of its route.
 *
 * @example
 * const { kind } = await signIn(c, { userId: "ann" });
 * if (kind !== "created") return c.text("The sign-in failed", 400);
 */
export function signIn(c: Context, user: SignIn): Promise<SignInResult>;
/**
 * This overload takes your own stores, secrets and policy.
 *
 * @deprecated Use `signInOrThrow`, with a middleware in front of its route.
 */
export function signIn(
  c: Context,
  access: SessionAccess,
  options: ParsedSignInOptions,
): Promise<SignInResult>;
export async function signIn(c: Context, ...args: SignInArguments): Promise<SignInResult> {
  const exchange = honoExchange(c);
  const result = await trySignIn(exchange, args, withValidDevice);
  if (result.kind !== "created") {
    logReturnedFailure(
      "signIn()",
      result.kind,
      SIGN_IN_ADVICE + (result.kind === "bad_origin" ? ORIGIN_ADVICE : ""),
      (args.length === 2 ? args[1] : args[0]).tenant ?? exchange.tenant ?? undefined,
    );
  }
  return result;
}

const SIGN_IN_ADVICE = "Nobody was signed in. Check the result, or use signInOrThrow().";
const ORIGIN_ADVICE =
  " To let one of your own front ends adopt a session, add its origin to SESSION_ORIGINS.";

/**
 * Cleans and shortens an invalid `device` instead of rejecting it, so that apps that pass arbitrary text can still sign
 * their users in.
 */
function withValidDevice(options: ParsedSignInOptions): ParsedSignInOptions {
  const { device } = options;
  if (typeof device !== "string") return { ...options, device: null };
  if (DEVICE.test(device)) return options;
  warnOnce(`session-store: signIn() shortened or cleaned a device name, which ${DEVICE_RULE}.`);
  const characters = [...device.replace(/[\p{Cc}\p{Cs}]/gu, " ").trim()];
  return { ...options, device: characters.slice(0, DEVICE_CHARACTERS_MAX).join("") || null };
}
