/**
 * @module
 * `/docs` on a Worker without the console: a list of the endpoints. The reference itself is the OpenAPI document, which the
 * console shows at the same path.
 */
import { html, raw } from "hono/html";
import type { OpenApiDocument } from "./spec-types.ts";

/** The page's Content-Security-Policy contains the hash of this style sheet. */
export const DOCS_STYLE = `
:root{color-scheme:light dark}
body{margin:0 auto;padding:1rem;max-width:60rem;font:16px/1.5 system-ui,sans-serif}
dt{margin-top:.5rem;font-weight:600;overflow-wrap:anywhere}
`;

export function docsPage({ info, paths, tags }: OpenApiDocument) {
  const endpoints = Object.entries(paths).flatMap(([path, methods]) =>
    Object.entries(methods).map(([method, operation]) => ({ method, path, ...operation })),
  );
  const renderList = (tag: string) =>
    endpoints
      .filter(({ tags }) => tags.includes(tag))
      .map(
        ({ method, path, summary }) =>
          html`<dt><code>${method.toUpperCase()} ${path}</code></dt><dd>${summary}</dd>`,
      );
  return html`<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>${info.title} ${info.version}</title>
<style>${raw(DOCS_STYLE)}</style>
<h1>${info.title} ${info.version}</h1>
<p><a href="/openapi.json">/openapi.json</a> has the scopes, parameters, bodies and responses of these endpoints. Open it in any OpenAPI viewer.</p>
${tags.map(({ name, description }) => html`<h2 id="${name}">${name}</h2><p>${description}</p><dl>${renderList(name)}</dl>`)}
</html>`;
}
