import type { Context, MiddlewareHandler } from "hono";
import { matchedRoutes } from "hono/route";
import type { Router } from "hono/router";
import { LinearRouter } from "hono/router/linear-router";
import { PatternRouter } from "hono/router/pattern-router";
import { RegExpRouter } from "hono/router/reg-exp-router";
import { SmartRouter } from "hono/router/smart-router";
import { TrieRouter } from "hono/router/trie-router";

/** Marks the no-op, because several copies of this package can patch the same Hono, each with its own function. */
const NOOP_MARK = /* @__PURE__ */ Symbol.for("edge-kv-patterns.noopMiddleware");

const noopMiddleware: MiddlewareHandler = (_, next) => next();
const NOOP_ROUTE = { basePath: "/", path: "/*", method: "ALL", handler: noopMiddleware } as const;

/** Every router that an app can use. `hono` and `hono/quick` start with the first, and `hono/tiny` with the second. */
const ROUTERS: readonly { readonly prototype: Router<unknown> }[] = [
  SmartRouter,
  PatternRouter,
  RegExpRouter,
  LinearRouter,
  TrieRouter,
];

/**
 * Patches Hono's routers to prepend a no-op middleware to every app whose routes are added later. Without any
 * middleware, Hono sends a route's own Response as it is and drops the headers set on `c` (honojs/hono#1526). A route
 * has no way to prevent that. The middleware is not in `app.routes`, but `matchedRoutes(c)` begins with it, as with any other.
 */
export function prependNoopMiddleware(): void {
  Object.assign(noopMiddleware, { [NOOP_MARK]: true });
  for (const { prototype } of ROUTERS) {
    const { add } = prototype;
    const initializedRouters = new WeakSet<object>();
    prototype.add = function (method, path, target) {
      if (!initializedRouters.has(this) && isAppRoute(target)) {
        add.call(this, NOOP_ROUTE.method, NOOP_ROUTE.path, [noopMiddleware, NOOP_ROUTE]);
      }
      initializedRouters.add(this);
      add.call(this, method, path, target);
    };
  }
}

/**
 * Whether the request matched one handler and no middleware, in which case Hono ignores `c` if the handler returns its
 * own Response. The no-op from `prependNoopMiddleware` is not counted, because it is present in an app's unbundled tests
 * but may be missing from its bundle.
 */
export function isLoneHandler(c: Context): boolean {
  // Hono has deprecated the `matchedRoutes` getter, but unlike the helper function it also works when the app has
  // another copy of Hono.
  const routes = c.req.matchedRoutes ?? matchedRoutes(c);
  return routes.filter(({ handler }) => !(NOOP_MARK in handler)).length === 1;
}

/**
 * Whether `target` is one of an app's own routes. Some middleware stores other values in these routers, and a
 * `SmartRouter` forwards its routes, including the no-op, to the other routers.
 */
function isAppRoute(target: unknown): boolean {
  return Array.isArray(target) && typeof target[0] === "function" && !(NOOP_MARK in target[0]);
}
