/**
 * @module
 * Calls the pattern over HTTP, and checks that every reply is declared by its endpoint.
 */
import { checkDeclared } from "../../http/test/check-declared.ts";
import { shardingReplicaRoutes } from "../http/routes.ts";

export interface CallOptions {
  /** Bytes or text as they are, anything else as JSON. */
  readonly body?: unknown;
  readonly headers?: Readonly<Record<string, string>>;
}

interface Fetcher {
  fetch(url: string, init: RequestInit): Promise<Response>;
}

let keys = 0;

export function createHttpCalls(worker: Fetcher, key: string) {
  const call = async (method: string, path: string, { body, headers = {} }: CallOptions = {}) => {
    const isRaw = body === undefined || typeof body === "string" || body instanceof Uint8Array;
    const reply = await worker.fetch(`http://worker/sharding-replica${path}`, {
      method,
      headers: {
        Authorization: `Bearer ${key}`,
        ...(isRaw ? {} : { "Content-Type": "application/json" }),
        ...headers,
      },
      ...(body === undefined ? {} : { body: isRaw ? (body as string) : JSON.stringify(body) }),
    });
    const text = new TextDecoder().decode(await reply.arrayBuffer());
    const isJson = reply.headers.get("Content-Type")?.includes("json") ?? false;
    const parsed = isJson ? JSON.parse(text) : null;
    const { status } = reply;
    const [pathname = path] = path.split("?");
    checkDeclared(shardingReplicaRoutes, { method, path: pathname, status, body: parsed });
    return { status, text, body: parsed, headers: reply.headers };
  };
  return {
    call,
    newKey: () => {
      keys += 1;
      return `http-${Date.now()}-${keys}`;
    },
  };
}
