import type { Hono } from "hono";
import { honoOf } from "../http/hono-routes.ts";
import { mounted } from "../http/mounted.ts";
import type { MountOptions } from "../http/request/caller.ts";
import { lineStreamsRoutes } from "./http/routes.ts";

export type { Caller, MountOptions } from "../http/request/caller.ts";

/**
 * The routes of line-streams, for your own Hono app. Polls can wait for messages where `STREAM_MONITOR` is bound.
 *
 * @example
 * app.route("/line-streams", lineStreams());
 */
export function lineStreams(options?: MountOptions): Hono {
  return mounted(honoOf(lineStreamsRoutes), options);
}
