/**
 * @module
 * Measures JSON text without parsing it. A parsed value can take thirty times the memory of its text.
 */

/**
 * The heap bytes of an array or object, of an element or member, and of a member's name if no other object has it.
 * Measured in Node.js, whose pointers are at least as large as a Worker's.
 */
const CONTAINER_BYTES = 56;
const ELEMENT_BYTES = 16;
export const NAME_BYTES = 112;

export interface JsonShape {
  /** The deepest nesting of arrays and objects. */
  readonly depth: number;
  /** An estimate of the parsed value's memory, apart from the characters of its strings, if no two objects share a shape. */
  readonly structureBytes: number;
}

/** Takes one pass over the text, which need not be valid. */
export function measureJson(json: string): JsonShape {
  let [level, depth, structureBytes] = [0, 0, 0];
  for (let offset = 0; offset < json.length; offset += 1) {
    const character = json[offset];
    if (character === '"') offset = endOfString(json, offset) - 1;
    else if (character === ",") structureBytes += ELEMENT_BYTES;
    else if (character === ":") structureBytes += NAME_BYTES;
    else if (character === "]" || character === "}") level -= 1;
    else if (character === "[" || character === "{") {
      level += 1;
      depth = Math.max(depth, level);
      structureBytes += CONTAINER_BYTES;
    }
  }
  return { depth, structureBytes };
}

/** Returns the offset after the string that begins at `start`, or the text's length if it is unterminated. */
export function endOfString(json: string, start: number): number {
  for (let end = json.indexOf('"', start + 1); end >= 0; end = json.indexOf('"', end + 1)) {
    let backslashes = 0;
    while (json[end - 1 - backslashes] === "\\") backslashes += 1;
    if (backslashes % 2 === 0) return end + 1;
  }
  return json.length;
}
