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
  readonly schema?: { readonly allOf?: readonly Part[] };
}

interface Part {
  readonly properties?: Readonly<Record<string, { readonly enum?: readonly string[] }>>;
}

interface Operation {
  readonly responses: Readonly<Record<string, ApiResponse>>;
}

export interface ApiDocument {
  readonly paths: Readonly<Record<string, Readonly<Record<string, Operation>>>>;
}

const PROBLEM = "application/problem+json";

export function withCompactResponses<Given extends ApiDocument>(document: Given): Given {
  const paths = mapValues(document.paths, (methods) =>
    mapValues(methods, (operation) => ({
      ...operation,
      responses: mapValues(operation.responses, shortened),
    })),
  );
  return { ...document, paths };
}

function shortened({ description, headers = {}, content = {} }: ApiResponse): ApiResponse {
  const { [PROBLEM]: problem, ...others } = content;
  const codes = problem?.schema?.allOf?.flatMap(
    ({ properties }) => properties?.["code"]?.enum ?? [],
  );
  const own = Object.entries(headers).filter(([, header]) => !("$ref" in header));
  return {
    description: [description, ...(codes ?? []).map((code) => `\`${code}\``)].join(" "),
    ...(own.length === 0 ? {} : { headers: Object.fromEntries(own) }),
    ...(Object.keys(others).length === 0 ? {} : { content: others }),
  };
}

function mapValues<Value, Result>(
  values: Readonly<Record<string, Value>>,
  change: (value: Value) => Result,
): Record<string, Result> {
  return Object.fromEntries(Object.entries(values).map(([name, value]) => [name, change(value)]));
}
