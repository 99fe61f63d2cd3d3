import { sha256 } from "@noble/hashes/sha2.js";
import { utf8ToBytes } from "@noble/hashes/utils.js";
import type { RouterRoute } from "hono/types";
import * as z from "zod";
import { endpoint } from "../endpoint.ts";
import { contentReply, jsonText } from "../reply.ts";
import { DOCS_STYLE } from "./docs-page.ts";
import { renderDocs, renderOpenApi } from "./reference.ts";

const OPENAPI = {
  operation: "service.openapi",
  summary: "This API as an OpenAPI 3.1 document",
  scope: null,
  mutates: false,
  replies: { 200: { description: "The document", schema: z.record(z.string(), z.unknown()) } },
} as const;

const DOCS = {
  operation: "service.docs",
  summary: "This API as an HTML page",
  scope: null,
  mutates: false,
  replies: {
    200: { description: "The page", contentType: "text/html", schema: z.string() },
  },
} as const;

/** The lifetime is short, because a new deployment changes both the document and the page. */
const CACHE_CONTROL = "public, max-age=60";

/** `routes` is called on the first request, when all routes have been registered. */
export function openApiRoutes(routes: () => readonly RouterRoute[]) {
  let text: string | null = null;
  let page: string | null = null;
  return [
    endpoint("GET /openapi.json", OPENAPI, () => {
      text ??= renderOpenApi(routes());
      return jsonText(text, {
        "Cache-Control": CACHE_CONTROL,
      });
    }),
    endpoint("GET /docs", DOCS, () => {
      page ??= renderDocs(routes());
      return contentReply(page, "text/html; charset=utf-8", {
        "Cache-Control": CACHE_CONTROL,
        "Content-Security-Policy": contentSecurityPolicy(),
        "Referrer-Policy": "no-referrer",
      });
    }),
  ];
}

/** Allows only the page's own style sheet, and forbids framing. */
function contentSecurityPolicy(): string {
  const hash = btoa(String.fromCharCode(...sha256(utf8ToBytes(DOCS_STYLE))));
  return `default-src 'none'; style-src 'sha256-${hash}'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'`;
}
