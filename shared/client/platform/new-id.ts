/** Returns a random unique id. It avoids `crypto.randomUUID`, which is missing on web pages without HTTPS. */
export function newId(): string {
  return crypto.getRandomValues(new Uint32Array(4)).join("-");
}
