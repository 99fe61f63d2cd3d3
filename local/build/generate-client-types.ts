/**
 * @module
 * Generates the client's types from the service's OpenAPI document. Each operation takes one line, which keeps diffs
 * small and editors fast.
 */
import { isGuard, isGuardHeader } from "../../shared/client/methods/unknown-options.ts";

/** The part of the document that the types need. */
export interface ApiDocument {
  readonly paths?: Readonly<Record<string, Readonly<Record<string, Operation>>>>;
}

interface Operation {
  readonly summary: string;
  readonly parameters?: readonly Parameter[];
  readonly requestBody?: Body & { readonly required?: boolean };
  readonly responses: Readonly<Record<string, ApiResponse>>;
}

interface Parameter {
  readonly name: string;
  readonly in: string;
  readonly required?: boolean;
  readonly description?: string;
  readonly schema: Schema;
}

interface Body {
  readonly content?: Readonly<Record<string, { readonly schema?: Schema }>>;
}

interface ApiResponse extends Body {
  readonly "x-error-codes"?: readonly string[];
}

interface Schema {
  readonly type?: string | readonly string[];
  readonly description?: string;
  readonly const?: unknown;
  readonly enum?: readonly unknown[];
  readonly items?: Schema;
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly required?: readonly string[];
  readonly additionalProperties?: Schema | boolean;
  readonly anyOf?: readonly Schema[];
  readonly oneOf?: readonly Schema[];
  readonly not?: Schema;
}

interface Field {
  readonly name: string;
  readonly type: string;
  readonly isRequired: boolean;
  readonly description?: string | undefined;
}

const PROBLEM_TYPE = "application/problem+json";
const JSON_TYPE = "application/json";
/** The client has dedicated options for these headers. */
const CLIENT_MANAGED_HEADERS = new Set(["Idempotency-Key", "Kv-Deadline-Ms", "Kv-Sent-At"]);
const NO_CONTENT = new Set(["204", "304"]);

/** @param regenerateCommand the command that regenerates the file */
export function clientTypes({ paths = {} }: ApiDocument, regenerateCommand: string): string {
  const operations = Object.entries(paths).flatMap(([path, methods]) =>
    Object.entries(methods).map(([method, operation]) => ({
      route: `${method.toUpperCase()} ${path}`,
      operation,
      codes: getErrorCodes(operation),
    })),
  );
  const [first = [], ...others] = operations.map(({ codes }) => codes);
  const common = first.filter((code) => others.every((codes) => codes.includes(code)));
  const lines = operations.map(({ route, operation, codes }) => {
    const own = codes.filter((code) => !common.includes(code));
    const fields = [
      { name: "input", type: inputType(route, operation), isRequired: true },
      { name: "data", type: dataType(operation), isRequired: true },
      { name: "code", type: union(own.map(quoted)), isRequired: true },
    ];
    return `  ${comment(operation.summary)}${quoted(route)}: ${objectType(fields, OUTPUT)};`;
  });
  return `/**
 * @module
 * What each operation takes and answers, from the service's OpenAPI document. Not written by hand: \`${regenerateCommand}\`
 */

/** A value of a key: any bytes. */
export type Bytes = string | Uint8Array | ArrayBuffer | Blob;

/** Codes of problems that every operation may answer. */
export type CommonCode = ${union(common.map(quoted))};

export interface Operations {
${lines.join("\n")}
}
`;
}

function getErrorCodes(operation: Operation): string[] {
  return [...new Set(problemsByStatus(operation).map(({ code }) => code))].sort();
}

/** Lists each error code that an operation can return, once for each of its statuses. */
export function problemsByStatus({ responses }: Operation): { code: string; status: string }[] {
  return Object.entries(responses).flatMap(([status, { "x-error-codes": codes = [] }]) =>
    codes.map((code) => ({ code, status })),
  );
}

function inputType(route: string, { parameters = [], requestBody }: Operation): string {
  const fields: Field[] = [];
  for (const location of ["path", "query", "header"]) {
    const own = parameters.filter(
      (one) => one.in === location && !CLIENT_MANAGED_HEADERS.has(one.name),
    );
    const parts = own.map(({ name, required = false, description, schema }) => ({
      name,
      type: toTypeScript(schema, INPUT),
      isRequired: required,
      // Omit the naming rules of path parameters, which the validation error explains.
      description: location === "path" ? undefined : (description ?? schema.description),
    }));
    const takesBytes = location === "header" && requestBody?.content?.["*/*"] !== undefined;
    if (takesBytes) parts.push({ ...CONTENT_TYPE, description: undefined });
    if (parts.length === 0) continue;
    const isRequired = parts.some((part) => part.isRequired);
    fields.push({
      name: location === "header" ? "headers" : location,
      type: objectType(parts, INPUT, (name) => isGuard(name) || isGuardHeader(route, name)),
      isRequired,
    });
  }
  if (requestBody !== undefined) {
    const { schema } = requestBody.content?.[JSON_TYPE] ?? {};
    const type = schema === undefined ? "Bytes" : toTypeScript(schema, INPUT);
    fields.push({ name: "body", type, isRequired: requestBody.required ?? false });
  }
  if (parameters.some(({ name }) => name === "Idempotency-Key")) fields.push(IDEMPOTENCY_KEY);
  return objectType(fields, INPUT);
}

const CONTENT_TYPE = { name: "Content-Type", type: "string", isRequired: false };

const IDEMPOTENCY_KEY: Field = {
  name: "idempotencyKey",
  type: "string",
  isRequired: false,
  description:
    "Names the event, so that it counts once however often it is sent. Default: a new one",
};

/** Returns the type of `data`. For a raw value or a text response, that is the `Response` itself. */
function dataType({ responses }: Operation): string {
  const types = Object.entries(responses).flatMap(([status, { content = {} }]) => {
    const [[type, { schema = {} }] = ["", {}]] = Object.entries(content).filter(
      ([name]) => name !== PROBLEM_TYPE,
    );
    if (type === JSON_TYPE) return toTypeScript(schema, OUTPUT);
    const hasBody = type !== "" || (Number(status) < 300 && !NO_CONTENT.has(status));
    return hasBody ? "Response" : [];
  });
  return types.length === 0 ? "undefined" : union([...new Set(types)]);
}

interface Direction {
  /** Input types accept readonly arrays, and `undefined` for optional fields other than guards. */
  readonly isInput: boolean;
}

const INPUT: Direction = { isInput: true };
const OUTPUT: Direction = { isInput: false };

function toTypeScript(schema: Schema, direction: Direction): string {
  const inner = (part: Schema) => toTypeScript(part, direction);
  // A constant boolean or null is wrapped in `implicitConstraint`.
  const { const: constant = schema.not?.not?.const } = schema;
  if (constant !== undefined) return JSON.stringify(constant);
  if (schema.enum !== undefined) return union(schema.enum.map((value) => JSON.stringify(value)));
  const options = schema.anyOf ?? schema.oneOf;
  if (options !== undefined) return union([...new Set(options.map(inner))]);
  const { type } = schema;
  if (typeof type === "object") return union(type.map((one) => inner({ ...schema, type: one })));
  switch (type) {
    case undefined:
      return "unknown";
    case "integer":
    case "number":
      return "number";
    case "string":
    case "boolean":
    case "null":
      return type;
    case "array":
      return `${direction.isInput ? "Readonly" : ""}Array<${inner(schema.items ?? {})}>`;
    case "object":
      return recordType(schema, direction);
    default:
      throw new Error(
        `The client type generator does not support the schema type ${type}. Add it in local/build/generate-client-types.ts.`,
      );
  }
}

function recordType(schema: Schema, direction: Direction): string {
  const inner = (part: Schema) => toTypeScript(part, direction);
  const { properties = {}, required = [], additionalProperties } = schema;
  const fields = Object.entries(properties).map(([name, part]) => ({
    name,
    type: inner(part),
    isRequired: required.includes(name),
    description: part.description,
  }));
  if (fields.length > 0 || !additionalProperties) return objectType(fields, direction);
  return `Record<string, ${inner(typeof additionalProperties === "object" ? additionalProperties : {})}>`;
}

/** @param rejectsUndefined whether the client throws if this field of an input is `undefined` */
function objectType(
  fields: readonly Field[],
  { isInput }: Direction,
  rejectsUndefined = isGuard,
): string {
  const texts = fields.map(({ name, type, isRequired, description }) => {
    const propertyName = /^[A-Za-z]\w*$/.test(name) ? name : quoted(name);
    const optional = isInput && !rejectsUndefined(name) ? `?: ${type} | undefined` : `?: ${type}`;
    return `${comment(description)}${propertyName}${isRequired ? `: ${type}` : optional}`;
  });
  return texts.length === 0 ? "{}" : `{ ${texts.join("; ")} }`;
}

function union(types: readonly string[]): string {
  return types.length === 0 ? "never" : types.join(" | ");
}

function comment(text: string | undefined): string {
  return text === undefined ? "" : `/** ${text.replaceAll("*/", "*\\/").replace(/\s+/g, " ")} */ `;
}

function quoted(text: string): string {
  return JSON.stringify(text);
}
