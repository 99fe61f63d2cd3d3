/** Returns a function that calls `create` the first time, and returns the same value from then on. */
export function once<Value extends object>(create: () => Value): () => Value {
  let value: Value | undefined;
  return () => {
    value ??= create();
    return value;
  };
}
