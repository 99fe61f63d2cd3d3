/**
 * @module
 * Condenses the OpenAPI document for display. The full document repeats the common headers and problem fields for every
 * operation. Here each error is one line with its codes. That also removes all references, which take Swagger UI
 * seconds to resolve. A raw value opens as a text field with its example, rather than as a file picker.
 */
import { describePrerequisites } from "./prerequisites.ts";

type Content = Readonly<Record<string, object>>;

interface ApiResponse {
  readonly description: string;
  readonly headers?: Readonly<Record<string, object>>;
  readonly content?: Content;
  readonly "x-error-codes"?: readonly string[];
}

interface Operation {
  readonly requestBody?: { readonly content: Content };
  readonly responses: Readonly<Record<string, ApiResponse>>;
}

export interface ApiDocument {
  readonly paths: Readonly<Record<string, Readonly<Record<string, Operation>>>>;
}

const HIDDEN_MEDIA_TYPES = ["application/problem+json", "application/octet-stream"];

export function withCompactResponses<Spec extends ApiDocument>(document: Spec): Spec {
  const paths = mapValues(document.paths, (methods) =>
    mapValues(methods, ({ requestBody, ...operation }) => ({
      ...operation,
      description: describePrerequisites(
        Object.values(operation.responses).flatMap((response) => response["x-error-codes"] ?? []),
      ),
      ...(requestBody && {
        requestBody: { ...requestBody, content: visibleContent(requestBody.content) },
      }),
      responses: mapValues(operation.responses, compactResponse),
    })),
  );
  return { ...document, paths };
}

function compactResponse({ description, headers = {}, content = {} }: ApiResponse): ApiResponse {
  const otherContent = visibleContent(content);
  const inlineHeaders = Object.entries(headers).filter(([, header]) => !("$ref" in header));
  return {
    description,
    ...(inlineHeaders.length === 0 ? {} : { headers: Object.fromEntries(inlineHeaders) }),
    ...(Object.keys(otherContent).length === 0 ? {} : { content: otherContent }),
  };
}

function visibleContent(content: Content): Content {
  return Object.fromEntries(
    Object.entries(content).filter(([type]) => !HIDDEN_MEDIA_TYPES.includes(type)),
  );
}

function mapValues<Value, Result>(
  values: Readonly<Record<string, Value>>,
  change: (value: Value) => Result,
): Record<string, Result> {
  return Object.fromEntries(Object.entries(values).map(([name, value]) => [name, change(value)]));
}
