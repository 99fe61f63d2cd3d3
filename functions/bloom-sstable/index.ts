import { bloomSstableApi } from "../../shared/client/patterns/bloom-sstable/methods.ts";
import type { Pattern } from "../http/hono/pattern-type.ts";
import { pattern } from "../http/mountable-routes.ts";
import { bloomSstableRoutes } from "./http/routes.ts";
import { storeTenants } from "./store-calls.ts";

export type * from "../http/hono/signature-types.ts";

/**
 * The bloom-sstable routes, to mount in your own Hono app. They need the Durable Object `SstableStore`.
 *
 * @example
 * app.route("/bloom-sstable", bloomSstable());
 */
export const bloomSstable: Pattern<"bloom-sstable"> = /* @__PURE__ */ pattern("bloom-sstable", {
  endpoints: () => bloomSstableRoutes,
  methods: bloomSstableApi,
  tenants: storeTenants,
});
