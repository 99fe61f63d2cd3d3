/**
 * @module
 * The client as bundlers take it for browsers and Workers: without the thread of `heartbeat-thread.ts`, which these cannot have.
 */
import { type Client, type ClientOptions, clientOf } from "./client.ts";

export type { Operations } from "./api.ts";
export type { AnswerOf, TypedCall } from "./call-types.ts";
export type { Client, ClientOptions } from "./client.ts";
export * from "./patterns/public-exports.ts";
export type { Route } from "./routes.ts";
export type { ClientLockOptions, ClientLockWish } from "./with-lock.ts";

export const createClient: (options: ClientOptions) => Client = clientOf;
