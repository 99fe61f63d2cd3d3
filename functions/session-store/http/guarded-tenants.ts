import { isolateWide } from "../../../shared/kernel/isolate-wide.ts";

/**
 * The result of the option `tenant` of the `session()` that is serving a request, for the mounted routes behind it.
 * Those have their own context, so the request's headers identify it. Without this, a browser with the cookies of two
 * tenants would pass the middleware with one, and reach the routes with the other.
 */
export const guardedTenants: WeakMap<Headers, string | null | undefined> =
  /* @__PURE__ */ isolateWide("guarded-tenants@1", () => new WeakMap());
