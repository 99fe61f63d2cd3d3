type JsonPrimitive = string | number | boolean | null | undefined;

/** Values that JSON cannot represent: they are omitted from objects, and become `null` in arrays. */
type Unserializable = undefined | symbol | ((...input: never) => unknown);

/**
 * The type of a value after a round trip through JSON: a `Date` becomes a string, and methods are dropped. A `bigint`
 * cannot be serialized.
 */
export type JsonOf<Value> = unknown extends Value
  ? Value
  : Value extends JsonPrimitive
    ? Value
    : Value extends { toJSON(...input: never): infer Written }
      ? JsonOf<Written>
      : Value extends Unserializable
        ? undefined
        : Value extends bigint
          ? never
          : Value extends readonly unknown[]
            ? { [At in keyof Value]: NullIfUndefined<JsonOf<Value[At]>> }
            : Value extends ReadonlyMap<unknown, unknown> | ReadonlySet<unknown>
              ? Record<string, never>
              : Value extends object
                ? { [Name in keyof Value as SerializedKey<Name, Value[Name]>]: JsonOf<Value[Name]> }
                : Value;

type NullIfUndefined<Value> = Value extends undefined ? null : Value;
type SerializedKey<Name, Value> = Name extends symbol
  ? never
  : [Value] extends [Unserializable]
    ? never
    : Name;
