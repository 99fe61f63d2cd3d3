/**
 * @module
 * Parses a JSON body. Its depth and its memory are checked on the text first, because parsing is what takes the memory
 * and the time.
 */
import * as z from "zod";
import { asRecord } from "../../../shared/kernel/as-record.ts";
import { measureJson } from "../../../shared/kernel/json/measure-json.ts";
import { parseJson } from "../../../shared/kernel/json/parse-json.ts";
import { bytesSavedByShapes } from "../../../shared/kernel/json/repeated-shapes.ts";
import type { EndpointSpec } from "../endpoint.ts";
import { malformedJson, tooManyValues } from "../problems/common-problems.ts";
import type { ErrorReply } from "../problems/problem.ts";
import { JSON_DEPTH_MAX } from "./json-depth.ts";
import type { RequestMemory } from "./memory-limit.ts";
import { Overloaded } from "./overloaded.ts";

/** A smaller structure is not worth a second pass in search of repeated shapes. */
const SHAPE_SEARCH_BYTES_MIN = 16 * 1024;

/** A body with a smaller structure is parsed whole, which is faster. */
const SMALL_STRUCTURE_BYTES = 1024 * 1024;

/**
 * No valid body reaches this: the most complex one is a sorted store's batch of 1 MiB. Together with the copies of the
 * longest body, it fits into the memory budget of an idle isolate.
 */
const STRUCTURE_BYTES_MAX = 36 * 1024 * 1024;

/**
 * Returns the value for the endpoint's schema to validate, or a rejection.
 *
 * @throws Overloaded if there is not enough memory for the parsed value
 */
export function parseBody(
  text: string,
  spec: Partial<EndpointSpec>,
  memory: Pick<RequestMemory, "takeMore">,
): { readonly value: unknown } | ErrorReply {
  if (spec.isBodyOptional && text === "") return { value: {} };
  const { bodyDepthMax = JSON_DEPTH_MAX } = spec;
  const shape = measureJson(text);
  if (shape.depth > bodyDepthMax) {
    return malformedJson(`has arrays or objects nested more than ${bodyDepthMax} deep`);
  }
  const isComplex = shape.structureBytes > SMALL_STRUCTURE_BYTES;
  const envelope = isComplex ? spec.envelopeOf?.(text) : undefined;
  const { structureBytes } = envelope === undefined ? shape : measureJson(envelope);
  if (structureBytes > STRUCTURE_BYTES_MAX) return tooManyValues();
  const savedBytes =
    structureBytes < SHAPE_SEARCH_BYTES_MIN ? 0 : bytesSavedByShapes(envelope ?? text);
  if (!memory.takeMore(structureBytes - savedBytes)) throw new Overloaded();
  const parsed = parseJson(envelope ?? text);
  if (parsed.kind === "malformed") {
    // Only the text itself has the error's true position.
    return envelope === undefined
      ? malformedJson(parsed.fault)
      : parseBody(text, { bodyDepthMax }, memory);
  }
  truncateLists(parsed.value, spec.body);
  return parsed;
}

/**
 * Cuts each list that is too long down to one item too many. Zod checks a list's length only after it has validated
 * every item, and has built an issue for each invalid one. No body has a list inside a list.
 */
function truncateLists(body: unknown, given: z.core.$ZodType | undefined): void {
  const schema = given instanceof z.ZodOptional ? given.unwrap() : given;
  if (!(schema instanceof z.ZodObject)) return;
  for (const name in schema.shape) {
    const field = asRecord(body)[name];
    if (Array.isArray(field)) field.splice(lengthMax(schema.shape[name]) + 1);
    else if (typeof field === "object") truncateLists(field, schema.shape[name]);
  }
}

/** Looks through wrappers such as `optional` and `transform`, with Zod's API for libraries. */
function lengthMax({ _zod: { def } }: z.core.$ZodTypes): number {
  if ("innerType" in def) return lengthMax(def.innerType as z.core.$ZodTypes);
  if (def.type === "pipe") return lengthMax(def.in as z.core.$ZodTypes);
  const limit = def.checks?.find((check) => check._zod.def.check === "max_length");
  return Number(asRecord(limit?._zod.def)["maximum"] ?? Number.POSITIVE_INFINITY);
}
