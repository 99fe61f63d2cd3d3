/**
 * @module
 * The client's entry point for browsers and Workers. It omits the heartbeat thread (`heartbeat-thread.ts`), which they
 * cannot run.
 */
import { buildClient, type Client, type ClientOptions } from "./client.ts";

export type { Fetch } from "./abortable.ts";
export type { Client, ClientOptions } from "./client.ts";
export type { Work } from "./consumer/poll-loop.ts";
export * from "./patterns/public-exports.ts";
export type * from "./signature-types.ts";
export type { ClientLockWish } from "./with-lock.ts";

export const createClient: (options: ClientOptions) => Client = buildClient;
