/**
 * @module
 * The client as bundlers take it for browsers and Workers: without the thread of `stand-in.ts`, which these cannot have.
 */
import { type Client, type ClientOptions, clientOf } from "./client.ts";

export type { Operations } from "./api.ts";
export type { Client, ClientOptions } from "./client.ts";
export * from "./objects/names.ts";
export type { Route } from "./routes.ts";
export type { AnswerOf, TypedCall } from "./typed-call.ts";
export type { ClientLockWish } from "./with-lock.ts";

export const createClient: (options: ClientOptions) => Client = clientOf;
