const ALPHABET = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
const ID_CHARACTERS = 22;

/**
 * Random bytes are fetched for this many ids at once, because `getRandomValues` costs more than the rest of `newId`.
 */
const POOL_IDS = 64;
const pool = new Uint8Array(ID_CHARACTERS * POOL_IDS);
let poolUsed = pool.length;

/** A fresh id of 132 random bits, URL-safe. */
export function newId(): string {
  if (poolUsed === pool.length) {
    crypto.getRandomValues(pool);
    poolUsed = 0;
  }
  let id = "";
  for (const end = poolUsed + ID_CHARACTERS; poolUsed < end; poolUsed += 1) {
    id += ALPHABET[(pool[poolUsed] ?? 0) & 63];
  }
  return id;
}

/**
 * Creates a generator of request ids for responses and log lines: a random prefix per isolate, plus a counter. The ids
 * are unique in practice and cheap to generate, but they are not secret.
 */
export function requestIds(random: () => number): () => string {
  let prefix = "";
  for (let part = 0; part < 3; part += 1) {
    prefix += Math.floor(random() * 36 ** 5)
      .toString(36)
      .padStart(5, "0");
  }
  let count = 0;
  return () => {
    count += 1;
    return `${prefix}-${count.toString(36)}`;
  };
}
