/**
 * @module
 * Finds the failures that a handler returns instead of throwing. `fetch` resolves for any status, `Promise.allSettled`
 * never rejects, and `await` does not wait for an array of promises, so their messages would be acknowledged.
 */

/** How many levels of arrays are searched. An array can contain itself. */
const DEPTH_MAX = 4;

/**
 * Calls a handler or hook, and waits for all the work that it returns, so that none overlaps with a retry.
 *
 * @throws whatever the call throws, or else the first failure that it returns
 */
export async function runToEnd(call: () => unknown): Promise<void> {
  const failures = await findFailures(call(), DEPTH_MAX);
  if (failures.length > 0) throw failures[0];
}

async function findFailures(returned: unknown, depthLeft: number): Promise<unknown[]> {
  let result: unknown;
  try {
    result = await returned;
  } catch (error) {
    return [error];
  }
  if (result instanceof Error) return [result];
  if (result instanceof Response && !result.ok) {
    // An unread body keeps its connection open.
    result.body?.cancel().catch(() => {});
    return [new Error(`The handler returned a response with status ${result.status}.`)];
  }
  if (!Array.isArray(result) || depthLeft === 0) return [];
  const search = (entry: unknown) => findFailures(entry, depthLeft - 1);
  const searches = isFromAllSettled(result)
    ? result.map(async (one) =>
        one.status === "rejected" ? [one.reason] : await search(one.value),
      )
    : result.filter((entry) => Object(entry) === entry).map(search);
  return (await Promise.all(searches)).flat();
}

/** An app's own records can have the same shape, as in `{ status: "rejected", reason: "fraud" }`, but give a text. */
function isFromAllSettled(entries: unknown[]): entries is PromiseSettledResult<unknown>[] {
  return (
    entries.every(hasSettledShape) &&
    entries.some((entry) => entry.status === "fulfilled" || typeof entry.reason !== "string")
  );
}

function hasSettledShape(entry: unknown): entry is PromiseSettledResult<unknown> {
  if (typeof entry !== "object" || entry === null || !("status" in entry)) return false;
  const isFulfilled = entry.status === "fulfilled" && "value" in entry;
  const isRejected = entry.status === "rejected" && "reason" in entry;
  return (isFulfilled || isRejected) && Object.keys(entry).length === 2;
}
