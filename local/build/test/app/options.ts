/**
 * @module
 * Checks that optional options accept `undefined`, which matters for apps with `exactOptionalPropertyTypes`.
 * Otherwise this file fails to compile, and the error names the option.
 */
import type { Client, Operations } from "edge-kv-patterns/client";
import type { Context } from "hono";

type Nothing<Names extends never> = Names;

export type Refused = [
  Nothing<OptionsOf<typeof import("edge-kv-patterns/bloom-sstable")>>,
  Nothing<OptionsOf<typeof import("edge-kv-patterns/cache-aside")>>,
  Nothing<OptionsOf<typeof import("edge-kv-patterns/client")>>,
  Nothing<OptionsOf<typeof import("edge-kv-patterns/coordinator-ring")>>,
  Nothing<OptionsOf<typeof import("edge-kv-patterns/distributed-lock")>>,
  Nothing<OptionsOf<typeof import("edge-kv-patterns/leaderboard")>>,
  Nothing<OptionsOf<typeof import("edge-kv-patterns/line-streams")>>,
  Nothing<OptionsOf<typeof import("edge-kv-patterns/quorum-consistency")>>,
  Nothing<OptionsOf<typeof import("edge-kv-patterns/rate-limiting")>>,
  Nothing<OptionsOf<typeof import("edge-kv-patterns/session-store")>>,
  Nothing<OptionsOf<typeof import("edge-kv-patterns/sharding-replica")>>,
  Nothing<OptionsOf<Client>>,
  Nothing<{ [Route in keyof Operations]: Refusing<Operations[Route]["input"]> }[keyof Operations]>,
];

type Callback = (...args: never) => unknown;
/** Types that contain none of the package's options. */
type Foreign =
  AbortSignal | ArrayBuffer | Blob | Callback | Context | Request | Response | Uint8Array;

/** The options that reject `undefined`, across the functions of a module or an object. */
type OptionsOf<Functions> = {
  [Name in keyof Functions]-?: NonNullable<Functions[Name]> extends (...args: infer Args) => unknown
    ? Refusing<Args[number]>
    : never;
}[keyof Functions];

/** These reject `undefined`, because their absence could expose, delete or double something, drop a guard, or run work early. */
type Guard =
  | (
      | "tenant"
      | "space"
      | "user"
      | "apiKey"
      | "address"
      | "key"
      | "topic"
      | "ids"
      | "prefix"
      | "start"
      | "end"
      | "since"
    )
  | ("ifVersion" | "ifAbsent" | "held" | "checks" | "idempotencyKey" | "reservation" | "deliverAt")
  | ("If-Match" | "If-None-Match" | "Kv-Fence")
  | ("by" | "min" | "max" | "cost" | "maxPages");

/** Also checks the options that callbacks such as `caller` return. */
type Refusing<Given, HasCallbacks = true> = Given extends Foreign
  ? never
  : Given extends readonly (infer Item)[]
    ? Refusing<Item, HasCallbacks>
    : Given extends object
      ? {
          [Name in keyof Given]-?:
            | Exclude<RefusedName<Given, Name>, Guard>
            | Refusing<Given[Name], HasCallbacks>
            | (HasCallbacks extends true ? Refusing<ResultOf<Given[Name]>, false> : never);
        }[keyof Given]
      : never;

type RefusedName<Given, Name extends keyof Given> =
  object extends Pick<Given, Name>
    ? { [_ in Name]: undefined } extends Pick<Given, Name>
      ? never
      : Name
    : never;

type ResultOf<Option> = Option extends (...args: never) => infer Result
  ? Exclude<Awaited<Result>, readonly unknown[]>
  : never;
