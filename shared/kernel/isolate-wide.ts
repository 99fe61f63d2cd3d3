/**
 * @module
 * Shares state and class identity between copies of this package in one isolate.
 *
 * A framework bundles its routes with one copy of the package, and the Worker's entry with another. A module variable
 * then exists twice. That is fine for a cache or a connection, since each copy behaves like another isolate. It is
 * wrong for anything that one copy writes and the other must read, and for `instanceof`.
 *
 * The copies may be different versions, so everything shared has a versioned key. Keep shared values minimal and only
 * add optional members. After any other change, raise the key's version: the copies then ignore each other's value
 * instead of misreading it.
 */

/** A name and the version of its contract, such as `consumer-groups@1`. */
export type SharedKey = `${string}@${number}`;

/**
 * Returns the isolate's singleton for `key`, and creates it on first use. Annotate module-level calls as pure, so that
 * bundlers can drop unused ones.
 */
export function isolateWide<Value>(key: SharedKey, create: () => Value): Value {
  const name = Symbol.for("edge-kv-patterns");
  const values: Map<SharedKey, Value> = Reflect.get(globalThis, name) ?? new Map();
  Reflect.set(globalThis, name, values);
  const value = values.get(key) ?? create();
  values.set(key, value);
  return value;
}

/**
 * `instanceof` that also accepts instances of another copy's class with the same static `brand`. A subclass without a brand of
 * its own, such as an app's, gets the ordinary test.
 */
export function isInstanceOf(type: { readonly prototype: object }, value: unknown): boolean {
  if (typeof value !== "object" || value === null) return false;
  const brand = getOwnBrand(type);
  // Only prototypes count, so parsed JSON cannot pass for an instance.
  for (
    let ancestor = Object.getPrototypeOf(value);
    ancestor;
    ancestor = Object.getPrototypeOf(ancestor)
  ) {
    if (ancestor === type.prototype) return true;
    if (brand !== undefined && getOwnBrand(ancestor.constructor) === brand) return true;
  }
  return false;
}

function getOwnBrand(type: unknown): unknown {
  return Object.getOwnPropertyDescriptor(type ?? {}, "brand")?.value;
}

/** The base of errors that one copy throws and another may catch. Each subclass declares its own `brand`, a `SharedKey`. */
export class BrandedError extends Error {
  protected static readonly brand?: string;

  static override [Symbol.hasInstance](value: unknown): boolean {
    // biome-ignore lint/complexity/noThisInStatic: it is the subclass on the right of `instanceof`
    return isInstanceOf(this, value);
  }
}
