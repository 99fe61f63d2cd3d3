import * as z from "zod";
import type { EndpointSpec } from "../endpoint.ts";
import { DEADLINE, type RequestHeader } from "../request/headers.ts";
import { type Parameter, toJsonSchema } from "./spec-types.ts";

/** Path, query and header parameters of an operation; every operation takes a deadline. */
export function buildParameters({ params, query, headers = [] }: EndpointSpec): Parameter[] {
  return [
    ...buildFieldParameters("path", params),
    ...buildFieldParameters("query", query),
    ...[...headers, DEADLINE].map(headerParameter),
  ];
}

function buildFieldParameters(place: "path" | "query", schema: z.ZodType | undefined): Parameter[] {
  if (!(schema instanceof z.ZodObject)) return [];
  const { properties = {}, required = [] } = toJsonSchema(schema, "input");
  return Object.entries(properties).map(([name, field]) => {
    const { description } = schema.shape[name];
    const [example] = field.examples ?? [];
    return {
      in: place,
      name,
      schema: field,
      ...(required.includes(name) ? { required: true as const } : {}),
      ...(description === undefined ? {} : { description }),
      ...(example === undefined ? {} : { example }),
    };
  });
}

function headerParameter({
  name,
  pattern,
  usual = pattern,
  rule,
  description,
}: RequestHeader): Parameter {
  return {
    name,
    in: "header",
    description: `${description} It ${rule}.`,
    schema: { type: "string", pattern: usual.source },
  };
}
