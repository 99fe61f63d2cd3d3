/**
 * @module
 * Condenses the OpenAPI document for display. The full document repeats the common headers and problem fields for every
 * operation. Here each error is one line with its codes. That also removes all references, which take Swagger UI
 * seconds to resolve.
 */

interface Reply {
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
  readonly responses: Readonly<Record<string, Reply>>;
}

export interface ApiDocument {
  readonly paths: Readonly<Record<string, Readonly<Record<string, Operation>>>>;
}

const PROBLEM = "application/problem+json";

export function withShortReplies<Given extends ApiDocument>(document: Given): Given {
  const paths = mapped(document.paths, (methods) =>
    mapped(methods, (operation) => ({
      ...operation,
      responses: mapped(operation.responses, shortened),
    })),
  );
  return { ...document, paths };
}

function shortened({ description, headers = {}, content = {} }: Reply): Reply {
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

function mapped<Value, Result>(
  values: Readonly<Record<string, Value>>,
  change: (value: Value) => Result,
): Record<string, Result> {
  return Object.fromEntries(Object.entries(values).map(([name, value]) => [name, change(value)]));
}
