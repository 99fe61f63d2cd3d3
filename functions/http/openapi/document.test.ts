import { readFile } from "node:fs/promises";
import { Validator } from "@seriousme/openapi-schema-validator";
import { beforeAll, describe, it } from "vitest";
import * as z from "zod";
import { asRecord } from "../../../shared/kernel/as-record.ts";
import { createApp } from "../../app.ts";
import { createDepsFor } from "../../runtime/deps.ts";
import { endpoint } from "../endpoint.ts";
import { toHono } from "../hono-routes.ts";
import { empty } from "../reply.ts";
import { IDEMPOTENCY_KEY } from "../request/headers.ts";
import { Name, queryInteger } from "../request/names.ts";
import { mountedEndpoints, openApiDocument } from "./document.ts";

const app = createApp(createDepsFor());
const ENV = { INSTANCE: "test" } as Env;

const CONTEXT = { waitUntil: () => undefined, passThroughOnException: () => undefined, props: {} };

async function published(): Promise<Document> {
  const response = await app.request("/openapi.json", {}, ENV, CONTEXT as never);
  return (await response.json()) as Document;
}

interface Document extends Record<string, unknown> {
  readonly paths: Readonly<Record<string, Readonly<Record<string, Operation>>>>;
}

interface Operation {
  readonly operationId: string;
  readonly security: readonly unknown[];
  readonly parameters: readonly { readonly name: string; readonly in: string }[];
  readonly requestBody?: { readonly content: Readonly<Record<string, unknown>> };
  readonly responses: Readonly<Record<string, unknown>>;
}

function operations({ paths }: Document) {
  return Object.entries(paths).flatMap(([path, methods]) =>
    Object.entries(methods).map(([method, operation]) => ({ path, method, operation })),
  );
}

describe("the OpenAPI document", () => {
  it("is valid OpenAPI 3.1", async ({ expect }) => {
    const validator = new Validator();
    const result = await validator.validate(await published());
    expect(result.errors ?? []).toEqual([]);
    expect([result.valid, validator.version]).toEqual([true, "3.1"]);
  });

  it("has every route of the app, and each operation once", async ({ expect }) => {
    const listed = operations(await published());
    const handlers = app.routes.filter(({ method }) => method !== "ALL");
    const mounted = new Set(handlers.map(({ method, path }) => `${method} ${path}`));
    expect(
      listed
        .map(({ method, path }) => `${method.toUpperCase()} ${path.replace(/\{(\w+)\}/g, ":$1")}`)
        .sort(),
    ).toEqual([...mounted].sort());
    const ids = listed.map(({ operation }) => operation.operationId);
    expect(ids).toEqual([...new Set(ids)]);
  });

  it("declares every parameter that is in a path", async ({ expect }) => {
    for (const { path, operation } of operations(await published())) {
      const inPath = [...path.matchAll(/\{(\w+)\}/g)].map(([, name]) => name);
      const declared = operation.parameters.filter(({ in: place }) => place === "path");
      expect(declared.map(({ name }) => name).sort(), path).toEqual(inPath.sort());
    }
  });

  it("needs an API key for all but health and the document itself", async ({ expect }) => {
    const open = operations(await published()).filter(
      ({ operation }) => operation.security.length === 0,
    );
    expect(open.map(({ path }) => path).sort()).toEqual([
      "/docs",
      "/health/live",
      "/health/ready",
      "/openapi.json",
    ]);
  });

  it("needs only the cookie for calls of browsers, and also a key for those of backends", async ({
    expect,
  }) => {
    const byCookie = operations(await published()).filter(({ operation }) =>
      operation.security.some((one) => Object.keys(Object(one)).includes("sessionCookie")),
    );
    expect(byCookie.length).toBeGreaterThan(5);
    const scopes: Record<string, string> = {
      "session-store.read": "read",
      "session-store.patch": "write",
      "session-store.rotate": "write",
    };
    for (const { path, operation } of byCookie) {
      const scope = scopes[operation.operationId];
      const needed = { sessionCookie: [], ...(scope && { apiKey: [scope] }) };
      expect([path, operation.security]).toEqual([path, [needed]]);
      expect(Object.keys(operation.responses)).toEqual(expect.arrayContaining(["401", "503"]));
    }
  });

  it("has the texts and codes of each declaration", ({ expect }) => {
    const spec = {
      operation: "leaderboard.submit",
      summary: "Submit",
      scope: "write",
      mutates: true,
      params: z.strictObject({ board: Name }),
      query: z.strictObject({ limit: queryInteger({ min: 1, max: 1_000 }).optional() }),
      body: z.strictObject({ score: z.int() }),
      headers: [IDEMPOTENCY_KEY],
      replies: {
        200: {
          description: "Done",
          schema: z.object({ rank: z.int() }),
          headers: { ETag: "The version" },
        },
      },
      problems: { 409: ["board_differs"], 422: ["score_range"] },
    } as const;
    const { routes } = toHono([endpoint("POST /b/{board}/scores", spec, () => empty(204))]);
    const document = openApiDocument(mountedEndpoints(routes));
    const post = document.paths["/b/{board}/scores"]?.["post"];
    expect(post).toMatchObject({
      operationId: "leaderboard.submit",
      tags: ["leaderboard"],
      security: [{ apiKey: ["write"] }],
      parameters: [
        { name: "board", in: "path", required: true, schema: { type: "string" } },
        { name: "limit", in: "query", schema: { type: "integer", minimum: 1, maximum: 1_000 } },
        { name: "Idempotency-Key", in: "header" },
        { name: "Kv-Deadline-Ms", in: "header" },
        { name: "Kv-Sent-At", in: "header" },
      ],
      requestBody: {
        required: true,
        content: { "application/json": { schema: { properties: { score: { type: "integer" } } } } },
      },
    });
    expect(Object.keys(post?.responses ?? {})).toEqual([
      "200",
      "400",
      "401",
      "403",
      "409",
      "413",
      "414",
      "415",
      "422",
      "500",
      "503",
    ]);
    expect(post?.responses["409"]).toMatchObject({
      description: "Conflict `board_differs` `not_in_time`",
      "x-error-codes": ["board_differs", "not_in_time"],
    });
    expect(JSON.stringify(post?.responses?.["200"])).toContain("ETag");
  });

  it("has the version of the package", async ({ expect }) => {
    const manifest = new URL("../../../package.json", import.meta.url);
    const { version } = JSON.parse(await readFile(manifest, "utf8"));
    expect((await published())["info"]).toMatchObject({ version });
  });
});

describe("the document, for client generators", () => {
  type Part = Readonly<Record<string, unknown>>;

  /** Lists all nested objects, except under `not`, which generators ignore. */
  function partsOf(value: unknown): Part[] {
    if (typeof value !== "object" || value === null) return [];
    const { not, ...children } = asRecord(value);
    return [asRecord(value), ...Object.values(children).flatMap(partsOf)];
  }

  let parts: readonly Part[];
  beforeAll(async () => {
    parts = partsOf(await published());
  });

  const hasType = (part: Part, type: string) => [part["type"]].flat().includes(type);
  const distinct = (found: readonly Part[], key: string) => [
    ...new Set(found.map((part) => part[key])),
  ];
  const ofType = (type: string) => parts.filter((part) => hasType(part, type));

  it("gives every number 64 bits", ({ expect }) => {
    expect(distinct(ofType("integer"), "format")).toEqual(["int64"]);
    expect(distinct(ofType("number"), "format")).toEqual(["double"]);
  });

  it("has no constant numbers or booleans", ({ expect }) => {
    expect(distinct(["integer", "number", "boolean"].flatMap(ofType), "const")).toEqual([
      undefined,
    ]);
  });

  it("has no default beside a union, and no date inside one", ({ expect }) => {
    const unions = parts.filter((part) => "anyOf" in part);
    expect(distinct(unions, "default")).toEqual([undefined]);
    expect(distinct(unions.flatMap(partsOf), "format")).not.toContain("date-time");
  });

  it("has no field whose only type is null, which crashes a Python generator", ({ expect }) => {
    const fields = parts.flatMap(({ properties }) => Object.values(asRecord(properties)));
    expect(distinct(fields.map(asRecord), "type")).not.toContain("null");
    expect(distinct(fields.map(asRecord), "not")).toContainEqual({ not: { const: null } });
  });

  it("keeps Go from sending null for an unset field", ({ expect }) => {
    const nullable = partsOf(distinct(parts, "requestBody"))
      .flatMap(({ properties, required }) =>
        Object.entries(asRecord(properties)).filter(([name]) => ![required].flat().includes(name)),
      )
      .map(([, field]) => asRecord(field))
      .filter((field) =>
        [field, field["anyOf"]].flat().some((option) => hasType(asRecord(option), "null")),
      );
    expect(distinct(nullable, "x-omitempty")).toEqual([true]);
  });

  it("describes a raw value as binary first, and never as JSON", ({ expect }) => {
    const raw = parts.filter((part) => "*/*" in part);
    expect(new Set(raw.map((content) => Object.keys(content).join(" ")))).toEqual(
      new Set(["application/octet-stream text/plain */*", "application/octet-stream */*"]),
    );
    for (const content of distinct(raw, "application/octet-stream")) {
      expect(content).toEqual({ schema: { type: "string", format: "binary" } });
    }
  });

  it("describes the body of every 200 response", ({ expect }) => {
    expect(distinct(parts, "200").filter((reply) => reply && !asRecord(reply)["content"])).toEqual(
      [],
    );
  });

  it("allows new fields in responses, but not in requests", ({ expect }) => {
    const rulesIn = (key: string) =>
      distinct(partsOf(distinct(parts, key)), "additionalProperties");
    expect(rulesIn("responses")).not.toContain(false);
    expect(rulesIn("requestBody")).toContain(false);
  });

  it("gives all errors one schema, with an open code", async ({ expect }) => {
    const problems = parts.flatMap((part) => part["application/problem+json"] ?? []);
    expect(new Set(problems.map((content) => JSON.stringify(content)))).toEqual(
      new Set(['{"schema":{"$ref":"#/components/schemas/Problem"}}']),
    );
    expect(await published()).toHaveProperty("components.schemas.Problem.properties.code", {
      type: "string",
      description: expect.any(String),
    });
  });
});

describe("/docs without the console", () => {
  it("lists every operation, links to the document, and loads nothing from elsewhere", async ({
    expect,
  }) => {
    const response = await app.request("/docs", {}, ENV, CONTEXT as never);
    const page = await response.text();
    for (const { method, path } of operations(await published())) {
      expect(page).toContain(`<code>${method.toUpperCase()} ${path}</code>`);
    }
    expect(page).toContain('href="/openapi.json"');
    expect(page).not.toMatch(/<script|<link|<img|<iframe|@import|url\(|https?:\/\//);
    expect(response.headers.get("Content-Security-Policy")).toMatch(
      /^default-src 'none'; style-src 'sha256-[A-Za-z0-9+/]{43}='/,
    );
  });

  it("allows its own style sheet and nothing else", async ({ expect }) => {
    const response = await app.request("/docs", {}, ENV, CONTEXT as never);
    const [, style = ""] = /<style>([\s\S]*?)<\/style>/.exec(await response.text()) ?? [];
    const hash = await crypto.subtle.digest("SHA-256", new TextEncoder().encode(style));
    expect(response.headers.get("Content-Security-Policy")).toContain(
      Buffer.from(hash).toString("base64"),
    );
  });
});
