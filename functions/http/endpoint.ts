/**
 * @module
 * An endpoint is plain data: where it is, what it accepts and returns, and its handler. The declaration is checked
 * before the handler runs (`perform.ts`), names the operation in the metrics, and is printed in the OpenAPI document.
 */
import type * as z from "zod";
import type { CarriedDefinition } from "../../shared/client/request.ts";
import type { Scope } from "../../shared/config/scopes-and-tenants.ts";
import { once } from "../../shared/kernel/once.ts";
import type { Deps } from "../runtime/deps.ts";
import type { Refusal } from "./problems/problem.ts";
import type { JsonReply, OtherReply, Reply } from "./reply.ts";
import type { Principal } from "./request/auth.ts";
import type { HasRoomFor } from "./request/body.ts";
import type { RequestHeader } from "./request/headers.ts";

export type Method = "GET" | "PUT" | "POST" | "PATCH" | "DELETE";

export interface Endpoint {
  readonly method: Method;
  /** Below the path of its pattern, with `{name}` for each parameter. */
  readonly path: string;
  /** A getter: in the package, reading it builds the endpoint's schemas. */
  readonly spec: EndpointSpec;
  /** Takes only a call that was checked against `spec`. */
  readonly handle: (call: Call) => Reply | Promise<Reply>;
  /** The problem for an error that only its pattern knows; null for any other. */
  readonly explain?: ((error: unknown, spec: EndpointSpec) => Refusal | null) | undefined;
}

/**
 * Joins a declaration and its handler. The compiler checks the handler's JSON against the schemas of `spec.replies`.
 *
 * @param spec the package's build wraps it in a function, which is called when the endpoint is first used
 * @example
 * endpoint("GET /boards/{board}", GET_BOARD, async (call) => {
 *   const found = await find(accessOf(call), call.params.board);
 *   return found === null ? refuse("no_such_board") : json(found, 200);
 * });
 */
export function endpoint<const Spec extends EndpointSpec>(
  route: `${Method} /${string}`,
  spec: Spec | (() => Spec),
  handle: (call: CallOf<Spec>) => NoInfer<ReplyOf<Spec> | Promise<ReplyOf<Spec>>>,
): Endpoint {
  const [method, path] = route.split(" ") as [Method, string];
  const specOf = typeof spec === "function" ? once(spec) : () => spec;
  return withSpec({ method, path, handle: handle as Endpoint["handle"] }, specOf);
}

function withSpec(
  { method, path, handle, explain }: Omit<Endpoint, "spec">,
  specOf: () => EndpointSpec,
): Endpoint {
  return {
    method,
    path,
    handle,
    explain,
    get spec() {
      return specOf();
    },
  };
}

/** The same endpoint with another declaration, which is made when it is first read. */
export function mapSpec(one: Endpoint, map: (spec: EndpointSpec) => EndpointSpec): Endpoint {
  return withSpec(
    one,
    once(() => map(one.spec)),
  );
}

/** Unlike a spread, it does not read `spec`. */
function changed(one: Endpoint, change: Partial<Pick<Endpoint, "path" | "explain">>): Endpoint {
  const { method, path, handle, explain } = one;
  return withSpec({ method, path, handle, explain, ...change }, () => one.spec);
}

/** The same endpoints below a path. */
export function below(path: `/${string}`, endpoints: readonly Endpoint[]): Endpoint[] {
  return endpoints.map((one) => changed(one, { path: `${path}${one.path}` }));
}

/** The same endpoints, which also answer errors that only their pattern knows. */
export function explaining(
  explain: NonNullable<Endpoint["explain"]>,
  endpoints: readonly Endpoint[],
): Endpoint[] {
  return endpoints.map((one) => changed(one, { explain }));
}

/** A call as its transport hands it over. Nothing of it is checked yet. */
export interface Arrival {
  readonly deps: Deps;
  /** Only the session cookie needs these two. */
  readonly method: string;
  readonly url: string;
  readonly params: Readonly<Record<string, string>>;
  /** A refusal if it cannot be read. */
  readonly query: Readonly<Record<string, string>> | Refusal;
  /** Whether an API key says who calls, and not the app around the endpoints. */
  readonly isByKey: boolean;
  /** Only calls of the library have one. */
  readonly definition?: CarriedDefinition | undefined;
  /** Who calls. Asked only if the endpoint needs a scope. */
  caller(): Principal | Refusal;
  /** @param name as the declarations write it: `Idempotency-Key` */
  header(name: string): string | undefined;
  /** Asked after all else is checked: bytes if the endpoint `takesBytes`, else JSON as text. */
  body(bytesMax: number, hasRoomFor: HasRoomFor): ArrivedBody | Promise<ArrivedBody>;
  /** Is aborted when the caller has gone. A method, because the signal of a request is costly to touch. */
  signal(): AbortSignal;
}

export type ArrivedBody = string | Uint8Array<ArrayBuffer> | Refusal;

/** What a handler gets: a call that was checked against its declaration. */
export interface Call<Params = unknown, Query = unknown, Body = unknown>
  extends Pick<Arrival, "deps" | "method" | "url" | "definition" | "header" | "signal"> {
  readonly spec: EndpointSpec;
  /** Who calls. Where the endpoint has no scope: nobody, with an empty tenant. */
  readonly principal: Principal;
  /** What a credential other than an API key has said; its pattern knows the form. */
  readonly credential: object | null;
  readonly params: Params;
  readonly query: Query;
  readonly body: Body;
  /** The JSON body as it was sent, or empty. */
  readonly bodyText: string;
  /** The body of an endpoint that `takesBytes`, or empty. */
  readonly bodyBytes: Uint8Array<ArrayBuffer>;
  /** Sets a header of the reply, also if that is a problem. */
  setHeader(name: string, value: string): void;
  /** Adds a `Set-Cookie` in the same way. */
  addCookie(cookie: string): void;
}

type Checked<Schema> = Schema extends z.ZodType ? z.output<Schema> : unknown;

export type CallOf<Spec extends EndpointSpec> = Call<
  Checked<Spec["params"]>,
  Checked<Spec["query"]>,
  Checked<Spec["body"]>
>;

/** What the handler of a declaration may return. */
export type ReplyOf<Spec extends EndpointSpec> = OtherReply | OrAny<DeclaredJson<Spec["replies"]>>;

/** Without a schema there is nothing to check. */
type OrAny<Json> = [Json] extends [never] ? JsonReply : Json;

type DeclaredJson<Replies> = {
  [Status in keyof Replies & number]: Replies[Status] extends { readonly schema: infer Schema }
    ? JsonReply<Frozen<Checked<Schema>>, Status>
    : never;
}[keyof Replies & number];

/** Nobody changes the data of a reply, so its lists may be read-only. */
type Frozen<Data> = Data extends object
  ? { readonly [Key in keyof Data]: Frozen<Data[Key]> }
  : Data;

export interface ReplySpec {
  readonly description: string;
  readonly schema?: z.ZodType;
  /** Default `application/json`. */
  readonly contentType?: string;
  /** Reply headers that mean something here, beyond those of every reply: name to meaning. */
  readonly headers?: Readonly<Record<string, string>>;
}

/** A credential of a pattern's own, which browsers send by themselves: a cookie. */
export interface CredentialSpec {
  /** Its name among the OpenAPI document's security schemes. */
  readonly scheme: "sessionCookie";
  /** What it has found, for `call.credential`, or a refusal. Asks no store. With `tenant`, only that tenant's credentials count. */
  readonly admit: (arrival: Arrival, tenant?: string) => object | Refusal;
}

/** A credential that opens one endpoint to callers without an API key. */
export interface GuestSpec {
  /** Its name among the OpenAPI document's security schemes. */
  readonly scheme: "ticket";
  /** Who calls, or a refusal. Null if the request has no such credential: then it needs an API key. Asks no store. */
  readonly admit: (arrival: Arrival) => Pick<Call, "principal" | "credential"> | Refusal | null;
}

/**
 * `summary`, `example`, `replies` and `problems` are only for the OpenAPI document and the compiler. The package's build
 * removes them from literals that are declared with `satisfies EndpointSpec`, so no other code may read them.
 */
export interface EndpointSpec {
  /** `pattern.verb`: the operation's name in metrics and OpenAPI. */
  readonly operation: string;
  readonly summary: string;
  /**
   * `operator` and `operator:read` for what reaches beyond the caller's tenant. Null for what anyone may read, and for what
   * another credential opens.
   */
  readonly scope: Scope | null;
  /** The operation that a call is about. A key that is limited to patterns needs `scope` for the pattern of that one. */
  readonly onBehalfOf?: (arrival: Arrival) => string | undefined;
  /** What opens the endpoint instead of an API key. */
  readonly credential?: CredentialSpec;
  /** What opens the endpoint as well as an API key. */
  readonly guest?: GuestSpec;
  /** Whether a failure needs an `outcome`. */
  readonly mutates: boolean;
  readonly params?: z.ZodType;
  readonly query?: z.ZodType;
  readonly body?: z.ZodType;
  /**
   * A body for whoever tries the endpoint out: works on a new deployment, and changes nobody's data. `{a.0.b}` is the field
   * of the latest reply that has it.
   */
  readonly example?: unknown;
  /** No body at all then counts as `{}`. */
  readonly isBodyOptional?: boolean;
  /** The body is bytes of any type, handed on as they are; `body` is not given then. */
  readonly takesBytes?: true;
  /** The response has the `Content-Type` that the writer of the value chose. */
  readonly returnsStoredType?: true;
  /** Default 4 MiB. */
  readonly bodyBytesMax?: number;
  /** How deep a JSON body may be nested. Default 128. */
  readonly bodyDepthMax?: number;
  /** Request headers that mean something here. */
  readonly headers?: readonly RequestHeader[];
  readonly replies: Readonly<Record<number, ReplySpec>>;
  /** Problem codes by status, beyond the ones every endpoint may answer. */
  readonly problems?: Readonly<Record<number, readonly string[]>>;
}
