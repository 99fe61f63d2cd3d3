/**
 * @module
 * The types of the objects' methods, from their lines in `shared/client/objects/surface.ts` and the service's OpenAPI
 * document. A line that does not fit its endpoint is an error here.
 */
import { LINE } from "../../shared/client/objects/object-of.ts";
import {
  GROUP,
  LEADERBOARD,
  RATE_LIMIT,
  SESSIONS,
  type Surface,
  TOPIC,
  USERS,
} from "../../shared/client/objects/surface.ts";
import {
  type ApiDocument,
  codesOf,
  comment,
  type Field,
  IDEMPOTENCY_KEY,
  INPUT,
  JSON_TYPE,
  type Operation,
  OUTPUT,
  objectType,
  type Schema,
  typeOf,
} from "./generate-client-types.ts";

/** By the name of their type. */
const OBJECTS: Readonly<Record<string, Surface>> = {
  Leaderboard: LEADERBOARD,
  RateLimit: RATE_LIMIT,
  Topic: TOPIC,
  Group: GROUP,
  Sessions: SESSIONS,
  Users: USERS,
};

/** Those that take a definition: the body of their `PUT`. */
const DEFINED = ["Leaderboard", "RateLimit", "Group"];

interface Method {
  readonly name: string;
  readonly summary: string;
  readonly args: readonly Field[];
  readonly options: readonly Field[];
  /** What the promise gives. Null for nothing. */
  readonly result: Schema | null;
  /** The entries of all pages, if it reads a list. */
  readonly entry: Schema | null;
  readonly mayBeNull: boolean;
}

/** @param renew the command that makes the file again */
export function objectTypes(document: ApiDocument, renew: string): string {
  const objects = Object.entries(OBJECTS).map(([type, surface]) => {
    const lines = methodsOf(document, surface).map(signatureOf).join("\n");
    const parameter = lines.includes("Payload") ? "<Payload>" : "";
    return `export interface ${type}${parameter} {\n${lines}\n}`;
  });
  const definitions = DEFINED.map((type) => {
    const fields = fieldsOf(bodyOf(operationAt(document, "PUT", `${OBJECTS[type]?.[0]}`)));
    return `export interface ${type}Definition extends Definition ${objectType(fields, INPUT)}`;
  });
  return `/**
 * @module
 * The methods of \`surface.ts\`, with the types of their endpoints. Not written by hand: \`${renew}\`
 */
import type { JsonOf } from "../json-of.ts";
import type { CallOptions } from "../call-types.ts";
import type { Definition } from "./ensure-definition.ts";
import type { Pages } from "./object-of.ts";

${[...objects, ...definitions].join("\n\n")}
`;
}

/** @throws Error when a line names what its endpoint does not have */
function methodsOf(document: ApiDocument, [base, lines]: Surface): Method[] {
  const parts = Object.entries(lines).map(([name, line]) => {
    const [, method = "", below = "", words = "", mark = "", marked = ""] = line.match(LINE) ?? [];
    return { name, method, below, inBody: words.split(" ").filter(Boolean), mark, marked };
  });
  return parts.map(({ name, method, below, inBody, mark, marked }) => {
    const need = <Found>(found: Found | undefined, what: string): Found => {
      if (found !== undefined) return found;
      throw new Error(`The method ${name} names ${what}, which ${base}${below} does not have.`);
    };
    const operation = operationAt(document, method, base + below);
    const body = bodyOf(operation);
    const fields = fieldsOf(body);
    const args = [
      ...Array.from(below.matchAll(/{(\w+)}/g), ([, name = ""]) => ({ name, type: "string" })),
      ...inBody.map((word) =>
        need(
          fields.find((field) => field.name === word),
          word,
        ),
      ),
    ].map((arg) => ({ ...arg, isRequired: true }));
    // An endpoint that takes one thing or a list of them has two methods. Neither has the fields of the other.
    const taken = [
      ...parts.flatMap((other) => (other.below === below ? other.inBody : [])),
      ...inBody.flatMap((word) => Object.keys(body.properties?.[word]?.items?.properties ?? {})),
    ];
    const isInBody = method === "POST" && mark !== "?";
    const options = [
      ...(isInBody ? fields.filter((field) => !taken.includes(field.name)) : queryOf(operation)),
      ...(operation.parameters?.some(({ name }) => name === "Idempotency-Key")
        ? [IDEMPOTENCY_KEY]
        : []),
    ];
    const answers = answersOf(operation);
    const field = () =>
      need(answers.find((one) => one.properties?.[marked])?.properties?.[marked], marked);
    if (mark === "!")
      need(
        codesOf(operation).find((code) => code === marked),
        marked,
      );
    return {
      name,
      summary: operation.summary,
      args,
      options,
      result: mark === ">" ? field() : (answers[0] ?? null),
      entry: mark === "*" ? need(field().items, `the list ${marked}`) : null,
      mayBeNull: mark === "!",
    };
  });
}

function signatureOf({ name, summary, args, options, result, entry, mayBeNull }: Method): string {
  const own = options.length === 0 ? "" : ` & ${objectType(options, INPUT)}`;
  const given = [
    ...args.map(({ name, type }) => `${name}: ${type}`),
    `options?: CallOptions${own}`,
  ];
  const data = result === null ? "void" : typeOf(result, OUTPUT);
  const returned =
    entry === null
      ? `Promise<${data}${mayBeNull ? " | null" : ""}>`
      : `Pages<${data}, ${typeOf(entry, OUTPUT)}>`;
  const withPayload = (text: string, type: string) =>
    text.replaceAll("payload: unknown", `payload: ${type}`);
  return `  ${comment(summary)}${name}(${withPayload(given.join(", "), "Payload")}): ${withPayload(returned, "JsonOf<Payload>")};`;
}

function operationAt({ paths }: ApiDocument, method: string, path: string): Operation {
  const operation = paths?.[path]?.[method.toLowerCase()];
  if (operation === undefined) throw new Error(`There is no endpoint ${method} ${path}.`);
  return operation;
}

function bodyOf({ requestBody }: Operation): Schema {
  return requestBody?.content?.[JSON_TYPE]?.schema ?? {};
}

function fieldsOf({ properties = {}, required = [] }: Schema): Field[] {
  return Object.entries(properties).map(([name, schema]) => ({
    name,
    type: typeOf(schema, INPUT),
    isRequired: required.includes(name),
    description: schema.description,
  }));
}

function queryOf({ parameters = [] }: Operation): Field[] {
  return parameters
    .filter((parameter) => parameter.in === "query")
    .map(({ name, required = false, description, schema }) => ({
      name,
      type: typeOf(schema, INPUT),
      isRequired: required,
      description: description ?? schema.description,
    }));
}

/** Each form that the data can have. */
function answersOf({ responses }: Operation): Schema[] {
  return Object.values(responses).flatMap(({ content }) => {
    const schema = content?.[JSON_TYPE]?.schema;
    return schema === undefined ? [] : (schema.anyOf ?? [schema]);
  });
}
