/**
 * @module
 * The client's entry point for browsers and Workers. It omits the heartbeat thread (`heartbeat-thread.ts`), which they
 * cannot run.
 */
import { buildClient, type Client, type ClientOptions } from "./client.ts";

export type { Operations } from "./api.ts";
export type { AnswerOf, TypedCall } from "./call-types.ts";
export type { Client, ClientOptions } from "./client.ts";
export * from "./patterns/public-exports.ts";
export type { Route } from "./routes.ts";
export type { ClientLockOptions, ClientLockWish } from "./with-lock.ts";

export const createClient: (options: ClientOptions) => Client = buildClient;
