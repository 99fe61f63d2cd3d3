/**
 * @module
 * Finds the memory that the objects of a JSON text save by having the same shape, as the rows of a table do. V8 stores
 * the names of such objects once, in a hidden class. A shape is the complete list of an object's names, in order.
 */
import { endOfString, NAME_BYTES } from "./measure-json.ts";

/** A member of a repeated shape still needs a slot for its value. */
const SLOT_BYTES = 8;
/** V8 parses an object with more names into a hash table of its own. */
const NAMES_MAX = 127;
/** V8 stops sharing hidden classes once 1,536 of them branch off the same one. */
const SHAPES_MAX = 1_024;
/** V8 hashes a longer string by its length alone, which would make the lookups quadratic. */
const SHAPE_CHARACTERS_MAX = 16_383;

/** Matches a name that may be an array index, even an escaped one. Each object stores those for itself. */
const INDEX_NAME = /"(?:\d|\\u003\d){1,10}"/y;
/** Matches a number that may not be a small integer. */
const DOUBLE = /\s*(?:-0|-?\d{1,9}[.eE]|-?\d{10})/y;

interface ScannedObject {
  /** The names with their quotes, joined. */
  shape: string;
  names: number;
  /** One index can take more memory than its own estimate, so such an object gets no discount. */
  hasIndex: boolean;
  /** The positions of the members whose values match `DOUBLE`. */
  readonly doubles: number[];
}

/**
 * Returns by how much `measureJson` overestimates `structureBytes`. The text need not be valid, but check its depth
 * first.
 */
export function bytesSavedByShapes(json: string): number {
  const doublesByShape = new Map<string, Set<number>>();
  let savedBytes = 0;
  for (const { shape, names, hasIndex, doubles } of scanObjects(json)) {
    if (names > NAMES_MAX) continue;
    if (doublesByShape.size > SHAPES_MAX || shape.length > SHAPE_CHARACTERS_MAX) break;
    const known = doublesByShape.get(shape);
    // The first double in a member that held integers makes V8 replace the hidden class.
    if (known && doubles.every((position) => known.has(position)))
      savedBytes += hasIndex ? 0 : names * (NAME_BYTES - SLOT_BYTES);
    else doublesByShape.set(shape, new Set([...(known ?? []), ...doubles]));
  }
  return savedBytes;
}

/** Yields each object at its closing brace, which is when V8 builds it. It stops counting names just beyond `NAMES_MAX`. */
function* scanObjects(json: string): Generator<ScannedObject> {
  const open: ScannedObject[] = [];
  let [stringStart, stringEnd] = [0, 0];
  for (let offset = 0; offset < json.length; offset += 1) {
    const character = json[offset];
    if (character === '"') {
      stringStart = offset;
      stringEnd = endOfString(json, offset);
      offset = stringEnd - 1;
    } else if (character === "{") open.push({ shape: "", names: 0, hasIndex: false, doubles: [] });
    else if (character === "}") {
      const object = open.pop();
      if (object) yield object;
    } else if (character === ":") {
      const object = open.at(-1);
      if (!object || object.names > NAMES_MAX) continue;
      if (matchesAt(INDEX_NAME, json, stringStart)) {
        object.hasIndex = true;
        continue;
      }
      if (matchesAt(DOUBLE, json, offset + 1)) object.doubles.push(object.names);
      object.shape += json.slice(stringStart, stringEnd);
      object.names += 1;
      // In malformed text, further colons must not copy the same name again.
      stringStart = stringEnd;
    }
  }
}

function matchesAt(pattern: RegExp, text: string, offset: number): boolean {
  pattern.lastIndex = offset;
  return pattern.test(text);
}
