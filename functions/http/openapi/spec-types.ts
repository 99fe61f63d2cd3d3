/**
 * @module
 * The part of OpenAPI 3.1 that this service writes.
 */
import * as z from "zod";
import { makePortable } from "./portable-schema.ts";

export interface OpenApiDocument {
  readonly openapi: string;
  readonly info: Readonly<Record<"title" | "version" | "description", string>> & {
    readonly license: Readonly<Record<"name" | "identifier", string>>;
  };
  readonly servers: readonly { readonly url: string }[];
  readonly tags: readonly Readonly<Record<"name" | "description", string>>[];
  /** The operations, keyed by path and then by lower-case method. */
  readonly paths: Readonly<Record<string, Readonly<Record<string, Operation>>>>;
  readonly components: Readonly<Record<"schemas" | "headers" | "securitySchemes", object>>;
}

export interface Operation {
  readonly operationId: string;
  readonly summary: string;
  readonly tags: readonly string[];
  readonly security: readonly Readonly<Record<string, readonly string[]>>[];
  readonly parameters: readonly Parameter[];
  readonly requestBody?: Body & { readonly required: boolean };
  readonly responses: Readonly<Record<string, ResponseObject>>;
  /** The operation's position when all examples are run in sequence: route order, with deletions last. */
  readonly "x-order": number;
}

export interface Parameter {
  readonly in: "path" | "query" | "header";
  readonly name: string;
  readonly schema: DescribedSchema;
  readonly required?: true;
  readonly description?: string;
  readonly example?: unknown;
}

/** A request or response body. `content` is keyed by content type. */
export interface Body {
  readonly content?: Readonly<Record<string, Content>>;
}

interface Content {
  readonly schema?: DescribedSchema;
  readonly example?: unknown;
}

/** A raw value can have any content type, but client generators treat it as bytes only if this one comes first. */
export const BINARY_CONTENT = {
  "application/octet-stream": { schema: { type: "string", format: "binary" } },
} as const;

export interface ResponseObject extends Body {
  readonly description: string;
  readonly headers: Readonly<Record<string, object>>;
  /** The problem codes of this release. They are not an enum, because generated clients would reject newer ones. */
  readonly "x-error-codes"?: readonly string[];
}

/** A JSON schema. Only the keywords that this code reads are listed. */
interface DescribedSchema {
  readonly [keyword: string]: unknown;
  readonly description?: string;
  readonly properties?: Readonly<Record<string, DescribedSchema>>;
  readonly required?: readonly string[];
  readonly examples?: readonly unknown[];
}

/**
 * Converts a zod schema to the JSON schema of a request (`input`) or a response (`output`). For parts that zod cannot
 * describe, `writtenAs` in a schema's `.meta()` replaces the generated schema.
 */
export function toJsonSchema(schema: z.ZodType, io: "input" | "output"): DescribedSchema {
  const { $schema, ...described } = z.toJSONSchema(schema, {
    io,
    unrepresentable: "any",
    override({ jsonSchema }) {
      // A later release may add fields to a response, which a generated client must not reject.
      if (io === "output" && jsonSchema.additionalProperties === false) {
        delete jsonSchema.additionalProperties;
      }
      const { writtenAs, description } = jsonSchema;
      if (writtenAs === undefined) return;
      for (const name of Object.keys(jsonSchema)) delete jsonSchema[name];
      Object.assign(jsonSchema, description === undefined ? {} : { description }, writtenAs);
    },
  });
  makePortable(described);
  return described as DescribedSchema;
}
