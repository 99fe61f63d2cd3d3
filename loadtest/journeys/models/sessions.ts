/**
 * @module
 * The requests of the session journey and the expected sessions after them, computed from the seed alone.
 *
 * Each write stores the index of its request. A session has many fields and few requests write the same field, so a
 * lost update is detected. The cart counts additions, so a lost or duplicated addition is detected too.
 */
import { pickWeighted, uniformRandom, zipf } from "../../protocol/random.ts";

export const SESSION_COUNT = 300;
export const FIELD_COUNT = 100;
export const CART_ITEM_COUNT = 5;

const SALT = { operation: 1, session: 2, field: 3, item: 4 } as const;

const sessionRank = zipf(SESSION_COUNT, 0.6);

export interface PlannedRequest {
  /** Index of the operation in `shares`. */
  readonly operation: number;
  readonly session: number;
  readonly field: number;
  readonly item: number;
}

/** Returns request number `index` of a run with this seed. */
export function planRequest(
  seed: number,
  index: number,
  shares: readonly number[],
): PlannedRequest {
  return {
    operation: pickWeighted(shares, uniformRandom(seed, index, SALT.operation)),
    session: sessionRank(uniformRandom(seed, index, SALT.session)),
    field: Math.floor(uniformRandom(seed, index, SALT.field) * FIELD_COUNT),
    item: Math.floor(uniformRandom(seed, index, SALT.item) * CART_ITEM_COUNT),
  };
}

export interface ExpectedSessions {
  /**
   * The requests that wrote each field, indexed by session and field. The field must hold the index of one of these
   * requests.
   */
  readonly writers: readonly (readonly ReadonlySet<number>[])[];
  /** The number of additions to the cart, indexed by session and item. */
  readonly carts: readonly (readonly number[])[];
  /** The number of changes to the data and the cart, indexed by session. */
  readonly changes: readonly number[];
}

/** Returns the expected sessions after these requests. `patch` and `add` are indexes into `shares`. */
export function expectedSessions(
  run: { readonly seed: number; readonly indexes: readonly number[] },
  shares: readonly number[],
  { patch, add }: { readonly patch: number; readonly add: number },
): ExpectedSessions {
  const writers = grid(FIELD_COUNT, () => new Set<number>());
  const carts = grid(CART_ITEM_COUNT, () => 0);
  const changes = Array.from({ length: SESSION_COUNT }, () => 0);
  for (const index of run.indexes) {
    const { operation, session, field, item } = planRequest(run.seed, index, shares);
    if (operation === patch) writers[session]?.[field]?.add(index);
    const cart = carts[session];
    if (operation === add && cart) cart[item] = (cart[item] ?? 0) + 1;
    if (operation === patch || operation === add) changes[session] = (changes[session] ?? 0) + 1;
  }
  return { writers, carts, changes };
}

/** What the verification read from one session. */
export interface StoredSession {
  readonly data: Readonly<Record<string, unknown>>;
  readonly cart: Readonly<Record<string, unknown>>;
  readonly version: unknown;
}

/** Compares a session with the result of the `applied` requests, plus any of those with an `unknown` outcome. */
export function sessionViolations(
  session: number,
  { data, cart, version }: StoredSession,
  { applied, unknown }: Record<"applied" | "unknown", ExpectedSessions>,
): string[] {
  const problems: string[] = [];
  let lowestVersion = 1 + (applied.changes[session] ?? 0);
  /** Edits that may have been applied and then overwritten. */
  let hiddenEdits = 0;
  for (const [field, requests] of (applied.writers[session] ?? []).entries()) {
    const value = data[`f${field}`];
    if (value === undefined && requests.size === 0) continue;
    const unknownEdits = unknown.writers[session]?.[field] ?? new Set();
    const visibleEdits = unknownEdits.has(Number(value)) ? 1 : 0;
    lowestVersion += visibleEdits;
    hiddenEdits += unknownEdits.size - visibleEdits;
    if (visibleEdits === 0 && !requests.has(Number(value)))
      problems.push(`session ${session} has ${value} in f${field}, which no request wrote`);
  }
  for (const [item, quantity] of (applied.carts[session] ?? []).entries()) {
    const inCart = cart[`article-${item}`] ?? 0;
    const extra = typeof inCart === "number" ? inCart - quantity : -1;
    if (extra >= 0 && extra <= (unknown.carts[session]?.[item] ?? 0)) lowestVersion += extra;
    else
      problems.push(
        `session ${session} has ${inCart} of article-${item} in its cart instead of ${quantity}`,
      );
  }
  const versions = Array.from({ length: hiddenEdits + 1 }, (_, more) =>
    String(lowestVersion + more),
  );
  if (!versions.some((one) => one === version))
    problems.push(`session ${session} has version ${version} instead of ${versions.join(" or ")}`);
  return problems;
}

function grid<Cell>(width: number, cell: () => Cell): Cell[][] {
  return Array.from({ length: SESSION_COUNT }, () => Array.from({ length: width }, cell));
}
