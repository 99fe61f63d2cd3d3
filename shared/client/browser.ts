/**
 * @module
 * The client's entry point for browsers and Workers. It omits the heartbeat thread (`platform/heartbeat-thread.ts`), which they
 * cannot run.
 */
import { buildClient, type Client, type ClientOptions } from "./client.ts";

export type { Client, ClientOptions } from "./client.ts";
export type { Work } from "./patterns/line-streams/poll-loop.ts";
export * from "./patterns/public-exports.ts";
export type { Fetch } from "./platform/abortable.ts";
export type * from "./signature-types.ts";

export const createClient: (options: ClientOptions) => Client = buildClient;
