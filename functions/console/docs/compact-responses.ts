/**
 * @module
 * Condenses the OpenAPI document for display. The full document repeats the common headers and problem fields for every
 * operation. Here each error is one line with its codes. That also removes all references, which take Swagger UI
 * seconds to resolve.
 */

interface ApiResponse {
  readonly description: string;
  readonly headers?: Readonly<Record<string, object>>;
  readonly content?: Readonly<Record<string, Content>>;
}

interface Content {
  readonly schema?: { readonly allOf?: readonly SchemaPart[] };
}

interface SchemaPart {
  readonly properties?: Readonly<Record<string, { readonly enum?: readonly string[] }>>;
}

interface Operation {
  readonly responses: Readonly<Record<string, ApiResponse>>;
}

export interface ApiDocument {
  readonly paths: Readonly<Record<string, Readonly<Record<string, Operation>>>>;
}

const PROBLEM_MEDIA_TYPE = "application/problem+json";

export function withCompactResponses<Spec extends ApiDocument>(document: Spec): Spec {
  const paths = mapValues(document.paths, (methods) =>
    mapValues(methods, (operation) => ({
      ...operation,
      responses: mapValues(operation.responses, compactResponse),
    })),
  );
  return { ...document, paths };
}

function compactResponse({ description, headers = {}, content = {} }: ApiResponse): ApiResponse {
  const { [PROBLEM_MEDIA_TYPE]: problem, ...otherContent } = content;
  const codes = problem?.schema?.allOf?.flatMap(
    ({ properties }) => properties?.["code"]?.enum ?? [],
  );
  const inlineHeaders = Object.entries(headers).filter(([, header]) => !("$ref" in header));
  return {
    description: [description, ...(codes ?? []).map((code) => `\`${code}\``)].join(" "),
    ...(inlineHeaders.length === 0 ? {} : { headers: Object.fromEntries(inlineHeaders) }),
    ...(Object.keys(otherContent).length === 0 ? {} : { content: otherContent }),
  };
}

function mapValues<Value, Result>(
  values: Readonly<Record<string, Value>>,
  change: (value: Value) => Result,
): Record<string, Result> {
  return Object.fromEntries(Object.entries(values).map(([name, value]) => [name, change(value)]));
}
