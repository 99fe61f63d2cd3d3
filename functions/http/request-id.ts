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
