/**
 * @module
 * The stored form of a consumer name. Names appear in space-separated strings, so every character outside `A-Z a-z 0-9
 * . _ ~ : @ -` is percent-encoded. The encoding is reversible.
 */
const ENCODED = /[^A-Za-z0-9._~:@-]+/g;

const encoder = new TextEncoder();

export function encodeConsumer(name: string): string {
  return name.replace(ENCODED, (characters) =>
    Array.from(encoder.encode(characters), percentEncoded).join(""),
  );
}

export function decodeConsumer(stored: string): string {
  return decodeURIComponent(stored);
}

function percentEncoded(byte: number): string {
  return `%${byte.toString(16).toUpperCase().padStart(2, "0")}`;
}
