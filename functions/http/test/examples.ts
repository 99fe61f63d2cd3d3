/** @module Sends the example of each operation, one after another, as the API reference shows them. For tests. */
import { createResponseHistory } from "../../console/docs/response-placeholders.ts";
import type { OpenApiDocument, Operation } from "../openapi/spec-types.ts";

const ORIGIN = "http://localhost";

interface Placed {
  readonly method: string;
  readonly path: string;
  readonly operation: Operation;
}

export interface ExampleAnswer {
  readonly operation: Operation;
  readonly method: string;
  readonly status: number;
  readonly text: string;
  /** The problem code, if the request failed. */
  readonly code: string | undefined;
}

export interface ExampleCalls {
  readonly fetch: (url: string, init: RequestInit) => Promise<Response>;
  readonly key: string;
  readonly only?: (operation: Operation, method: string) => boolean;
  /** Changes the body of an example. */
  readonly inBody?: (body: string) => string;
  /** Called before each request. */
  readonly onCall?: (operation: Operation) => void;
}

export async function tryExamples({
  fetch,
  key,
  only = () => true,
  inBody = (body) => body,
  onCall = () => {},
}: ExampleCalls): Promise<readonly ExampleAnswer[]> {
  const replies = createResponseHistory();
  const answers: ExampleAnswer[] = [];
  let cookie = "";
  for (const placed of await operationsInOrder(fetch)) {
    const { operation, method } = placed;
    if (!only(operation, method)) continue;
    onCall(operation);
    const { url, type, body } = exampleOf(placed);
    const reply = await fetch(replies.inUrl(url), {
      method: method.toUpperCase(),
      headers: {
        Authorization: `Bearer ${key}`,
        Origin: ORIGIN,
        Cookie: cookie,
        // A long deadline, because the first call creates the ring.
        "Kv-Deadline-Ms": "10000",
        ...(type === "" ? {} : { "Content-Type": type }),
      },
      ...(body === undefined ? {} : { body: inBody(replies.inBody(body)) }),
    });
    cookie = reply.headers.get("Set-Cookie")?.split(";")[0] ?? cookie;
    const text = await textOf(reply);
    const isJson = reply.headers.get("Content-Type")?.includes("json") ?? false;
    const json = isJson ? JSON.parse(text) : {};
    replies.add(json);
    answers.push({ operation, method, status: reply.status, text, code: json.code });
  }
  return answers;
}

async function operationsInOrder(fetch: ExampleCalls["fetch"]): Promise<Placed[]> {
  const reply = await fetch(`${ORIGIN}/openapi.json`, {});
  const { paths } = (await reply.json()) as OpenApiDocument;
  return Object.entries(paths)
    .flatMap(([path, methods]) =>
      Object.entries(methods).map(([method, operation]) => ({ method, path, operation })),
    )
    .sort((a, b) => a.operation["x-order"] - b.operation["x-order"]);
}

/** Builds the request, with all example values filled in. */
function exampleOf({ path, operation }: Placed) {
  const url = new URL(`${ORIGIN}${path}`);
  for (const { in: place, name, example } of operation.parameters) {
    if (example === undefined) continue;
    if (place === "query") url.searchParams.set(name, String(example));
    const value = encodeURIComponent(String(example));
    if (place === "path") url.pathname = url.pathname.replace(`%7B${name}%7D`, value);
  }
  const [[type, { example }] = ["", {}]] = Object.entries(
    operation.requestBody?.content ?? {},
  ).filter(([, content]) => "example" in content);
  const body = typeof example === "string" ? example : JSON.stringify(example);
  return { url: url.href, type, body };
}

async function textOf(reply: Response): Promise<string> {
  if (reply.headers.get("Content-Type") !== "text/event-stream") return await reply.text();
  await reply.body?.cancel();
  return "";
}
