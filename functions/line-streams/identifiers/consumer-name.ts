/**
 * @module
 * The stored form of a consumer name. Names appear in space-separated strings, so every character outside `A-Z a-z 0-9
 * . _ ~ : @ -` is percent-encoded. The encoding is reversible.
 */
const UNSAFE_CHARACTERS = /[^A-Za-z0-9._~:@-]+/g;

const encoder = new TextEncoder();

export function encodeConsumer(name: string): string {
  return name.replace(UNSAFE_CHARACTERS, (characters) =>
    Array.from(encoder.encode(characters), percentEncode).join(""),
  );
}

export function decodeConsumer(stored: string): string {
  return decodeURIComponent(stored);
}

function percentEncode(byte: number): string {
  return `%${byte.toString(16).toUpperCase().padStart(2, "0")}`;
}
